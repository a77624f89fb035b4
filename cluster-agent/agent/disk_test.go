package agent

import (
	"path/filepath"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestADataDirectoryThatIsNotWritableIsReportedBeforeAWrite(t *testing.T) {
	var a environment
	a.opts.DataDir = filepath.Join(t.TempDir(), "unmounted")
	if got := a.diskProblems(); len(got) != 1 || got[0].Code != model.ProblemDiskFailing {
		t.Error(got)
	}
}
