package registry

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

// The shortest time between two writes of changes that nobody waits for, and the pause after a failed write.
const (
	saveEvery = 200 * time.Millisecond
	saveRetry = 5 * time.Second
)

// versions count the changes of each file's content; they are guarded by Site.mu.
type versions struct{ tokens, enrolments, unenrolled, revoked, registrations, declared, lost uint64 }

type files struct{ tokens, enrolments, unenrolled, revoked, registrations, declared, lost *file }

func newFiles(in *store.Store) files {
	return files{
		tokens:        &file{store: in, name: store.TokensFile},
		enrolments:    &file{store: in, name: store.EnrolmentsFile},
		unenrolled:    &file{store: in, name: store.UnenrolledFile},
		revoked:       &file{store: in, name: store.RevokedFile},
		registrations: &file{store: in, name: store.RegistrationsFile},
		declared:      &file{store: in, name: store.DeclaredFile},
		lost:          &file{store: in, name: store.LostFile},
	}
}

// file is a JSON file that is replaced whole. Those who wait for a write that is under way share the next one.
type file struct {
	store   *store.Store
	name    string
	mu      sync.Mutex
	written atomic.Uint64
}

// save returns when a content of at least version need is on disk; take gives the newest.
func (f *file) save(need uint64, take func() (uint64, any)) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.written.Load() >= need {
		return nil
	}
	version, content := take()
	if err := f.store.Write(f.name, func(w io.Writer) error { return encode(w, content) }); err != nil {
		return err
	}
	f.written.Store(version)
	return nil
}

// encode writes a value as JSON, and a list element by element: that of 10,000 workloads would take a buffer of tens of megabytes.
func encode(w io.Writer, content any) error {
	list := reflect.ValueOf(content)
	if list.Kind() != reflect.Slice || list.Len() == 0 {
		return json.NewEncoder(w).Encode(content)
	}
	// A bufio.Writer keeps its first error for Flush.
	out := bufio.NewWriterSize(w, 64<<10)
	elements, separator := json.NewEncoder(out), byte('[')
	for i := range list.Len() {
		_ = out.WriteByte(separator)
		if err := elements.Encode(list.Index(i).Addr().Interface()); err != nil {
			return err
		}
		separator = ','
	}
	_ = out.WriteByte(']')
	return out.Flush()
}

// read decodes the file. It leaves into alone when there is no file yet.
func (f *file) read(into any) error {
	err := f.store.ReadJSON(f.name, into)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case errors.Is(err, store.ErrCorrupt):
		return fmt.Errorf("%w: restore it from a backup, or move it away and enroll again", err)
	}
	return err
}

// save returns when a file holds what is so now, or what is newer. version counts the changes of its content, which is taken with s.mu held.
func (s *Site) save(f *file, version *uint64, content func() any) error {
	s.mu.Lock()
	need := *version
	s.mu.Unlock()
	return f.save(need, func() (uint64, any) {
		s.mu.Lock()
		defer s.mu.Unlock()
		return *version, content()
	})
}

func (s *Site) saveTokens() error {
	return s.save(s.files.tokens, &s.versions.tokens, func() any {
		all := make([]storedToken, 0, len(s.tokens))
		for _, t := range s.tokens {
			all = append(all, *t)
		}
		return all
	})
}

func (s *Site) saveEnrolments() error {
	return s.save(s.files.enrolments, &s.versions.enrolments, func() any { return slices.Collect(maps.Values(s.enrolments)) })
}

// storedRevocations is the content of store.RevokedFile.
type storedRevocations struct {
	model.Revocations
	Unlisted []unlistedWorkload `json:"unlisted,omitempty"`
}

func (s *Site) saveRevoked() error {
	return s.save(s.files.revoked, &s.versions.revoked, func() any {
		return storedRevocations{Revocations: s.revoked, Unlisted: s.unlisted}
	})
}

func (s *Site) saveRegistrations() error {
	return s.save(s.files.registrations, &s.versions.registrations, func() any {
		all := make([]storedEntry, 0, len(s.entries))
		for _, id := range slices.Sorted(maps.Keys(s.entries)) {
			if e := s.entries[id]; !e.declared {
				all = append(all, e.stored())
			}
		}
		return all
	})
}

func (s *Site) saveDeclared() error {
	return s.save(s.files.declared, &s.versions.declared, func() any { return s.workloads(byOperator) })
}

func (s *Site) saveLost() error {
	return s.save(s.files.lost, &s.versions.lost, func() any { return slices.Collect(maps.Values(s.lost)) })
}

