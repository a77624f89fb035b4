package consensus

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/state"
)

// lost is the state of a federation with a rule, whose first node is to be a new one.
func lost(t *testing.T, cfg Config) *state.View {
	t.Helper()
	s := state.New(noBundles)
	s.Apply(1, state.Entry{Version: 1, At: time.Now(), Command: *first("old", "old:1")})
	s.Apply(2, state.Entry{Version: 1, At: time.Now(), Command: rule("kept")})
	v, err := s.View().Refound(model.Node{
		Name: cfg.Name, GRPCAddress: "g:1", RaftAddress: cfg.Address, CommandMax: model.CurrentVersion,
	}, nil, model.Actor{Name: "ann"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return v
}

func seed(cfg Config, v *state.View) Seed {
	return Seed{Dir: cfg.Dir, Mark: cfg.Mark, Name: cfg.Name, Address: cfg.Address, State: v, Logger: slog.New(slog.DiscardHandler), Now: time.Now}
}

// A node with a planted log leads, goes on from its state, survives restarts, and brings others up to date.
func TestAPlantedLogGoesOn(t *testing.T) {
	t.Parallel()
	cfg := config(t, "n1")
	v := lost(t, cfg)
	if err := Plant(seed(cfg, v)); err != nil {
		t.Fatal(err)
	}
	if err := Plant(seed(cfg, v)); err == nil || !strings.Contains(err.Error(), "already") {
		t.Errorf("a log was replaced: %v", err)
	}
	m := start(t, cfg)
	if _, there := m.View().Exports.Get("kept"); !there || m.View().Index < v.Index {
		t.Fatalf("the state begins at %d with rules %v", m.View().Index, m.View().Exports)
	}
	leader := propose(t, []*member{m}, rule("new"))
	if leader.Status().Term <= 1_000_000 {
		t.Errorf("its term is %d", leader.Status().Term)
	}
	m = m.restart()
	m.awaitRule("new")
	follower := open(t, config(t, "n2"))
	addVoter(t, []*member{m}, follower)
	follower.awaitRule("kept")
	follower.awaitRule("new")
}

// A planted log that is gone is missed: the node must not begin with nothing.
func TestALostPlantedLogIsMissed(t *testing.T) {
	t.Parallel()
	cfg := config(t, "n1")
	if err := Plant(seed(cfg, lost(t, cfg))); err != nil {
		t.Fatal(err)
	}
	cfg.Dir = t.TempDir()
	if _, err := Open(cfg); err == nil || !strings.Contains(err.Error(), "had a Raft log") {
		t.Errorf("it opens with %v", err)
	}
}
