package node

import (
	"os"
	"path/filepath"
	"testing"
)

func TestAnOrderResetsANodeOnce(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "server")
	join := func(name string) {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, NodeFile), []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	reset := func(order, wantInUse, wantAside string) {
		t.Helper()
		err := Reset(dir, order)
		inUse, _ := os.ReadFile(filepath.Join(dir, NodeFile))
		aside, _ := os.ReadFile(filepath.Join(dir+".removed", NodeFile))
		if err != nil || string(inUse) != wantInUse || string(aside) != wantAside {
			t.Fatalf("after order %q, %q is in use and %q set aside: %v", order, inUse, aside, err)
		}
	}
	join("first")
	reset("", "first", "")
	reset("a", "", "first")
	reset("b", "", "first")
	join("second")
	reset("b", "second", "first")
	reset("c", "", "second")
}