func (s *Site) load() error {
	var tokens []storedToken
	if err := s.files.tokens.read(&tokens); err != nil {
		return err
	}
	for _, t := range tokens {
		s.tokens[t.ID] = &t
	}
	var enrolments []enrolment
	if err := s.files.enrolments.read(&enrolments); err != nil {
		return err
	}
	for _, e := range enrolments {
		if len(e.Certificates) == 0 {
			e.UnlistedUntil = e.CertificateExpiry
		}
		s.enrolments[e.Workload] = e
	}
	if err := errors.Join(s.loadRecent(), s.loadUnenrolled()); err != nil {
		return err
	}
	s.bindEnrolled()
	var lost []lostWorkload
	if err := s.files.lost.read(&lost); err != nil {
		s.cfg.Logger.Error("which workloads were lost before the restart is not known any more", "error", err)
		lost = nil
		s.rewrite(&s.versions.lost)
	}
	for _, l := range lost {
		s.lost[l.Workload.ID] = l
	}
	if err := s.loadWorkloads(); err != nil {
		return err
	}
	// The agent may have stopped between writing the revocations and the other files.
	var stored storedRevocations
	if err := s.files.revoked.read(&stored); err != nil {
		return err
	}
	s.revoked = stored.Revocations
	s.unlisted = stored.Unlisted
	return s.enforce(s.revoked, false)
}

// rewrite schedules a write of a file that could not be loaded, so that it does not stay damaged.
func (s *Site) rewrite(version *uint64) {
	*version++
	run.Signal(s.unsaved)
}

// rewriteDamaged schedules a write of each damaged file. It runs when the agent stops, whose memory may be the only
// intact copy. Until then the damage stays visible, so that operators learn of its cause.
func (s *Site) rewriteDamaged() {
	damage := s.cfg.Store.Damage(store.Replicated)
	s.mu.Lock()
	defer s.mu.Unlock()
	for f, version := range map[*file]*uint64{
		s.files.tokens:        &s.versions.tokens,
		s.files.enrolments:    &s.versions.enrolments,
		s.files.unenrolled:    &s.versions.unenrolled,
		s.files.revoked:       &s.versions.revoked,
		s.files.registrations: &s.versions.registrations,
		s.files.declared:      &s.versions.declared,
		s.files.lost:          &s.versions.lost,
	} {
		if damage[f.name] != "" {
			s.rewrite(version)
		}
	}
}

func (s *Site) loadWorkloads() error {
	var registered, declared []storedEntry
	if err := s.files.registrations.read(&registered); err != nil {
		// Attached proxies will say it all again; not to start would be worse.
		s.cfg.Logger.Error("registrations of before the restart are lost", "error", err)
		registered = nil
		s.rewrite(&s.versions.registrations)
	}
	// Nobody says these again.
	if err := s.files.declared.read(&declared); err != nil {
		return err
	}
	for _, list := range []struct {
		workloads []storedEntry
		declared  bool
	}{{s.withRecent(registered), false}, {declared, true}} {
		for _, w := range list.workloads {
			if err := checkStored(w.Workload); err != nil {
				s.cfg.Logger.Warn("a registration of before the restart is left out", "workload", w.ID, "error", err)
				continue
			}
			// One that its proxy has taken over stands in both files if the agent ended between the two.
			if _, taken := s.entries[w.ID]; !taken {
				s.entries[w.ID] = &entry{
					workload: w.Workload, access: w.Access, declared: list.declared, absence: absence{loaded: true},
				}
			}
		}
	}
	return nil
}

// checkStored applies the rules for registrations from outside to one from the disk: another build may have written it.
func checkStored(w model.Workload) error {
	if err := model.ValidateLabel("workload", w.ID); err != nil {
		return err
	}
	if err := model.ValidateServiceAccount("service account", w.ServiceAccount); err != nil {
		return err
	}
	_, err := codec.WorkloadFromRegistration(codec.RegistrationToProto(w))
	return err
}

// persist writes what changed, the less often the longer that takes, and once more when ctx ends.
func (s *Site) persist(ctx context.Context) error {
	defer s.Flush()
	defer s.rewriteDamaged()
	for {
		select {
		case <-s.unsaved:
		case <-ctx.Done():
			return nil
		}
		began := s.cfg.Clock.Now()
		err := s.flush()
		pause := atomicfile.Delay(saveEvery, s.cfg.Clock.Now().Sub(began))
		if err != nil {
			pause = saveRetry
			run.Signal(s.unsaved)
		}
		if clock.Sleep(ctx, s.cfg.Clock, pause) != nil {
			return nil
		}
	}
}

// flush reports what it cannot write; its error only says that another attempt is due.
func (s *Site) flush() error {
	err := errors.Join(s.saveUnenrolled(), s.saveAll(), s.saveDeclared(), s.saveLost())
	like := model.SiteProblem{
		Code:    model.ProblemDiskFailing,
		Subject: model.ClusterSubject(s.cfg.Cluster),
		Text:    "the agent's state is not on disk",
	}
	s.cfg.Problems.Registry().Source("workloads/disk", like).Report(err)
	return err
}
