package consensus

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

// copyOf copies a stopped node's data, its marks included, and returns a function that puts the copy back.
func copyOf(t *testing.T, m *member) (putBack func()) {
	t.Helper()
	old := t.TempDir()
	if err := os.CopyFS(old, os.DirFS(m.cfg.Dir)); err != nil {
		t.Fatal(err)
	}
	marks := map[string][]byte{}
	for _, path := range []string{m.cfg.Mark, m.cfg.Mark + committedSuffix} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		marks[path] = text
	}
	return func() {
		if err := os.RemoveAll(m.cfg.Dir); err != nil {
			t.Fatal(err)
		}
		if err := os.CopyFS(m.cfg.Dir, os.DirFS(old)); err != nil {
			t.Fatal(err)
		}
		for path, text := range marks {
			if err := os.WriteFile(path, text, 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// With a node that was put back from an older copy, the others can lose what was committed. The node that still has it does not drop it.
func TestCommittedEntriesAreNotDropped(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes seconds")
	}
	group := trio(t, nil)
	leader := propose(t, group, rule("before"))
	copied, away := others(group, leader)[0], others(group, leader)[1]
	for _, m := range []*member{copied, away} {
		m.awaitRule("before")
		if err := m.end(); err != nil {
			t.Fatal(err)
		}
	}
	putBack := copyOf(t, copied)
	up := []*member{leader, copied.restart()}
	for i := range 5 {
		propose(t, up, rule(fmt.Sprintf("lost-%d", i)))
	}
	up[1].awaitRule("lost-3")
	// Both end at once, so that neither leads alone in a further term.
	for _, m := range up {
		if err := m.raft.Shutdown().Error(); err != nil {
			t.Fatal(err)
		}
	}
	for _, m := range up {
		_ = m.end()
	}
	putBack()
	forgetful := []*member{copied.restart(), away.restart()}
	for i := range 8 {
		propose(t, forgetful, rule(fmt.Sprintf("other-%d", i)))
	}
	honest := leader.restart()
	fixture.Receive(t, honest.failed, "it drops what was committed, and says nothing")
	if err := honest.end(); err == nil || !strings.Contains(err.Error(), "older copy") || !strings.Contains(err.Error(), "hanse node remove") {
		t.Errorf("it ends with %v", err)
	}
}
