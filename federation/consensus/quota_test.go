package consensus

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/hanse-mesh/hanse/federation/state"
)

func TestConcurrentWritesShareOneQuota(t *testing.T) {
	t.Parallel()
	m := start(t, config(t, "a"))
	propose(t, []*member{m}, rule("first"))
	const fitting = 5
	write := func(n int) {
		const text = `{"name":"p%d","spec":{"namespaces":["shop"],"services":[%q]}}`
		padding := strings.Repeat("x", state.NamespaceQuota/fitting-1000)
		put := state.PutPolicy{Kind: "ExportRule", Name: fmt.Sprint("p", n), JSON: fmt.Appendf(nil, text, n, padding)}
		if _, err := m.Propose(bounded(t), put); err != nil && !strings.Contains(err.Error(), "quota") {
			t.Error(err)
		}
	}
	var writers sync.WaitGroup
	for n := range 30 {
		writers.Go(func() { write(n) })
	}
	writers.Wait()
	// A write counts twice between its application and its release, so the quota may not be used up yet.
	for n := range fitting {
		write(100 + n)
	}
	if got := m.View().Exports.Len() - 1; got != fitting {
		t.Errorf("%d policies are stored, want %d", got, fitting)
	}
}
