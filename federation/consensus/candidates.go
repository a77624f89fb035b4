package consensus

import (
	"slices"

	"github.com/hashicorp/raft"
)

// The library denies its vote to a candidate that is no voter in this node's configuration, so that removed nodes
// cannot disturb the group. But this node may have missed the entry that made the candidate a voter, and only a leader
// can send that entry. If the leader is lost first, a running majority never elects another. Raft itself has no such
// rule (Ongaro's dissertation, section 4.1), so it is waived for candidates whose log is not behind this node's. A node
// that has missed its own removal is behind, and is still denied.

// admitCandidate prepares a request for a vote or pre-vote before Raft handles it. It ignores other requests.
func (n *Node) admitCandidate(request any) {
	switch r := request.(type) {
	case *raft.RequestVoteRequest:
		r.ID = n.presentedID(r.ID, r.LastLogTerm, r.LastLogIndex)
	case *raft.RequestPreVoteRequest:
		r.ID = n.presentedID(r.ID, r.LastLogTerm, r.LastLogIndex)
	}
}

// presentedID returns the ID of any known voter to waive the rule, and otherwise the candidate's own. The library uses
// the ID for that rule alone: it records votes by address.
func (n *Node) presentedID(candidate []byte, lastTerm, lastIndex uint64) []byte {
	term, index := n.lastEntry()
	if lastTerm < term || lastTerm == term && lastIndex < index {
		return candidate
	}
	peers := n.Status().Peers
	voter := slices.IndexFunc(peers, func(p Peer) bool { return p.Voter })
	if voter < 0 {
		return candidate
	}
	return []byte(peers[voter].Name)
}
