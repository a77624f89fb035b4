package gossip

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/hanse-mesh/hanse/internal/problems"
)

// peer is another node as memberlist knows it.
type peer struct {
	node meta
	// gossip is the peer's address in memberlist.
	gossip string
	alive  bool
	// seen is the time at which the peer was last reported alive or dead.
	seen time.Time
	// pursuit is nil while the peer is not followed; unreachable is set when it has not brought a stream for too long.
	pursuit     *pursuit
	unreachable bool
}

// meta is the description of a node in memberlist. Protocols are negotiated on the streams.
type meta struct {
	GRPC   string `json:"g"`
	Region string `json:"r,omitempty"`
}

// Peer is another node as this one sees it.
type Peer struct {
	Name    string
	Address string
	Alive   bool
	// Connected is true while this node follows the peer's catalog over a stream.
	Connected bool
}

// Peers lists the other nodes that this one has seen, by name.
func (m *Mesh) Peers() []Peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	out := make([]Peer, 0, len(m.peers))
	for name, p := range m.peers {
		out = append(out, Peer{Name: name, Address: p.node.GRPC, Alive: p.alive, Connected: p.pursuit != nil && p.pursuit.connected})
	}
	slices.SortFunc(out, func(a, b Peer) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// delegate is memberlist's view of a Mesh. It carries no records: memberlist sustains some ten small updates a second.
type delegate struct{ m *Mesh }

// NodeMeta returns the address and region of this node.
func (d delegate) NodeMeta(limit int) []byte {
	data, err := json.Marshal(meta{GRPC: d.m.cfg.Node.GRPCAddress, Region: d.m.cfg.Node.Region})
	if err != nil || len(data) > limit {
		d.m.cfg.Logger.Error("this node's addresses are too long for gossip", "bytes", len(data), "limit", limit)
		return nil
	}
	return data
}

// NotifyMsg and GetBroadcasts are not used.
func (delegate) NotifyMsg([]byte)                {}
func (delegate) GetBroadcasts(int, int) [][]byte { return nil }

// NotifyJoin takes a live node.
func (d delegate) NotifyJoin(n *memberlist.Node) { d.seen(n, true) }

// NotifyUpdate takes a node's new addresses.
func (d delegate) NotifyUpdate(n *memberlist.Node) { d.seen(n, true) }

// NotifyLeave takes a node that left or is taken for dead.
func (d delegate) NotifyLeave(n *memberlist.Node) { d.seen(n, false) }

func (d delegate) seen(n *memberlist.Node, alive bool) {
	if n.Name == d.m.cfg.Node.Name {
		return
	}
	var said meta
	if err := json.Unmarshal(n.Meta, &said); err != nil || said.GRPC == "" {
		d.m.cfg.Logger.Warn("a gossip member does not say how it is reached", "member", n.Name)
		alive = false
	}
	if d.m.note(n.Name, n.Address(), said, alive) {
		d.m.cfg.Logger.Info("federation node seen", "node", n.Name, "alive", alive, "address", said.GRPC)
	}
	d.m.plan()
	d.m.changed()
}

// NotifyConflict takes a node that shows up under the name of another one that lives, which may be this one. memberlist goes on with
// the one that was there first.
func (d delegate) NotifyConflict(existing, other *memberlist.Node) {
	if !d.m.conflicts.first(other.Name+" "+other.Address(), d.m.cfg.Clock.Now()) {
		return
	}
	d.m.cfg.Logger.Error("two federation nodes run under one name: unless the node has just moved to another address, stop one of them, or join it as a new node with another --name",
		"node", existing.Name, "address", addressOf(existing), "other_address", addressOf(other))
	d.m.cfg.Problems.Part("conflicts/"+existing.Name).Event(lastingConflicts,
		"two nodes run under the name "+existing.Name+": stop one of them; this node's log has their addresses")
	d.m.changed()
}

// addressOf returns a node's gossip address for the log, where an alias would mean nothing.
func addressOf(n *memberlist.Node) string {
	var said meta
	if isAlias(n.Address()) && json.Unmarshal(n.Meta, &said) == nil {
		return said.GRPC
	}
	return n.Address()
}

// conflictEvery is the interval at which one conflict of names is logged again.
const conflictEvery = time.Minute

// lastingConflicts is the rate at which logged conflicts are a problem. A node that has only moved causes fewer.
var lastingConflicts = problems.Threshold{Count: 4, Window: 10 * conflictEvery}

// conflicts remembers the conflicts that were logged lately. It is safe for concurrent use.
type conflicts struct {
	mu   sync.Mutex
	told map[string]time.Time
}

// first reports whether a conflict was not logged lately, and records that it is logged now.
func (c *conflicts) first(what string, now time.Time) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.told, func(_ string, at time.Time) bool { return now.Sub(at) >= conflictEvery })
	if _, lately := c.told[what]; lately {
		return false
	}
	if c.told == nil {
		c.told = map[string]time.Time{}
	}
	c.told[what] = now
	return true
}

// note updates a peer. One that does not say its address keeps the last one.
func (m *Mesh) note(name, gossip string, said meta, alive bool) (known bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[name]
	if p == nil {
		if said.GRPC == "" {
			return false
		}
		p = &peer{}
		m.peers[name] = p
	}
	if said.GRPC != "" {
		p.node = said
	}
	p.alive, p.gossip, p.seen = alive, gossip, m.cfg.Clock.Now()
	return true
}
