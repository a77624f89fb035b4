package store_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/store/storetest"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/recorded"
)

func open(dir string) *store.Store { return fixture.Must(store.Open(dir)) }

func fails(t *testing.T, err error, says string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) {
		t.Errorf("got %v, want an error that says %q", err, says)
	}
}

func TestEveryRowRejectsACorruptFile(t *testing.T) {
	for _, name := range storetest.Names(storetest.All) {
		sample := storetest.Sample(name, 1)
		for _, data := range [][]byte{nil, sample[:len(sample)*9/10], make([]byte, len(sample)), []byte(`"text"`)} {
			dir := t.TempDir()
			storetest.Plant(t, dir, name, data)
			s := open(dir)
			fails(t, s.Damage(storetest.All).Err(), name+" is corrupt")
			fails(t, s.WriteBytes(name, data), name+" is corrupt")
		}
	}
}

func TestDamageLastsUntilTheFileIsRestored(t *testing.T) {
	dir := storetest.Directory(t, storetest.All)
	s := open(dir)
	for how, damage := range storetest.Damages {
		for _, name := range storetest.Names(storetest.All) {
			damage(t, dir, name)
			got := s.Damage(storetest.All)
			if len(got) != 1 || got[name] == "" {
				t.Errorf("%s was %s, and the damage is %v", name, how, got)
			}
			storetest.Plant(t, dir, name, storetest.Sample(name, 1))
		}
	}
}

func TestASnapshotFindsDamageThatLeavesTheMetadata(t *testing.T) {
	dir := storetest.Directory(t, store.Identity)
	s := open(dir)
	before := fixture.Must(s.Stat(store.EpochFile))
	storetest.Plant(t, dir, store.EpochFile, []byte("0"))
	if err := os.Chtimes(filepath.Join(dir, store.EpochFile), time.Time{}, before.ModTime()); err != nil {
		t.Fatal(err)
	}
	_, err := s.Snapshot(store.Identity, nil)
	fails(t, err, "epoch was changed")
	fails(t, s.Damage(store.Identity).Err(), "epoch was changed")
}

func TestASnapshotDoesNotWaitForAWriteInProgress(t *testing.T) {
	s := open(storetest.Directory(t, store.Cache))
	err := s.Write(store.CacheFile, func(io.Writer) error {
		got := fixture.Must(s.Copy(store.Cache, nil))
		if !bytes.Equal(got[store.CacheFile], storetest.Sample(store.CacheFile, 1)) {
			t.Errorf("the snapshot has %q", got[store.CacheFile])
		}
		return syscall.ENOSPC
	})
	if !errors.Is(err, syscall.ENOSPC) || len(s.Damage(store.Cache)) > 0 {
		t.Errorf("the write returned %v, and the damage is %v", err, s.Damage(store.Cache))
	}
}

func TestConcurrentWritesAreNoDamage(t *testing.T) {
	s := open(t.TempDir())
	var writers sync.WaitGroup
	for writer := range 4 {
		writers.Go(func() {
			for i := range 10 {
				written := s.WriteBytes(store.EpochFile, fmt.Appendln(nil, 10*writer+i))
				_, err := s.Snapshot(store.Identity, nil)
				if written != nil || err != nil {
					t.Error(written, err)
				}
			}
		})
	}
	writers.Wait()
}

func apply(s *store.Store, contents store.Contents) error {
	return s.Apply(store.Snapshot{Files: contents.Manifest(), Contents: contents})
}

func TestApplyTakesNoDamage(t *testing.T) {
	s := open(storetest.Directory(t, store.Replicated))
	for _, name := range storetest.Names(store.Replicated) {
		contents := fixture.Must(s.Copy(store.Replicated, nil))
		contents[name] = []byte("{half")
		err := apply(s, contents)
		if (err == nil) != store.RowOf(name).In(store.Cache) {
			t.Errorf("%s: %v", name, err)
		}
		storetest.Expect(t, s, name, 1)
	}
}

func TestApplyRejectsWhatItCannotComplete(t *testing.T) {
	s := open(storetest.Directory(t, store.Identity))
	before := s.Intact(storetest.All)
	for _, name := range []string{
		"../ca.pem", "site/..", "site/../../x", "/site/x", "site/.tokens.json.1", "site/other/x",
		store.PairKeyFile, store.PairFile,
	} {
		fails(t, apply(s, store.Contents{name: nil}), "does not know the file")
	}
	fails(t, s.Apply(store.Snapshot{
		Files:    store.Manifest{store.TokensFile: "1", store.CAFile: "2"},
		Contents: store.Contents{store.TokensFile: []byte("[]")},
	}), "files have changed")
	if !maps.Equal(before, s.Intact(storetest.All)) {
		t.Error("files were changed")
	}
}

// An active agent of 0.4.0 sends whatever it finds in site/.
func TestUnknownRegistryFilesAreCarriedAlong(t *testing.T) {
	const name = "site/tokens.json.old"
	dir := t.TempDir()
	s := open(dir)
	if err := apply(s, store.Contents{name: []byte("anything")}); err != nil || !s.Has(name) {
		t.Fatalf("it was not stored: %v", err)
	}
	storetest.Damages["removed"](t, dir, name)
	if len(s.Damage(storetest.All)) > 0 || len(s.Intact(storetest.All)) > 0 {
		t.Errorf("after its removal, %v is damaged and %v intact", s.Damage(storetest.All), s.Intact(storetest.All))
	}
}

func TestEveryFileOfEveryReleaseIsIntact(t *testing.T) {
	for _, r := range recorded.All(t) {
		dir := r.Open(t, recorded.Agent)
		s := open(dir)
		err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			if store.RowOf(name).Parse == nil {
				return fmt.Errorf("%s has no parser", name)
			}
			return s.Require(name)
		})
		if err != nil {
			t.Errorf("format %s: %v", r.Format, err)
		}
	}
}
