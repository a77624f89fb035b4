package recovery

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/consensus"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/run"
)

// GuardConfig describes a running node.
type GuardConfig struct {
	Name, DataDir string
	Group         node.Group
	Dial          Dial
	Problems      *problems.Source
	Clock         clock.Clock
	Logger        *slog.Logger
}

// Guard stops a node that was removed from the federation, or left out of its recovery.
type Guard struct {
	GuardConfig
	// strange has a value after a node of another group was met.
	strange chan struct{}
}

// NewGuard returns a guard. Its Run must be called.
func NewGuard(c GuardConfig) *Guard { return &Guard{c, make(chan struct{}, 1)} }

// JudgeDial explains a failed connection to a node of another group, and has Run ask what became of the federation.
func (g *Guard) JudgeDial(address string, err error) error {
	// crypto/tls does not export its alerts.
	if err == nil || !strings.Contains(err.Error(), "no application protocol") {
		return err
	}
	run.Signal(g.strange)
	return fmt.Errorf("the node at %s belongs to another Raft group of this federation: one of the two was recovered without the other (%w)", address, err)
}

const (
	// successorEvery is the interval at which a node without a leader asks whether the federation goes on elsewhere, leaderLook that at which it looks whether
	// it has a leader.
	successorEvery = 10 * time.Second
	leaderLook     = time.Second
	// electionTime is enough for an election among nodes that reach each other.
	electionTime = 3 * time.Second
)

// splits makes each contact with a wrongly recovered node a problem. The leader keeps dialing it while it runs.
var splits = problems.Threshold{Count: 1, Window: 5 * time.Minute}

// Run ends this node if the federation was recovered without it. What it holds does not count any more, and with others like it, it could seem to be the
// federation. A majority that lived on while another node was recovered does not yield: whoever recovered that node was wrong.
func (g *Guard) Run(ctx context.Context, raft *consensus.Node) error {
	started := g.Clock.Now()
	asked, alone, removed := started, absences{}, 0
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-g.strange:
			// Whoever reaches a majority has a leader then.
			if err := clock.Sleep(ctx, g.Clock, electionTime); err != nil {
				return err
			}
		case <-g.Clock.After(leaderLook):
			_, _, led := raft.Leader()
			now := g.Clock.Now()
			if alone.note(now, led); led || now.Sub(asked) < successorEvery {
				continue
			}
		}
		asked = g.Clock.Now()
		f := g.askFate(ctx, raft)
		if removed++; !f.removed {
			removed = 0
		}
		switch {
		case f.successor == "" && removed < 2:
			// One answer may be older than this node's join.
		case f.successor == "":
			return fmt.Errorf("this node was removed from the federation and is stopping. %s", g.asNewOne())
		case livedOn(raft, started, f.since, alone):
			g.Logger.Error("the federation has split: another node was recovered while this majority lives; stop that node, and have it join again as a new one with an empty "+
				"--data-dir; what was changed there is lost", "node", f.successor)
			g.Problems.Event(splits, "the federation has split, because node "+f.successor+" was recovered while this "+
				"majority was running: stop that node, and join it again with an empty --data-dir")
			// An entry of the log tells the next start that this majority has lived on.
			_ = raft.Barrier(ctx)
		default:
			return fmt.Errorf("the federation was recovered without this node and continues on node %s: this node's state is obsolete, so it is stopping. %s",
				f.successor, g.asNewOne())
		}
	}
}

func (g *Guard) asNewOne() string {
	return "To rejoin as a new node, run 'hanse token create node', then start it with an empty --data-dir and --join TOKEN. Keep " + g.DataDir +
		" until 'hanse check' shows that the federation works without it"
}

// livedOn reports whether this node had a leader while another one was recovered: in this process, if it is older than that, or before. Lost nodes that come
// back may elect a leader afterwards, which proves nothing.
func livedOn(raft *consensus.Node, started, recovered time.Time, alone absences) bool {
	contact, known := raft.LeaderContact()
	return known && started.Before(recovered) && contact.After(recovered) && !alone.at(recovered) || raft.LeftAt().After(recovered)
}

// absences are the last periods in which a node had no leader, the newest last.
type absences []absence

// absence is one of them; to is its last moment that is known.
type absence struct{ from, to time.Time }

// keptAbsences is far more than a node has between a recovery and the moment at which it hears of that.
const keptAbsences = 64

// note records whether there is a leader now. It is called every leaderLook.
func (a *absences) note(now time.Time, led bool) {
	switch last := len(*a) - 1; {
	case led:
	case last >= 0 && now.Sub((*a)[last].to) < 2*leaderLook:
		(*a)[last].to = now
	default:
		*a = append(*a, absence{now, now})
		*a = (*a)[max(0, len(*a)-keptAbsences):]
	}
}

// at reports whether there was no leader at a time.
func (a absences) at(t time.Time) bool {
	return slices.ContainsFunc(a, func(x absence) bool { return !t.Before(x.from) && !t.After(x.to) })
}

// fate is this node's membership according to the other nodes.
type fate struct {
	// successor is a node whose Raft group was made by a later recovery than this node's, since the time of that by this machine's clock; empty when none responds.
	successor string
	since     time.Time
	// removed is true if a node with a leader and a state at least as new as this one's does not know it, and no newer state does.
	removed bool
}

// askFate asks the other nodes what became of this one. Its log says who they are: a node that has started again applies none of it until a leader tells it to.
func (g *Guard) askFate(ctx context.Context, raft *consensus.Node) fate {
	view, _, err := raft.Newest()
	if err != nil {
		view = raft.View()
	}
	others := slices.DeleteFunc(view.NodeList(), func(n model.Node) bool { return n.Name == g.Name })
	return fateOf(askProgress(ctx, asking{self: g.Name, root: view.Root, dial: g.Dial}, others), g.Group, raft.View().Index, g.Clock.Now())
}

// fateOf judges the responses for a node whose state has an index. A node that lags or is joining lacks members too, so its word is no evidence.
func fateOf(responses []progressResponse, own node.Group, index uint64, now time.Time) fate {
	// These are the newest states with and without this node.
	var with, without uint64
	for _, a := range responses {
		group, at := node.Group(a.progress.GetGroup()), a.progress.GetAppliedIndex()
		switch {
		case a.err != nil:
		case group.Generation() > own.Generation():
			return fate{successor: a.from(), since: now.Add(-time.Duration(a.progress.GetGroupAgeSeconds()) * time.Second)}
		case group != own:
		case a.progress.GetMember():
			with = max(with, at)
		case a.progress.GetLeader() != "":
			without = max(without, at)
		}
	}
	return fate{removed: without >= index && without > with}
}
