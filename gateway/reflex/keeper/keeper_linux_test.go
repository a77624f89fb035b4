package keeper

import (
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/hanse-mesh/hanse/gateway/reflex"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// flakyRuntime is an Envoy that fails every other change.
type flakyRuntime struct {
	mu     sync.Mutex
	values map[string]string
	failed bool
}

func (f *flakyRuntime) ReopenLogs(context.Context) error { return nil }

func (f *flakyRuntime) Runtimes(context.Context) (map[string]string, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.values), nil
}

func (f *flakyRuntime) SetRuntimes(_ context.Context, values map[string]string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.failed = !f.failed
	if f.failed {
		return errors.New("busy")
	}
	maps.Copy(f.values, values)
	maps.DeleteFunc(f.values, func(_, value string) bool { return value == "" })
	return nil
}

func TestAKeeperOwnsItsKeys(t *testing.T) {
	name := reflex.Name("in|80", "inbound|80")
	envoy := &flakyRuntime{values: map[string]string{reflex.Failing.Key(reflex.Name("gone", "")): "100", "other": "1"}}
	values := func() map[string]string { return fixture.Must(envoy.Runtimes(t.Context())) }
	clean := func() bool { return maps.Equal(values(), map[string]string{"other": "1"}) }
	// A copy of a data directory may have a file in the pipe's place.
	path := filepath.Join(t.TempDir(), "reports")
	write := func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write("")
	k := fixture.Must(Open(path, clock.Real{}))
	var running sync.WaitGroup
	running.Go(func() { _ = k.Run(t.Context(), envoy, nil) })
	t.Cleanup(running.Wait)

	k.Reset()
	fixture.Until(t, "the removal of an earlier proxy's settings", clean)
	write(strings.Repeat("x", 100_000) + strings.Repeat("\nlocal "+name+" 1 500 - via_upstream\n", 4))
	fixture.Until(t, "a closed gate", func() bool { return values()[reflex.Quiet.Key(name)] == "0" })
	k.Reset()
	fixture.Until(t, "an open gate for a new Envoy", clean)
}

func TestLinesAreNotSplit(t *testing.T) {
	var got []string
	readLines(iotest.OneByteReader(strings.NewReader("one\ntwo\nthr")), func(lines string) {
		got = append(got, strings.Fields(lines)...)
	})
	if strings.Join(got, ",") != "one,two" {
		t.Error(got)
	}
}
