package consensus

import (
	"context"
	"testing"

	"github.com/hashicorp/raft"
)

// Three of five voters run, but one of them was down while the other two became voters, and so has the shortest log.
func TestAVoterThatMissedAnAdditionElectsTheNewVoter(t *testing.T) {
	t.Parallel()
	for name, replicas := range map[string]int{"unknown": 0, "known as replicas": 2} {
		t.Run(name, func(t *testing.T) {
			voters, all := withReplicas(t, replicas)
			lost, absent := voters[:2], voters[2]
			propose(t, voters, rule("before"))
			absent.awaitRule("before")
			if err := absent.end(); err != nil {
				t.Fatal(err)
			}
			if replicas == 0 {
				all = append(all, open(t, config(t, "n4")), open(t, config(t, "n5")))
			}
			added, running := all[3:], others(all, absent)
			for _, next := range added {
				addVoter(t, running, next)
			}
			for _, m := range lost {
				m.fail(context.Canceled)
				_ = m.end()
			}

			absent = absent.restart()
			propose(t, append(added, absent), rule("after"))
			absent.awaitRule("after")
		})
	}
}

func TestAnUnknownCandidateWithAnOlderLogDoesNotRaiseTheTerm(t *testing.T) {
	t.Parallel()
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
