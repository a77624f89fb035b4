package proxies

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
)

// recent is a folder with a file for each recent enrolment and registration. The files of all enrolments, tokens and registrations follow some seconds later: to
// write them for each workload would take the longer the more workloads there are.
type recent struct {
	dir string
	// emptying is held while the folder is emptied, and for reading while a file is written.
	emptying sync.RWMutex
	// writing orders the writes of a workload, by the hash of its name. Others run beside them, so that the file system can flush them together.
	writing [16]sync.Mutex
}

// registrationSuffix ends the name of a recent registration, which holds a workload, or null after its withdrawal. Older releases ignore and remove these files.
const registrationSuffix = ".registration"

func (r *recent) path(workload string) string { return filepath.Join(r.dir, workload+".json") }

// writeRecent writes a file of a workload, unless content reports that none is needed. content is called with s.mu held.
func (s *Site) writeRecent(workload, path string, content func() (any, bool)) error {
	s.recent.emptying.RLock()
	defer s.recent.emptying.RUnlock()
	writing := &s.recent.writing[int(crc32.ChecksumIEEE([]byte(workload))%uint32(len(s.recent.writing)))]
	writing.Lock()
	defer writing.Unlock()
	s.mu.Lock()
	value, needed := content()
	s.mu.Unlock()
	if !needed {
		return nil
	}
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s: %w", path, err)
	}
	return atomicfile.Write(path, data, 0o600)
}

// saveRecent returns when a workload's enrolment is on disk and committed, and with it the use of its token.
func (s *Site) saveRecent(workload string) error {
	err := s.writeRecent(workload, s.recent.path(workload), func() (any, bool) {
		// Somebody may have ended it in this moment.
		e, enrolled := s.enrolments[workload]
		return e, enrolled
	})
	if err != nil {
		return err
	}
	return s.cfg.Standby.Commit()
}

// saveRegistration returns when a workload's registration, or its withdrawal, is on disk for a restarted agent to publish. A full disk must not keep proxies
// out; persist retries and reports it.
func (s *Site) saveRegistration(workload string) {
	s.mu.Lock()
	e := s.entries[workload]
	saved := e != nil && e.version <= s.files.registrations.written.Load()
	s.mu.Unlock()
	if saved {
		// Proxies that return all at once say what the disk has already, and must not wait for it.
		return
	}
	_ = s.writeRecent(workload, filepath.Join(s.recent.dir, workload+registrationSuffix), func() (any, bool) {
		if e := s.entries[workload]; e != nil && !e.declared {
			return e.claimed(), true
		}
		return nil, true
	})
}

// saveAll returns when the files of all enrolments, tokens and registrations are as new as what is known, and empties the folder of recent ones.
func (s *Site) saveAll() error {
	s.recent.emptying.Lock()
	defer s.recent.emptying.Unlock()
	if err := errors.Join(s.saveRevoked(), s.saveTokens(), s.saveEnrolments(), s.saveRegistrations()); err != nil {
		return err
	}
	files, err := os.ReadDir(s.recent.dir)
	for _, f := range files {
		err = errors.Join(err, os.Remove(filepath.Join(s.recent.dir, f.Name())))
	}
	return err
}

// loadRecent adds what had not come into the files of all when the agent ended.
func (s *Site) loadRecent() error {
	if err := os.MkdirAll(s.recent.dir, 0o700); err != nil {
		return err
	}
	names, err := fs.Glob(os.DirFS(s.recent.dir), "*.json")
	if err != nil {
		return err
	}
	for _, name := range names {
		var e enrolment
		f := file{path: filepath.Join(s.recent.dir, name)}
		if err := f.read(&e); err != nil {
			return err
		}
		// The agent may have ended between writing the files of all and emptying the folder.
		if held, known := s.enrolments[e.Workload]; !known || !held.CertificateExpiry.After(e.CertificateExpiry) {
			s.enrolments[e.Workload] = e
			s.versions.enrolments++
		}
		if t := s.tokens[e.TokenID]; t != nil && e.PreviousKeyHash == nil {
			s.bind(t, Use{Workload: e.Workload, KeyHash: slices.Clone(e.KeyHash)})
		} else {
			s.rebind(s.enrolments[e.Workload])
		}
	}
	return nil
}

// withRecent applies the recent registrations to those from the file of all.
func (s *Site) withRecent(registered []model.Workload) []model.Workload {
	names, _ := fs.Glob(os.DirFS(s.recent.dir), "*"+registrationSuffix) // Only a malformed pattern fails.
	recent := map[string]*model.Workload{}
	for _, name := range names {
		var w *model.Workload
		f := file{path: filepath.Join(s.recent.dir, name)}
		if err := f.read(&w); err != nil {
			s.cfg.Logger.Error("a registration of before the restart is lost", "error", err)
			continue
		}
		recent[strings.TrimSuffix(name, registrationSuffix)] = w
		s.versions.registrations++
	}
	registered = slices.DeleteFunc(registered, func(w model.Workload) bool { _, newer := recent[w.ID]; return newer })
	for _, w := range recent {
		if w != nil {
			registered = append(registered, *w)
		}
	}
	return registered
}
