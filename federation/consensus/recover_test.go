package consensus

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// survivor opens the log of a stopped member.
func (m *member) survivor() *Survivor {
	m.t.Helper()
	s, err := OpenSurvivor(StoppedNode{Dir: m.cfg.Dir, Mark: m.cfg.Mark, Name: m.cfg.Name, Federation: "hanse", BundleRule: noBundles, Logger: m.cfg.Logger})
	if err != nil {
		m.t.Fatal(err)
	}
	return s
}

// alone is the change that a recovery makes of the state here; the group's nodes are not in it.
func alone(v *state.View, index uint64) (*state.View, error) {
	v, err := v.Recovered("n1", index, time.Now(), model.Actor{Name: "ann"})
	return v, err
}

func (m *member) recover() {
	m.t.Helper()
	s := m.survivor()
	if err := errors.Join(s.Recover(m.cfg.Address, state.AfterLoss(s.Held().Index, time.Now()), alone), s.Close()); err != nil {
		m.t.Fatal(err)
	}
}

func endAll(t *testing.T, group []*member) {
	t.Helper()
	for _, m := range group {
		if err := m.end(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOneOfThreeGoesOnAlone(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for name, which := range map[string]int{"a voter": 1, "a replica": 3} {
		t.Run(name, func(t *testing.T) {
			voters, all := withReplicas(t, 1)
			propose(t, voters, rule("kept"))
			left := all[which]
			before := left.await("the rule", func(v *state.View) bool { _, ok := v.Exports.Get("kept"); return ok })
			endAll(t, all)

			s := left.survivor()
			held := s.Held()
			next := state.AfterLoss(held.Index, time.Now())
			if held.Index < before.Index || held.Term == 0 || time.Since(held.At) > patience || len(held.Peers) != 4 {
				t.Errorf("it holds %+v", held)
			}
			if err := errors.Join(s.Recover(left.cfg.Address, next, alone), s.Close()); err != nil {
				t.Fatal(err)
			}
			left.cfg.Listener = fixture.ListenAt(t, "tcp", left.cfg.Address)
			left = open(t, left.cfg)
			propose(t, []*member{left}, rule("after"))
			v := left.View()
			if _, ok := v.Exports.Get("kept"); !ok || len(v.Clusters) != len(before.Clusters) || v.Index <= next {
				t.Errorf("after the recovery it is at %d and holds %v", v.Index, v.Exports)
			}
			if peers := left.Status().Peers; len(peers) != 1 || !peers[0].Voter {
				t.Errorf("its group is %+v", peers)
			}

			joined := open(t, config(t, "new"))
			addVoter(t, []*member{left}, joined)
			joined.awaitRule("kept")
			propose(t, []*member{left, joined}, rule("together"))
			joined.awaitRule("together")
			left = left.restart()
			left.awaitRule("together")
		})
	}
}

// A crash can come before the old log is removed: the snapshot alone makes the recovery.
func TestARecoveryThatWasCutShortIsFinished(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes seconds")
	}
	m := stopped(t)
	wal, kept := filepath.Join(m.cfg.Dir, logFolder), filepath.Join(t.TempDir(), "wal")
	if err := os.CopyFS(kept, os.DirFS(wal)); err != nil {
		t.Fatal(err)
	}
	m.recover()
	if err := errors.Join(os.RemoveAll(wal), os.CopyFS(wal, os.DirFS(kept))); err != nil {
		t.Fatal(err)
	}
	m.cfg.Listener = fixture.ListenAt(t, "tcp", m.cfg.Address)
	m = open(t, m.cfg)
	propose(t, []*member{m}, rule("after"))
	m.awaitRule("r19")
	m.restart().awaitRule("after")
}

func TestARecoveryThatFailsChangesNothingAndCanBeRepeated(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes seconds")
	}
	m := stopped(t)
	s := m.survivor()
	before := s.Held()
	refusal := errors.New("no")
	if err := s.Recover(m.cfg.Address, state.AfterLoss(s.Held().Index, time.Now()), func(*state.View, uint64) (*state.View, error) { return nil, refusal }); !errors.Is(err, refusal) {
		t.Errorf("it says %v", err)
	}
	// A file in the place of the folder stands for a disk that takes nothing.
	snapshots := filepath.Join(m.cfg.Dir, snapshotFolder)
	if err := errors.Join(os.Rename(snapshots, snapshots+".away"), os.WriteFile(snapshots, nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := s.Recover(m.cfg.Address, state.AfterLoss(s.Held().Index, time.Now()), alone); err == nil || !strings.Contains(err.Error(), "nothing has changed") {
		t.Errorf("it says %v", err)
	}
	if err := errors.Join(os.Remove(snapshots), os.Rename(snapshots+".away", snapshots), s.Close()); err != nil {
		t.Fatal(err)
	}
	s = m.survivor()
	if held := s.Held(); held.Index != before.Index || held.Term != before.Term || held.View.Index != before.View.Index {
		t.Errorf("it held %+v, and holds %+v", before, held)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	m.recover()
	m.recover()
	m.cfg.Listener = fixture.ListenAt(t, "tcp", m.cfg.Address)
	open(t, m.cfg).awaitRule("r19")
}

func TestOnlyTheOwnLogIsRecovered(t *testing.T) {
	t.Parallel()
	m := stopped(t)
	n := StoppedNode{Dir: m.cfg.Dir, Mark: m.cfg.Mark, Name: "n2", Federation: "hanse", BundleRule: noBundles, Logger: m.cfg.Logger}
	if _, err := OpenSurvivor(n); err == nil || !strings.Contains(err.Error(), "belongs to node n1") {
		t.Errorf("another node's log: %v", err)
	}
	n.Name, n.Dir = "n1", t.TempDir()
	if _, err := OpenSurvivor(n); err == nil || !strings.Contains(err.Error(), "a volume is not mounted") {
		t.Errorf("an empty folder: %v", err)
	}
	if covered, err := Covered(n.Dir, m.cfg.Logger); covered != 0 || err != nil {
		t.Errorf("an empty folder covers %d, %v", covered, err)
	}
}

func TestAVoteCanBeTaken(t *testing.T) {
	t.Parallel()
	voters := trio(t, nil)
	leader := propose(t, voters, rule("all"))
	other := others(voters, leader)[0]
	if err := leader.TakeVote(bounded(t), other.cfg.Name); err != nil {
		t.Fatal(err)
	}
	for _, p := range leader.Status().Peers {
		if p.Voter == (p.Name == other.cfg.Name) {
			t.Errorf("%+v", p)
		}
	}
	propose(t, voters, rule("more"))
	other.awaitRule("more")
}
