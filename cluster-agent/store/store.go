// Package store owns an agent's data directory: the table of its files, every write to them, and the validated
// snapshots from which a standby, Secrets and backups are written.
//
// The store parses each file when it opens the directory, and remembers the checksum of what it has found or written.
// A file that differs from that is damaged, even if it still parses.
package store

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/internal/atomicfile"
)

// Store is an open data directory. It is safe for concurrent use.
type Store struct {
	dir string

	// mu is held while a file is renamed, removed or verified, so that a snapshot shows a single moment. It is not
	// held while the disk is flushed.
	mu    sync.Mutex
	files map[string]*file
}

// file is the record of an expected file.
type file struct {
	row Row
	// sum is the checksum of the last intact version. It is empty if the file was already damaged at Open.
	sum string
	// verified is the file's metadata when it last matched sum. It is nil while the file is damaged.
	verified fs.FileInfo
}

// Open reads a data directory, which no other process may be writing. Damaged files are no error: see Damage.
func Open(dir string) (*Store, error) {
	s := &Store{dir: dir, files: map[string]*file{}}
	for _, prefix := range append([]string{""}, Subdirectories...) {
		entries, err := os.ReadDir(s.path(prefix))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("--data-dir: %w", err)
		}
		for _, entry := range entries {
			name := prefix + entry.Name()
			row := RowOf(name)
			switch {
			case entry.IsDir():
			case row.Class != 0:
				s.files[name] = &file{row: row}
				s.verify(name)
			case prefix == Journal:
				// It is the temporary file of a killed process, and only wastes space.
				_ = os.Remove(s.path(name))
			}
		}
	}
	return s, nil
}

func (s *Store) path(name string) string { return filepath.Join(s.dir, filepath.FromSlash(name)) }

// Read returns a file as it is on disk, or fs.ErrNotExist. It does not verify it, because the file's owner may be
// able to use a part of a damaged one. Copies are made with Snapshot.
func (s *Store) Read(name string) ([]byte, error) { return os.ReadFile(s.path(name)) }

// Stat returns a file's metadata.
func (s *Store) Stat(name string) (fs.FileInfo, error) { return os.Stat(s.path(name)) }

// Has reports whether a file exists, even if it is corrupt or unreadable.
func (s *Store) Has(name string) bool {
	_, err := s.Stat(name)
	return !errors.Is(err, fs.ErrNotExist)
}

// List returns the names with a prefix and a suffix, sorted.
func (s *Store) List(prefix, suffix string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	var names []string
	for name := range s.files {
		if strings.HasPrefix(name, prefix) && strings.HasSuffix(name, suffix) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// Write replaces a file with the output of an encoder, and returns when that is on disk. The output is not parsed,
// so that a large file need not be in memory.
func (s *Store) Write(name string, encode func(io.Writer) error) error {
	row := RowOf(name)
	if row.Class == 0 {
		return fmt.Errorf("%.100q is not in the table of the agent's files", name)
	}
	if err := s.makeParents(name); err != nil {
		return err
	}
	hash := sha256.New()
	write := func(w io.Writer) error { return encode(io.MultiWriter(w, hash)) }
	return atomicfile.StreamWith(s.path(name), 0o600, write, func(from, to string) error {
		info, err := os.Stat(from)
		if err != nil {
			return err
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		if err := os.Rename(from, to); err != nil {
			return err
		}
		s.files[name] = &file{row: row, sum: hex.EncodeToString(hash.Sum(nil)), verified: info}
		return nil
	})
}

// makeParents creates a file's subdirectories. It does not create the data directory, whose disk may be unmounted.
func (s *Store) makeParents(name string) error {
	for _, dir := range Subdirectories {
		if !strings.HasPrefix(name, dir) {
			continue
		}
		if err := os.Mkdir(s.path(dir), 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return nil
}

// WriteBytes is Write for content that is in memory. It rejects content that does not have the file's format.
func (s *Store) WriteBytes(name string, data []byte) error {
	if err := Check(name, data); err != nil {
		return err
	}
	return s.Write(name, verbatim(data))
}

func verbatim(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

// Remove deletes a file, if it exists.
func (s *Store) Remove(name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := os.Remove(s.path(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	delete(s.files, name)
	return nil
}

// Touch sets a file's modification time to the present.
func (s *Store) Touch(name string) error { return os.Chtimes(s.path(name), time.Time{}, time.Now()) }
