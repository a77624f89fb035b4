package consensus

import (
	"context"
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/hanse-mesh/hanse/internal/clock"
)

// Raft replaces a leader after one to three seconds of silence. A shorter timeout would cause needless elections on a busy machine or a slow link. But when
// only the leader's process has died, there is better evidence than silence: its kernel closes its connections and refuses new ones. A follower that sees both
// forgets the leader, and starts an election as soon as the other voters have forgotten it too. Everything else, such as a frozen process, a lost host or
// a voter of an older release, is left to the timeout. No message is new, and Raft's safety does not depend on when elections start.

// watchLeader checks the leader whenever an inbound connection ends, until ctx ends.
func (n *Node) watchLeader(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-n.stream.ended:
		}
		// The term is read first: if it is outdated, Raft ignores the message below.
		term := n.raft.CurrentTerm()
		name, address, known := n.Leader()
		if !known || name == n.cfg.Name || !n.refuses(ctx, name, address) {
			continue
		}
		n.cfg.Logger.Info("the leader has closed its connections and refuses new ones", "leader", name)
		n.forgetLeader(term)
		n.campaign(ctx, term)
	}
}

// contact is a pair of times: the one that Raft recorded for the heartbeat of forgetLeader, and that of the last real heartbeat. The first is zero
// while the heartbeat is being delivered.
type contact struct{ recorded, real time.Time }

// forgetLeader delivers a heartbeat without a sender, so that Raft grants pre-votes. If the leader is alive, its next heartbeat undoes that.
func (n *Node) forgetLeader(term uint64) {
	n.forgetting.Lock()
	defer n.forgetting.Unlock()
	heard, _ := n.LeaderContact()
	n.forgot.Store(&contact{real: heard})
	n.trans.deliver(&raft.AppendEntriesRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}, Term: term})
	n.forgot.Store(&contact{n.raft.LastContact(), heard})
}

// refuses reports whether nothing listens at an address. A dying process may close its listener last, and reset the first attempts.
func (n *Node) refuses(ctx context.Context, name, address string) bool {
	for pause := time.Millisecond; pause < 20*time.Millisecond; pause *= 2 {
		conn, err := n.cfg.Dial(ctx, name, address)
		if err == nil {
			_ = conn.Close()
			return false
		}
		if refused := errors.Is(err, syscall.ECONNREFUSED); refused || clock.Sleep(ctx, clock.Real{}, pause) != nil {
			return refused
		}
	}
	return false
}

// campaign starts an election once this node would win it. It gives up when there is a leader or another election, or when Raft's own timeout is due.
func (n *Node) campaign(ctx context.Context, term uint64) {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.heartbeat)
	defer cancel()
	vacant := func() bool {
		_, _, known := n.Leader()
		return !known && n.raft.CurrentTerm() == term
	}
	for pause := 2 * time.Millisecond; vacant(); pause = min(2*pause, n.cfg.heartbeat/10) {
		if n.wouldWin(ctx, term+1) && vacant() {
			n.trans.deliver(&raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}})
			return
		}
		if clock.Sleep(ctx, clock.Real{}, pause) != nil {
			return
		}
	}
}

// wouldWin asks for pre-votes. It takes a majority, and no objection: a voter objects while it has a leader, or if it is the better candidate.
func (n *Node) wouldWin(ctx context.Context, term uint64) bool {
	voters := slices.DeleteFunc(n.Status().Peers, func(p Peer) bool { return !p.Voter })
	needed := len(voters)/2 + 1
	others := slices.DeleteFunc(slices.Clone(voters), func(p Peer) bool { return p.Name == n.cfg.Name })
	if len(others) == len(voters) {
		return false
	}
	// A nil response stands for a voter that cannot be reached.
	responses := make(chan *raft.RequestPreVoteResponse, len(others))
	for _, p := range others {
		go func() { responses <- n.preVote(p, term) }()
	}
	votes, overdue, late := 1, time.After(n.cfg.heartbeat/4), false
	for waiting := len(others); waiting > 0 && (!late || votes < needed); {
		select {
		case r := <-responses:
			if waiting--; r == nil {
				continue
			}
			if !r.Granted {
				return false
			}
			votes++
		case <-overdue:
			late = true
		case <-ctx.Done():
			return false
		}
	}
	return votes >= needed
}

// preVote asks one voter. All followers notice a death at once, and those with equal logs would split the vote. So a node understates its log by one entry
// to voters whose names come first: only the longest log, and among equals the first name, gets no objection.
func (n *Node) preVote(voter Peer, term uint64) *raft.RequestPreVoteResponse {
	request := raft.RequestPreVoteRequest{Term: term, RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(n.cfg.Name), Addr: []byte(n.cfg.Address)}}
	request.LastLogTerm, request.LastLogIndex = n.lastEntry()
	if voter.Name < n.cfg.Name && request.LastLogIndex > 0 {
		request.LastLogIndex--
	}
	var response raft.RequestPreVoteResponse
	if n.trans.RequestPreVote(raft.ServerID(voter.Name), raft.ServerAddress(voter.Address), &request, &response) != nil {
		return nil
	}
	return &response
}

// AwaitLeader is Leader, but waits for the election if the leader was lost moments ago. After a longer time without one, it returns at once.
func (n *Node) AwaitLeader(ctx context.Context) (name, address string, ok bool) {
	if name, address, ok = n.Leader(); ok {
		return name, address, true
	}
	ctx, cancel := context.WithDeadline(ctx, n.raft.LastContact().Add(3*n.cfg.heartbeat))
	defer cancel()
	for {
		elected := n.elected.wait()
		if name, address, ok = n.Leader(); ok || ctx.Err() != nil {
			return name, address, ok
		}
		select {
		case <-elected:
		case <-ctx.Done():
		}
	}
}
