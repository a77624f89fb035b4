package standby

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"time"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// IdentitySecret has one key for each file of the class store.Identity.
const IdentitySecret = "hanse-agent-identity"

// recheckInterval bounds the time for which a deleted IdentitySecret is missing.
const recheckInterval = 15 * time.Second

// identityCopy is the last known content of IdentitySecret, and the time at which that is read again.
type identityCopy struct {
	contents store.Contents
	recheck  time.Time
}

// StoreIdentity returns when IdentitySecret is up to date, however long that takes. say gets each failure. Unlike
// Commit it works before Run, for a key that must be stored before its first use.
func (s *Secrets) StoreIdentity(ctx context.Context, say func(string)) error {
	return reconcile.Until(ctx, s.cfg.Problems.Part("keys"), func(ctx context.Context) error {
		s.writing.Lock()
		defer s.writing.Unlock()
		err := s.writeIdentity(ctx)
		if err != nil {
			say("the agent's keys cannot be saved: " + WithRemedy(err))
		}
		return err
	}, reconcile.Options{MaxRetry: MirrorInterval})
}

func (s *Secrets) writeIdentity(ctx context.Context) error {
	next, err := s.cfg.Store.Copy(store.Identity, s.identity.contents)
	if err != nil || len(next) == 0 {
		return err
	}
	if sameContents(next, s.identity.contents) && s.clock.Now().Before(s.identity.recheck) {
		return nil
	}
	held, err := s.get(ctx, IdentitySecret)
	if err != nil {
		return err
	}
	var stored store.Contents
	if held != nil {
		stored = held.Data
	}
	if err := sameAgent(stored, next); err != nil {
		return err
	}
	// A write that has failed may be in the Secret all the same, but has not been confirmed.
	if !sameContents(next, stored) || !sameContents(next, s.identity.contents) {
		if err := s.write(ctx, secretWrite{name: IdentitySecret, held: held, data: next}); err != nil {
			return err
		}
	}
	s.identity = identityCopy{contents: next, recheck: s.clock.Now().Add(recheckInterval)}
	return nil
}

func sameContents(a, b store.Contents) bool { return maps.EqualFunc(a, b, bytes.Equal) }

// sameAgent returns an error if a write would destroy another agent's keys. The agent's key changes only to the one
// that was stored as the next, and the CA only by a rotation.
func sameAgent(stored, next store.Contents) error {
	differs := func(name string) bool { return stored[name] != nil && !bytes.Equal(stored[name], next[name]) }
	announced := stored[store.NextKeyFile] != nil && bytes.Equal(stored[store.NextKeyFile], next[store.AgentKeyFile])
	var name string
	switch {
	case differs(store.AgentKeyFile) && !announced:
		name = store.AgentKeyFile
	case differs(store.CAFile) && !ca.Continues(stored[store.CAFile], next[store.CAFile]):
		name = store.CAFile
	default:
		return nil
	}
	return fmt.Errorf("write secret %s: it holds a different %s from this pod's data directory: restart the pod to "+
		"use the Secret's copy, or delete the Secret to use the pod's", IdentitySecret, name)
}
