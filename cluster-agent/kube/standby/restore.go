package standby

import (
	"context"
	"errors"
	"io/fs"
	"maps"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
)

// Restore fills the store from the Secrets, unless it is intact and newer: only the pod's container was restarted, and
// no other agent has held the Lease since.
func (s *Secrets) Restore(ctx context.Context, t Tenures) error {
	stored, err := s.load(ctx)
	if err != nil {
		return err
	}
	last, err := s.cfg.Store.Read(store.TenureFile)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	usable := string(last) == t.before && s.intact(stored)
	if stored != nil && !usable {
		// Without a tenure, the restore is repeated after a crash.
		if err := s.cfg.Store.Remove(store.TenureFile); err != nil {
			return err
		}
		if err := s.cfg.Store.Apply(store.Snapshot{Files: stored.Manifest(), Contents: stored}); err != nil {
			return err
		}
		s.cfg.Logger.Info("identity and cache come from Secrets", "secret", IdentitySecret)
	}
	return s.cfg.Store.WriteBytes(store.TenureFile, []byte(t.now))
}

// load returns the files in the Secrets, or nil if there is no IdentitySecret.
func (s *Secrets) load(ctx context.Context) (store.Contents, error) {
	if err := s.loadCache(ctx); err != nil {
		return nil, err
	}
	held, err := s.get(ctx, IdentitySecret)
	if err != nil || held == nil {
		return nil, err
	}
	s.identity.contents = held.Data
	stored, err := unpack(s.cache.packed)
	if err != nil {
		return nil, err
	}
	maps.Copy(stored, held.Data)
	// Other tools and later releases may have added keys.
	maps.DeleteFunc(stored, func(name string, _ []byte) bool { return !store.RowOf(name).In(store.Replicated) })
	return stored, nil
}

// intact reports whether the store can do without the Secrets. An agent that started without an essential file would
// remove it from them.
func (s *Secrets) intact(stored store.Contents) bool {
	for name := range stored {
		if store.RowOf(name).Essential() && !s.cfg.Store.Has(name) {
			return false
		}
	}
	return len(s.cfg.Store.Damage(store.Identity|store.Acknowledged)) == 0
}
