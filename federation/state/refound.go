package state

import (
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// lossStep is the number of which the first index is a multiple after entries were lost: by a recovery with one node, or by a backup. Agents and clients
// may have been told indexes of lost entries: agents wait for a node whose index is lower than theirs, and ETags, watches and memberships of the lost part
// must not come to mean something else. No federation writes as much between two backups. Times are made of indexes in places, so the step must leave room
// for many losses.
const lossStep = 1_000_000_000

// AfterLoss returns the index at which the log goes on when entries after an index were lost.
func AfterLoss(index uint64) uint64 { return (index/lossStep + 1) * lossStep }

// Losses returns how often entries were lost before an index.
func Losses(index uint64) int { return int(index / lossStep) }

// Under returns a backup's state as it is under a root that has replaced its own since. roots are those of CertifyAuthorities.
func (v *View) Under(roots [][]byte) (*View, error) {
	if err := (CertifyAuthorities{Roots: roots}).Check(v); err != nil {
		return nil, err
	}
	out := *v
	out.Root, out.FormerRoots = roots[0], roots[1:]
	return &out, nil
}

// Refound returns the state with which a federation goes on after all its nodes were lost, as its new first node finds it: v is a backup's. It has no
// other node, and the tokens by which the lost ones came are revoked. The index is higher than any that the lost nodes may have given out.
func (v *View) Refound(first model.Node, tokens []model.Token, by model.Actor, at time.Time) (*View, error) {
	if err := checkNode(first); err != nil {
		return nil, err
	}
	// A backup commits to no upgrade.
	first.CommandMax = min(first.CommandMax, v.CommandVersion())
	s := Restore(v, nil)
	index := AfterLoss(v.Index)
	clear(s.touched)
	for name := range v.Nodes {
		s.touch(model.KindNode, name)
		s.revokeUsed(model.TokenNode, name)
	}
	s.touch(model.KindNode, first.Name)
	s.view.Nodes = map[string]model.Node{first.Name: first}
	// The first node announces its issuing CA when it starts. Until then agents believe it because the root has certified it since.
	s.view.Authorities, s.view.AuthoritiesSince = map[string]model.NodeAuthority{}, time.Time{}
	s.view.Gossip, s.view.NodeKeys = GossipRing{}, map[string]NodeKeysOrder{}
	for _, t := range tokens {
		if _, err := s.createToken(t, at); err != nil {
			return nil, err
		}
	}
	s.record(index, Entry{Version: recorded, At: at, Actor: by})
	s.view.Index = index
	return s.View(), nil
}
