package proxies

import (
	"os"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/store/storetest"
)

func TestAFailedWriteIsAFailingDisk(t *testing.T) {
	dir := t.TempDir()
	s := newSite(t, dir)
	if err := os.RemoveAll(dir); err != nil {
		t.Fatal(err)
	}
	s.versions.registrations++
	err := s.flush()
	if got := s.cfg.Problems.Registry().List(); err == nil || len(got) != 1 || got[0].Code != model.ProblemDiskFailing {
		t.Errorf("%v: %v", err, got)
	}
}

func TestCorruptCachesAreWrittenAgain(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{store.LostFile, store.RegistrationsFile, "site/recent/a.registration"} {
		storetest.Plant(t, dir, name, []byte("{half"))
	}
	s := newSite(t, dir)
	s.Flush()
	if err := s.cfg.Store.Damage(store.Replicated).Err(); err != nil {
		t.Error(err)
	}
}
