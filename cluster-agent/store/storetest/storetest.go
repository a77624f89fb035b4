// Package storetest owns a sample of each file in store.Table, and the kinds of damage with which every copier is
// tested.
package storetest

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/pemtext"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// Names returns a file name for each row of some classes that has a parser, in the table's order.
func Names(classes store.Class) []string {
	var names []string
	for _, row := range store.Table {
		if row.In(classes) && row.Parse != nil {
			names = append(names, strings.Replace(row.Name, "*", "web-1", 1))
		}
	}
	return names
}

// All are all classes.
const All = ^store.Class(0)

// formats has a valid text of each format. The # stands for the digits that distinguish versions.
var formats = sync.OnceValue(func() []string {
	root := fixture.Must(ca.NewRoot(ca.RootOptions{TrustDomain: "eu.test", CommonName: "CA", Now: time.Now()}))
	return []string{
		"#", "[#]", `{"version":#}`, "{\"version\":#}\n\x02ab", "2026-01-01T00:00:00.#Z",
		"#\n" + string(fixture.KeyPEM(fixture.Key())),
		"#\n" + string(pemtext.Encode(root.Root())),
		"#\n" + string(fixture.Must(root.Text())),
	}
})

// Sample returns a valid content of a file. Versions begin with 1, and differ in their lengths.
func Sample(name string, version int) []byte {
	for _, format := range formats() {
		data := []byte(strings.Replace(format, "#", strings.Repeat("1", version), 1))
		if err := store.Check(name, data); err == nil {
			return data
		}
	}
	panic("storetest has no format for " + name)
}

// Plant writes a file in place, as another program would.
func Plant(t testing.TB, dir, name string, data []byte) {
	t.Helper()
	file := filepath.Join(dir, name)
	must(t, os.MkdirAll(filepath.Dir(file), 0o700))
	must(t, os.WriteFile(file, data, 0o600))
}

// Directory returns a new directory with version 1 of all files of some classes.
func Directory(t testing.TB, classes store.Class) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range Names(classes) {
		Plant(t, dir, name, Sample(name, 1))
	}
	return dir
}

// Write stores a version of a file, as the agent would.
func Write(t testing.TB, s *store.Store, name string, version int) {
	t.Helper()
	must(t, s.WriteBytes(name, Sample(name, version)))
}

// Expect checks that a store has a version of a file on disk.
func Expect(t testing.TB, s *store.Store, name string, version int) {
	t.Helper()
	got, err := s.Read(name)
	if !bytes.Equal(got, Sample(name, version)) {
		t.Errorf("%s has %.30q (%v), want version %d", name, got, err, version)
	}
}

// Damages are the things that can happen to a file, by name.
var Damages = map[string]func(t testing.TB, dir, name string){
	"removed": func(t testing.TB, dir, name string) { must(t, os.Remove(filepath.Join(dir, name))) },
	"emptied": func(t testing.TB, dir, name string) { Plant(t, dir, name, nil) },
	// The file is still valid.
	"edited": func(t testing.TB, dir, name string) { Plant(t, dir, name, Sample(name, 9)) },
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
