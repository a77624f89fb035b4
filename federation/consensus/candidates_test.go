package consensus

import (
	"context"
	"testing"

	"github.com/hashicorp/raft"
)

// Two of three voters run, but one of them was down while the other became a voter, and so has the shorter log.
func TestAVoterThatMissedAnAdditionElectsTheNewVoter(t *testing.T) {
	for name, asReplica := range map[string]bool{"unknown": false, "known as a replica": true} {
		t.Run(name, func(t *testing.T) {
			group := untimed(t, 2, func(*Config) {})
			leader, absent := group[0], group[1]
			added := open(t, config(t, "n2"))
			if asReplica {
				if err := leader.AddReplica(bounded(t), added.cfg.Name, added.cfg.Address); err != nil {
					t.Fatal(err)
				}
			}
			if err := absent.end(); err != nil {
				t.Fatal(err)
			}
			if err := leader.AddVoter(bounded(t), added.cfg.Name, added.cfg.Address); err != nil {
				t.Fatal(err)
			}
			leader.fail(context.Canceled)
			_ = leader.end()

			absent = absent.restart()
			t.Cleanup(func() { added.fail(context.Canceled) })
			propose(t, []*member{absent, added}, rule("after"))
			absent.awaitRule("after")
		})
	}
}

func TestAnUnknownCandidateWithAnOlderLogDoesNotRaiseTheTerm(t *testing.T) {
	leader := start(t, config(t, "n0"))
	term, index := leader.lastEntry()
	for _, last := range []struct{ term, index uint64 }{{term, index - 1}, {term - 1, index + 1}} {
		// After a transfer of leadership, a candidate skips the pre-vote, and is heard in spite of a leader.
		request := raft.RequestVoteRequest{
			RPCHeader: raft.RPCHeader{
				ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("removed"), Addr: []byte("removed:1"),
			},
			Term: term + 1, LastLogTerm: last.term, LastLogIndex: last.index, LeadershipTransfer: true,
		}
		var response raft.RequestVoteResponse
		err := leader.trans.RequestVote("n0", raft.ServerAddress(leader.cfg.Address), &request, &response)
		if err != nil || response.Granted || response.Term != term {
			t.Errorf("last entry %+v: got %+v, %v; want a denial in term %d", last, response, err, term)
		}
	}
}
