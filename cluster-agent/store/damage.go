package store

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// The faults of a damaged file.
const (
	missing    = "is missing"
	unreadable = "is unreadable"
	corrupt    = "is corrupt"
	changed    = "was changed by another program"
)

// maxNamed bounds the files in a description of damage. The journal can have thousands.
const maxNamed = 30

// Damage has the fault of each damaged file, by name.
type Damage map[string]string

// Err describes the damage. It returns nil if there is none.
func (d Damage) Err() error {
	if len(d) == 0 {
		return nil
	}
	var all []string
	for _, name := range slices.Sorted(maps.Keys(d)) {
		all = append(all, name+" "+d[name])
	}
	return errors.New(model.Few(all, maxNamed))
}

// Damage returns the files that are not as the agent left them. It reads only those whose metadata has changed; other
// damage is found when a snapshot reads the file. Damage ends when the file is restored or written again.
func (s *Store) Damage(classes Class) Damage {
	damage := s.faults(classes)
	maps.DeleteFunc(damage, func(name, _ string) bool { return RowOf(name).Parse == nil })
	return damage
}

// faults is Damage that includes the files that the agent does not own.
func (s *Store) faults(classes Class) Damage {
	s.mu.Lock()
	defer s.mu.Unlock()
	damage := Damage{}
	for name, f := range s.files {
		if !f.row.In(classes) || s.untouched(name) {
			continue
		}
		_, fault := s.verify(name)
		if fault != "" {
			damage[name] = fault
		}
	}
	return damage
}

// Require reads the named files, and returns an error unless all exist and are intact.
func (s *Store) Require(names ...string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	damage := Damage{}
	for _, name := range names {
		fault := missing
		if s.files[name] != nil {
			_, fault = s.verify(name)
		}
		if fault != "" {
			damage[name] = fault
		}
	}
	return damage.Err()
}

// untouched reports whether a file's metadata is that of its last verification; s.mu is held.
func (s *Store) untouched(name string) bool {
	before := s.files[name].verified
	now, err := s.Stat(name)
	if before == nil || err != nil {
		return false
	}
	return os.SameFile(before, now) && before.Size() == now.Size() && before.ModTime().Equal(now.ModTime())
}

// verify reads a file, and returns either its content or its fault; s.mu is held.
func (s *Store) verify(name string) (data []byte, fault string) {
	f := s.files[name]
	f.verified = nil
	info, err := s.Stat(name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, missing
	}
	if err != nil || !info.Mode().IsRegular() {
		return nil, unreadable
	}
	data, err = s.Read(name)
	if err != nil {
		return nil, unreadable
	}
	sum := checksum(data)
	switch {
	case sum == f.sum, f.row.Parse == nil:
	case f.row.Parse(data) != nil:
		return nil, corrupt
	case f.sum != "":
		return nil, changed
	}
	f.sum = sum
	f.verified = info
	return data, ""
}

func checksum(data []byte) string { return fmt.Sprintf("%x", sha256.Sum256(data)) }
