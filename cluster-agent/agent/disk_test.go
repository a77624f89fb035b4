package agent

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/store/storetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestADataDirectoryThatIsNotWritableIsReportedBeforeAWrite(t *testing.T) {
	var a environment
	a.opts.DataDir = filepath.Join(t.TempDir(), "unmounted")
	if got := a.diskProblems(); len(got) != 1 || got[0].Code != model.ProblemDiskFailing {
		t.Error(got)
	}
}

func TestAFailedStartNamesTheFilesToRestore(t *testing.T) {
	dir := t.TempDir()
	failure := errors.New("failed")
	advice := func() string { return withRestoreAdvice(failure, fixture.Must(store.Open(dir))).Error() }
	if got := advice(); got != failure.Error() {
		t.Errorf("before a join: %s", got)
	}
	storetest.Plant(t, dir, store.MemberFile, []byte("{}"))
	if got := advice(); !strings.Contains(got, "agent.key is missing: restore") {
		t.Errorf("without a key: %s", got)
	}
	storetest.Plant(t, dir, store.CAFile, nil)
	if got := advice(); !strings.Contains(got, "ca.pem is corrupt: restore") {
		t.Errorf("with an empty CA: %s", got)
	}
}
