//go:build e2e

package trust

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/deploy/sample"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

const patience = 2 * time.Minute

func TestMain(m *testing.M) {
	if suite.IsApp() {
		fmt.Fprintln(os.Stderr, sample.Run(os.Args[2:]))
		return
	}
	os.Exit(m.Run())
}

// newFederation returns a federation without processes, which ends with the test.
func newFederation(t *testing.T) *local.Federation {
	dir, err := os.MkdirTemp("", "hanse-trust-")
	must(t, err)
	f, err := suite.NewFederation("trust.test", dir)
	must(t, err)
	t.Cleanup(func() {
		if f.Processes.Close(); t.Failed() {
			suite.KeepLogs(dir)
			t.Log("logs are in", f.Logs())
			return
		}
		_ = os.RemoveAll(dir)
	})
	return f
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, check func() error) {
	t.Helper()
	must(t, fleet.Eventually(t.Context(), patience, check))
}
