package consensus

import (
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hanse-mesh/hanse/federation/state"
)

// Status is the node's progress in the group.
type Status struct {
	Term, LastIndex uint64
	// Peers are all members of the group, this node with them.
	Peers []Peer
}

// Peer is a member of the group.
type Peer struct {
	Name, Address string
	Voter         bool
}

// View returns the state as far as this node has applied it. On a follower it can be behind the leader.
func (n *Node) View() *state.View { return n.fsm.current.Load().view }

// Watch returns the view and a channel that is closed when there is a newer one.
func (n *Node) Watch() (*state.View, <-chan struct{}) {
	p := n.fsm.current.Load()
	return p.view, p.changed
}

// IsLeader reports whether this node believes that it leads. It may have lost the leadership without knowing it yet: Barrier makes sure.
func (n *Node) IsLeader() bool { return n.raft.State() == raft.Leader }

// Leader returns the name and raft address of the leader that the node knows.
func (n *Node) Leader() (name, address string, ok bool) {
	a, id := n.raft.LeaderWithID()
	return string(id), string(a), id != ""
}

// LeaderChanges returns how often this node has learnt of a leader since it started, also of the same one again after a time without any.
func (n *Node) LeaderChanges() uint64 { return n.leaders.Load() }

// LeaderContact returns the time at which this node last heard from its leader, the present time on the leader itself; false when it has not yet.
func (n *Node) LeaderContact() (time.Time, bool) {
	if n.IsLeader() {
		return n.cfg.Clock.Now(), true
	}
	at := n.raft.LastContact()
	if c := n.forgot.Load(); c != nil && (c.recorded.IsZero() || !at.After(c.recorded)) {
		at = c.real
	}
	return at, !at.IsZero()
}

// Status returns the node's progress in the group.
func (n *Node) Status() Status {
	s := Status{Term: n.raft.CurrentTerm(), LastIndex: n.raft.LastIndex()}
	for _, server := range n.raft.GetConfiguration().Configuration().Servers {
		s.Peers = append(s.Peers, Peer{Name: string(server.ID), Address: string(server.Address), Voter: server.Suffrage == raft.Voter})
	}
	return s
}

// lastEntry returns the term and index of the last entry, which may be in a snapshot. The library has that term only as
// text.
func (n *Node) lastEntry() (term, index uint64) {
	stats := n.raft.Stats()
	number := func(key string) uint64 {
		value, _ := strconv.ParseUint(stats[key], 10, 64)
		return value
	}
	if number("last_snapshot_index") > number("last_log_index") {
		return number("last_snapshot_term"), number("last_snapshot_index")
	}
	return number("last_log_term"), number("last_log_index")
}
