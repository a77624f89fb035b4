package proxies

import (
	"os"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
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
