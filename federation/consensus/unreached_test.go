package consensus

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

func TestTheLeaderNamesWhomItDoesNotReach(t *testing.T) {
	t.Parallel()
	group := trio(t, nil)
	gone := others(group, propose(t, group, rule("before")))[0]
	if err := gone.end(); err != nil {
		t.Fatal(err)
	}
	rest := others(group, gone)
	retry(t, rest, func(context.Context) bool {
		return slices.ContainsFunc(rest, func(m *member) bool { return slices.Equal(m.Unreached(0), []string{gone.cfg.Name}) })
	})
	for _, m := range rest {
		if names := m.Unreached(time.Hour); len(names) > 0 {
			t.Errorf("%s has not reached %v for an hour", m.cfg.Name, names)
		}
	}
}

func TestFailuresCountFromTheFirstUntilSomethingEndsThem(t *testing.T) {
	t.Parallel()
	first := time.Unix(1000, 0)
	for _, end := range []any{
		raft.ResumedHeartbeatObservation{PeerID: "n2"}, raft.PeerObservation{Removed: true, Peer: raft.Server{ID: "n2"}}, raft.LeaderObservation{},
	} {
		u := unreached{since: map[raft.ServerID]time.Time{}}
		u.note(raft.FailedHeartbeatObservation{PeerID: "n2"}, first)
		u.note(raft.FailedHeartbeatObservation{PeerID: "n2"}, first.Add(time.Second))
		if !u.since["n2"].Equal(first) {
			t.Errorf("failures count from %v", u.since["n2"])
		}
		if u.note(end, first.Add(time.Minute)); len(u.since) > 0 {
			t.Errorf("after a %T: %v", end, u.since)
		}
	}
}
