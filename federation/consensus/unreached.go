package consensus

import (
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// unreached records the followers at which this node's heartbeats fail while it leads. Gossip may reach a node that Raft does not: its port is another one,
// and its connections need certificates that are valid by both clocks.
type unreached struct {
	mu sync.Mutex
	// since has the time of each follower's first failure in a row.
	since map[raft.ServerID]time.Time
}

func (u *unreached) note(observation any, now time.Time) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch o := observation.(type) {
	case raft.FailedHeartbeatObservation:
		if _, failing := u.since[o.PeerID]; !failing {
			u.since[o.PeerID] = now
		}
	case raft.ResumedHeartbeatObservation:
		delete(u.since, o.PeerID)
	case raft.PeerObservation:
		delete(u.since, o.Peer.ID)
	case raft.LeaderObservation:
		clear(u.since)
	}
}

// Unreached returns the names, sorted, of the members that have answered none of this leader's heartbeats for at least a time. A follower returns none.
func (n *Node) Unreached(atLeast time.Duration) []string {
	if !n.IsLeader() {
		return nil
	}
	now := n.cfg.Clock.Now()
	n.unreached.mu.Lock()
	defer n.unreached.mu.Unlock()
	var names []string
	for id, since := range n.unreached.since {
		if now.Sub(since) >= atLeast {
			names = append(names, string(id))
		}
	}
	slices.Sort(names)
	return names
}
