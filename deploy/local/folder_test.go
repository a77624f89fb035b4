package local

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/proxy/envoy/shm"
)

func TestOnlyWhatWasLeftIsRemoved(t *testing.T) {
	prefix := fmt.Sprintf("hanse-test-%d-", os.Getpid())
	folder := func() *Folder {
		f, err := NewFolder(prefix)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = os.RemoveAll(f.Path) })
		return f
	}
	lives, left := folder(), folder()
	strange, err := os.MkdirTemp(tempDir(), prefix)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = os.RemoveAll(strange) }()
	// A lock ends with its process.
	_ = left.lock.Close()
	user := exec.Command("tail", "-f", filepath.Join(left.Path, lockFile))
	if err := user.Start(); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- user.Wait() }()

	removed, err := RemoveLeft(prefix)
	if err != nil || !slices.Equal(removed, []string{left.Path}) {
		t.Errorf("removed %v, %v", removed, err)
	}
	<-ended
	for path, want := range map[string]bool{lives.Path: true, strange: true, left.Path: false} {
		if _, err := os.Stat(path); (err == nil) != want {
			t.Errorf("%s is there: %v, want %v", path, err == nil, want)
		}
	}
	if err := lives.Remove(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(lives.Path); err == nil {
		t.Error("a folder outlives its removal")
	}
}

func TestAKilledEnvoysSharedMemoryIsRemoved(t *testing.T) {
	folder := fixture.Must(NewFolder("hanse-test-"))
	dir := filepath.Join(folder.Path, "cart-1", "envoy")
	memory := shm.Path(dir)
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(memory, nil, 0o600), folder.Remove()); err != nil {
		t.Fatal(err)
	}
	if os.Remove(memory) == nil {
		t.Errorf("%s outlives the directory", memory)
	}
}

func TestLongTemporaryFoldersAreAvoided(t *testing.T) {
	t.Setenv("TMPDIR", "/var/tmp/a-folder-whose-path-leaves-no-room-for-sockets")
	if got := tempDir(); got != "/tmp" {
		t.Errorf("got %s", got)
	}
}
