package state

import (
	"bytes"
	"maps"
	"slices"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// GossipKeySize is the size of a gossip key, in bytes.
const GossipKeySize = 32

// GossipStep is the step at which the rotation of the gossip key is.
type GossipStep uint32

const (
	// GossipSettled means that no rotation is under way.
	GossipSettled GossipStep = iota
	// GossipAdds means that nodes take the next key beside the one that they send with.
	GossipAdds
	// GossipSwitches means that nodes send with the next key, and still read the former one.
	GossipSwitches
)

// GossipRing has the keys that encrypt what nodes gossip. Agents, operators and backups get none of it.
type GossipRing struct {
	// Keys has one key, or two during a rotation: nodes send with the first and read both. It is empty before the first rotation: the key is then in
	// the nodes' folders only.
	Keys [][]byte
	// Changed is the Raft index of the last change of Keys.
	Changed uint64
	Step    GossipStep
	// Taken are the nodes that use Keys, sorted.
	Taken []string
}

// NodeKeysOrder is a RenewNodeKeys that the node has not carried out yet.
type NodeKeysOrder struct {
	// Index is the Raft index of the order.
	Index uint64
	// Revoke says that the former issuing CA counts no more as soon as the node has the next one.
	Revoke bool
}

func (s *State) newGossipKey(index uint64, e Entry, c NewGossipKey) (bool, error) {
	ring := s.view.Gossip
	if ring.Step != GossipSettled {
		return false, refuse(Conflict, "a gossip key rotation is already in progress: see 'hanse keys status'")
	}
	present := c.Present
	if len(ring.Keys) > 0 {
		present = ring.Keys[0]
	}
	if len(c.Next) != GossipKeySize || len(present) == 0 || bytes.Equal(present, c.Next) {
		return false, refuse(Invalid, "the next gossip key must be a different key of %d bytes", GossipKeySize)
	}
	s.view.Gossip = GossipRing{Keys: [][]byte{present, c.Next}, Changed: index, Step: GossipAdds}
	s.auditKeys(index, e, model.Ref{Kind: model.KindGossipKey, Name: s.view.Federation}, nil)
	return true, nil
}

func (s *State) nextGossipRing(index uint64, c NextGossipRing) (bool, error) {
	ring := s.view.Gossip
	if c.Changed != ring.Changed {
		return false, nil
	}
	switch ring.Step {
	case GossipAdds:
		s.view.Gossip = GossipRing{Keys: [][]byte{ring.Keys[1], ring.Keys[0]}, Changed: index, Step: GossipSwitches}
	case GossipSwitches:
		s.view.Gossip = GossipRing{Keys: ring.Keys[:1:1], Changed: index}
	default:
		return false, nil
	}
	return true, nil
}

func (s *State) gossipRingTaken(c GossipRingTaken) (bool, error) {
	if _, ok := s.view.Nodes[c.Node]; !ok {
		return false, refuse(NotFound, "there is no node %.80q", c.Node)
	}
	at, taken := slices.BinarySearch(s.view.Gossip.Taken, c.Node)
	if taken || c.Changed == 0 || c.Changed != s.view.Gossip.Changed {
		return false, nil
	}
	// Views share the list.
	s.view.Gossip.Taken = slices.Insert(slices.Clone(s.view.Gossip.Taken), at, c.Node)
	return true, nil
}

func (s *State) renewNodeKeys(index uint64, e Entry, c RenewNodeKeys) (bool, error) {
	if _, ok := s.view.Nodes[c.Node]; !ok {
		return false, refuse(NotFound, "there is no node %.80q", c.Node)
	}
	if _, ok := s.view.Authorities[c.Node]; !ok {
		return false, refuse(Conflict, "node %s has not announced its issuing CA yet: try again in a few seconds", c.Node)
	}
	// Who asks again, without revoke, does not take back that the former CA is to be revoked.
	own(s, nodeKeys, &s.view.NodeKeys)[c.Node] = NodeKeysOrder{Index: index, Revoke: c.Revoke || s.view.NodeKeys[c.Node].Revoke}
	s.auditKeys(index, e, model.Ref{Kind: model.KindNodeKeys, Name: c.Node}, &c.Revoke)
	return true, nil
}

// carriedOut forgets the order for a node's new keys if it is not newer than the one that the node names.
func (s *State) carriedOut(node string, order uint64) bool {
	held, ok := s.view.NodeKeys[node]
	if !ok || held.Index > order {
		return false
	}
	delete(own(s, nodeKeys, &s.view.NodeKeys), node)
	return true
}

// forgetKeysOf forgets what is known of a removed node's keys: the next node of its name has others.
func (s *State) forgetKeysOf(node string) {
	s.carriedOut(node, s.view.NodeKeys[node].Index)
	s.view.Gossip.Taken = slices.DeleteFunc(slices.Clone(s.view.Gossip.Taken), func(n string) bool { return n == node })
}

// auditKeys records who has asked for new keys, and nothing of the keys.
func (s *State) auditKeys(index uint64, e Entry, on model.Ref, revoke *bool) {
	if e.Actor == (model.Actor{}) {
		return
	}
	s.audit(model.AuditEntry{Index: index, At: e.At, Actor: e.Actor, Ref: on, After: encode(struct {
		Revoke *bool `json:"revoke,omitempty"`
	}{revoke})})
}

// WithoutGossipKeys returns the state without the keys of the nodes' gossip, as backups have it.
func (v *View) WithoutGossipKeys() *View {
	out := *v
	out.Gossip = GossipRing{}
	return &out
}

// addKeys adds what nodes must know of keys to a snapshot.
func (v *View) addKeys(p *hansev1.State) {
	if g := v.Gossip; g.Changed > 0 {
		p.GossipRing = &hansev1.GossipRing{Keys: g.Keys, Changed: g.Changed, Step: uint32(g.Step), Taken: g.Taken}
	}
	for _, name := range slices.Sorted(maps.Keys(v.NodeKeys)) {
		p.NodeKeysOrders = append(p.NodeKeysOrders, &hansev1.NodeKeysOrder{Node: name, Index: v.NodeKeys[name].Index, Revoke: v.NodeKeys[name].Revoke})
	}
}

func (s *State) readKeys(p *hansev1.State) {
	if g := p.GetGossipRing(); g != nil {
		s.view.Gossip = GossipRing{Keys: g.GetKeys(), Changed: g.GetChanged(), Step: GossipStep(g.GetStep()), Taken: g.GetTaken()}
	}
	for _, o := range p.GetNodeKeysOrders() {
		s.view.NodeKeys[o.GetNode()] = NodeKeysOrder{Index: o.GetIndex(), Revoke: o.GetRevoke()}
	}
}

// rotationToProto returns the wire form of a step in the rotation of a key; nil if the command is none.
func rotationToProto(command Command) *hansev1.RotateKeys {
	switch c := command.(type) {
	case NewGossipKey:
		return &hansev1.RotateKeys{Step: &hansev1.RotateKeys_NewGossipKey{NewGossipKey: &hansev1.NewGossipKey{Present: c.Present, Next: c.Next}}}
	case NextGossipRing:
		return &hansev1.RotateKeys{Step: &hansev1.RotateKeys_NextGossipRing{NextGossipRing: &hansev1.NextGossipRing{Changed: c.Changed}}}
	case GossipRingTaken:
		return &hansev1.RotateKeys{Step: &hansev1.RotateKeys_GossipRingTaken{GossipRingTaken: &hansev1.GossipRingTaken{Node: c.Node, Changed: c.Changed}}}
	case RenewAgentKey:
		return &hansev1.RotateKeys{Step: &hansev1.RotateKeys_RenewAgentKey{RenewAgentKey: &hansev1.RenewAgentKey{Cluster: string(c.Cluster)}}}
	case ReplaceAgentKey:
		return &hansev1.RotateKeys{Step: &hansev1.RotateKeys_ReplaceAgentKey{ReplaceAgentKey: &hansev1.ReplaceAgentKey{
			Cluster: string(c.Cluster), Present: c.Present, Next: c.Next,
		}}}
	case RenewNodeKeys:
		return &hansev1.RotateKeys{Step: &hansev1.RotateKeys_RenewNodeKeys{RenewNodeKeys: &hansev1.RenewNodeKeys{Node: c.Node, Revoke: c.Revoke}}}
	}
	return nil
}

func rotationFromProto(p *hansev1.RotateKeys) (Command, error) {
	switch c := p.GetStep().(type) {
	case *hansev1.RotateKeys_NewGossipKey:
		return NewGossipKey{Present: c.NewGossipKey.GetPresent(), Next: c.NewGossipKey.GetNext()}, nil
	case *hansev1.RotateKeys_NextGossipRing:
		return NextGossipRing{Changed: c.NextGossipRing.GetChanged()}, nil
	case *hansev1.RotateKeys_GossipRingTaken:
		return GossipRingTaken{Node: c.GossipRingTaken.GetNode(), Changed: c.GossipRingTaken.GetChanged()}, nil
	case *hansev1.RotateKeys_RenewNodeKeys:
		return RenewNodeKeys{Node: c.RenewNodeKeys.GetNode(), Revoke: c.RenewNodeKeys.GetRevoke()}, nil
	case *hansev1.RotateKeys_RenewAgentKey:
		return RenewAgentKey{Cluster: model.ClusterName(c.RenewAgentKey.GetCluster())}, nil
	case *hansev1.RotateKeys_ReplaceAgentKey:
		r := c.ReplaceAgentKey
		return ReplaceAgentKey{Cluster: model.ClusterName(r.GetCluster()), Present: r.GetPresent(), Next: r.GetNext()}, nil
	}
	return nil, errUnknownCommand
}
