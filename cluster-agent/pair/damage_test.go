package pair

import (
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/store/storetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func (a *agent) lose(name string) { storetest.Damages["removed"](a.t, a.dir, name) }

func TestEveryFileIsOnTheStandbysDiskAfterACommit(t *testing.T) {
	t.Parallel()
	first, second := new(federation).pair(t)
	for _, name := range storetest.Names(store.Replicated) {
		storetest.Write(t, first.cfg.Store, name, 2)
		must(t, first.Commit())
		storetest.Expect(t, second.cfg.Store, name, 2)
	}
}

func TestTheStandbyKeepsItsCopyOfDamagedFiles(t *testing.T) {
	t.Parallel()
	for how, damage := range storetest.Damages {
		t.Run(how, func(t *testing.T) {
			first, second := new(federation).pair(t)
			names := storetest.Names(store.Replicated)
			for _, name := range names {
				damage(t, first.dir, name)
			}
			const intact = "site/recent/other.json"
			storetest.Write(t, first.cfg.Store, intact, 1)
			must(t, first.Commit())
			for _, name := range append(names, intact) {
				storetest.Expect(t, second.cfg.Store, name, 1)
			}
			must(t, second.Promote(t.Context(), false))
			fixture.Until(t, "the files are repaired", func() bool { return first.cfg.Store.Require(names...) == nil })
		})
	}
}

// The damage comes between a write and the next push.
func TestAVersionThatTheStandbyLacksIsNotPushedDamaged(t *testing.T) {
	t.Parallel()
	first, second := new(federation).pair(t)
	first.deciding.Lock()
	defer first.deciding.Unlock()
	for _, name := range storetest.Names(store.Replicated) {
		for how, damage := range storetest.Damages {
			storetest.Write(t, first.cfg.Store, name, 2)
			damage(t, first.dir, name)
			err := first.keeper.mirror(t.Context(), false)
			if (err == nil) != store.RowOf(name).In(store.Cache) {
				t.Errorf("%s was %s, and the push returned %v", name, how, err)
			}
			storetest.Expect(t, second.cfg.Store, name, 1)
		}
		storetest.Write(t, first.cfg.Store, name, 1)
	}
}

func TestAStandbyWithoutTheLastVersionIsStale(t *testing.T) {
	t.Parallel()
	f := new(federation)
	first, second := f.pair(t)
	second.stop()
	storetest.Write(t, first.cfg.Store, store.RevokedFile, 2)
	must(t, first.Commit())
	first.lose(store.RevokedFile)
	second = f.agent(t, second.dir).start()
	second.greet(t.Context())
	must(t, first.Commit())
	if s := first.Status(); s.Current || !strings.Contains(s.Problem, "site/revoked.json is missing") {
		t.Errorf("the status is %+v", s)
	}
	storetest.Expect(t, second.cfg.Store, store.RevokedFile, 1)
	storetest.Write(t, first.cfg.Store, store.RevokedFile, 3)
	first.awaitCurrent()
}

func TestAnAgentDoesNotStartWithoutAnEssentialFile(t *testing.T) {
	t.Parallel()
	f := new(federation)
	first, second := f.pair(t)
	// A push that the stop interrupts would make the standby stale.
	must(t, first.Commit())
	first.stop()
	first.lose(store.RevokedFile)
	first = f.agent(t, first.dir).start()
	fixture.Until(t, "the standby has taken over, and repaired the file", func() bool {
		return second.Deposed() == nil && first.cfg.Store.Has(store.RevokedFile)
	})

	first.stop()
	must(t, second.Commit())
	second.stop()
	storetest.Plant(t, second.dir, store.CAFile, nil)
	second = f.agent(t, second.dir)
	fails(t, second.Run(t.Context(), second.listener, second.work, func() {}), "ca.pem is corrupt")
}

func TestAnAgentRestoresTheFilesThatAreNotMirrored(t *testing.T) {
	t.Parallel()
	first, _ := new(federation).pair(t)
	key := first.read(store.PairKeyFile)
	first.lose(store.PairKeyFile)
	storetest.Plant(t, first.dir, store.PairFile, nil)
	fixture.Until(t, "both files are back", func() bool {
		return first.read(store.PairKeyFile) == key && first.read(store.PairFile) != ""
	})
}

func TestANewStandbyOfAnAgentWithoutItsCAIsStale(t *testing.T) {
	f := new(federation)
	first := f.agent(t, storetest.Directory(t, store.Replicated))
	first.lose(store.CAFile)
	second := f.agent(t, t.TempDir())
	must(t, second.Enroll(t.Context(), fixture.Must(first.start().Invite())))
	second.start()
	must(t, first.Commit())
	if s := first.Status(); s.Current || !strings.Contains(s.Problem, "ca.pem is missing") {
		t.Errorf("the status is %+v", s)
	}
}
