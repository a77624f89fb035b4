package store

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/internal/atomicfile"
)

// Manifest has the SHA-256 of each file in hexadecimal, by name.
type Manifest map[string]string

// Contents has the content of each file, by name.
type Contents map[string][]byte

// Manifest returns the checksums of the contents.
func (c Contents) Manifest() Manifest {
	m := Manifest{}
	for name, data := range c {
		m[name] = checksum(data)
	}
	return m
}

// Replica is a copy from which another agent can take over: a standby's directory, or Secrets.
type Replica interface {
	// Commit returns nil when all that the store has written may be acknowledged. Concurrent calls share a write.
	Commit() error
	// Refusal returns an error while Commit is expected to fail.
	Refusal() error
}

// Snapshot brings a copy up to date.
type Snapshot struct {
	// Files are all that the copy should have, and Contents those of them that it lacks.
	Files    Manifest
	Contents Contents
}

// Manifest returns the last intact version of each file of some classes, without accessing the disk. The checksum is
// empty for a file that has been damaged since Open.
func (s *Store) Manifest(classes Class) Manifest {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := Manifest{}
	for name, f := range s.files {
		if f.row.In(classes) {
			m[name] = f.sum
		}
	}
	return m
}

// Intact is Manifest without the files that are damaged or gone.
func (s *Store) Intact(classes Class) Manifest {
	faults := s.faults(classes)
	m := s.Manifest(classes)
	maps.DeleteFunc(m, func(name, _ string) bool { return faults[name] != "" })
	return m
}

// Snapshot returns the files of some classes at one moment, for a copy that has the versions in held.
//
// It never contains damage: the copy keeps its own version of a damaged file. Unless that file is a Cache, this must
// be the last intact version, or Snapshot fails, because a mix of old and new files could undo acknowledged changes.
func (s *Store) Snapshot(classes Class, held Manifest) (Snapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := Snapshot{Files: Manifest{}, Contents: Contents{}}
	lost := Damage{}
	for name, f := range s.files {
		if !f.row.In(classes) {
			continue
		}
		if f.sum != "" && f.sum == held[name] {
			out.Files[name] = f.sum
			continue
		}
		data, fault := s.verify(name)
		switch {
		case fault == "":
			out.Files[name] = f.sum
			out.Contents[name] = data
		case f.row.Class != Cache:
			lost[name] = fault
		case held[name] != "":
			out.Files[name] = held[name]
		}
	}
	if err := lost.Err(); err != nil {
		return Snapshot{}, err
	}
	return out, nil
}

// Copy is Snapshot for a copy that is written as a whole. It takes the previous contents, if any, and returns the next.
func (s *Store) Copy(classes Class, previous Contents) (Contents, error) {
	snapshot, err := s.Snapshot(classes, previous.Manifest())
	if err != nil {
		return nil, err
	}
	next := snapshot.Contents
	for name := range snapshot.Files {
		if _, read := next[name]; !read {
			next[name] = previous[name]
		}
	}
	return next, nil
}

// Apply makes the Replicated files equal to another agent's snapshot. It changes nothing if the snapshot is incomplete
// or damaged, except that it only skips a damaged Cache. Nothing else may write these files meanwhile.
func (s *Store) Apply(snapshot Snapshot) error {
	changes, err := snapshot.changesTo(s.Intact(Replicated))
	if err != nil {
		return err
	}
	for _, name := range changes {
		if err := s.Write(name, verbatim(snapshot.Contents[name])); err != nil {
			return WriteError(err)
		}
	}
	for _, name := range slices.Backward(inTableOrder(s.Manifest(Replicated))) {
		if snapshot.Files[name] != "" {
			continue
		}
		if err := s.Remove(name); err != nil {
			return WriteError(err)
		}
	}
	return nil
}

// changesTo validates the files that a copy lacks, and returns their names in the order of writing.
func (s Snapshot) changesTo(held Manifest) ([]string, error) {
	var names []string
	for _, name := range inTableOrder(s.Files) {
		row := RowOf(name)
		if !row.In(Replicated) {
			return nil, fmt.Errorf("it does not know the file %.100q: upgrade it", name)
		}
		if held[name] == s.Files[name] {
			continue
		}
		data, sent := s.Contents[name]
		if !sent {
			return nil, errors.New("its files have changed")
		}
		err := Check(name, data)
		if err == nil {
			names = append(names, name)
		} else if row.Class != Cache {
			return nil, err
		}
	}
	return names, nil
}

// WriteError describes a failed write, in the same words at each retry.
func WriteError(err error) error {
	return fmt.Errorf("it cannot write to its data directory: %w", atomicfile.Cause(err))
}
