// Package rotation owns when a cluster's CA takes the steps of ca.Keyring: on an operator's order, on schedule, and as the federation and an upstream CA respond.
//
// Each step is stored before it takes effect, so an agent can be killed at any time.
package rotation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/registry"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/backoff"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/svid"
	"github.com/hanse-mesh/hanse/trust/upstream"
)

const (
	// interval is the time between two looks at the clock and at other clusters' progress.
	interval = 2 * time.Second
	// foreignLead is the time that foreign trust domains get to fetch a root without a cross-certificate: three refresh intervals, as SPIFFE recommends.
	foreignLead = 3 * svid.RefreshHint
)

// Site is the cluster whose CA is rotated.
type Site interface {
	CAView() site.CAView
	// OwnBundle returns the bundle that is in force at the site.
	OwnBundle() (model.SignedBundle, bool)
	Issued(keyID []byte) registry.Issued
	Stranded(by time.Time) []string
	// Followed asks the federation which clusters' Envoys have the state of an index.
	Followed(ctx context.Context, index uint64) ([]model.ClusterFollows, error)
	// Store returns when the CA's file is durable.
	Store(ctx context.Context, text []byte) error
	// Use puts the keys and their bundle into force. It is called at every step, also if nothing has changed.
	Use(ca.Keyring, model.SignedBundle) error
}

// Config holds the settings and dependencies of a Rotator.
type Config struct {
	Member model.Membership
	Site   Site
	Signer *ca.WorkloadSigner
	// Upstream is nil unless the agent has its keys certified by itself.
	Upstream upstream.Signer
	// Every is the age at which a key is replaced; 0 means never.
	Every time.Duration
	// TTL is the lifetime of workload certificates.
	TTL    time.Duration
	Clock  clock.Clock
	Logger *slog.Logger
}

// Rotator drives a cluster's CA. It is safe for concurrent use.
type Rotator struct {
	cfg  Config
	wake chan struct{}
	// told is a copy of progress, so that readers do not wait for a write to disk.
	told atomic.Pointer[progress]

	mu sync.Mutex
	progress
	// spread is the distribution of the next root, once the federation holds it.
	spread spread

	// checked caches the result of Outdated, which every request of a proxy needs.
	checked atomic.Pointer[check]

	// retry and pauses space the requests to the upstream CA; they belong to Poll.
	retry  time.Time
	pauses backoff.Backoff
	// due is whether the last request to the upstream CA was for a certificate.
	due bool
}

// progress holds the reasons why the CA does not move on.
type progress struct {
	waiting                string
	failed, upstreamFailed error
}

type spread struct {
	index uint64
	since time.Time
	// missing names the clusters that lack the root; empty once all have it.
	missing string
}

// New returns a Rotator that has taken no step.
func New(cfg Config) *Rotator {
	r := &Rotator{cfg: cfg, wake: make(chan struct{}, 1), pauses: backoff.Backoff{Min: interval, Max: 5 * time.Minute}}
	r.told.Store(&progress{})
	return r
}

// Wake signals that the federation's state has changed.
func (r *Rotator) Wake() { run.Signal(r.wake) }

// Run takes the steps that are due until ctx ends. Poll runs apart, so that an upstream CA that hangs cannot delay the replacement of a compromised key.
func (r *Rotator) Run(ctx context.Context) error {
	repeat := func(work func(context.Context), early <-chan struct{}) func(context.Context) error {
		return func(ctx context.Context) error {
			for ctx.Err() == nil {
				work(ctx)
				select {
				case <-ctx.Done():
				case <-early:
				case <-r.cfg.Clock.After(interval):
				}
			}
			return ctx.Err()
		}
	}
	// Problems reports the errors, ranked with the CA's other problems.
	return run.Group(ctx, repeat(func(ctx context.Context) { _ = r.Step(ctx) }, r.wake), repeat(r.Poll, nil))
}

// Step takes the step that is due, if any. It fails only if the keys cannot be put into force: when a step fails, the present ones keep working.
func (r *Rotator) Step(ctx context.Context) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	view := r.cfg.Site.CAView()
	r.cfg.Signer.MembersOnly.Store(view.Index > 0 && !view.Foreign)
	keys, err := r.advance(r.cfg.Signer.Keyring(), view)
	if err == nil {
		err = r.store(ctx, keys)
	}
	unused := r.use(view)
	r.failed = errors.Join(err, unused)
	r.told.Store(new(r.progress))
	return unused
}

func (r *Rotator) advance(keys ca.Keyring, view site.CAView) (_ ca.Keyring, err error) {
	now, shown := r.cfg.Clock.Now(), content(view.Bundle)
	r.waiting = ""
	if keys, err = r.withRenewedRoot(keys).Age(now); err != nil {
		return keys, err
	}
	// A bundle of format 1 or 2 has no JWT keys. It stays unchanged until the nodes can follow it.
	if _, held := r.cfg.Site.OwnBundle(); view.Committed || !held {
		if keys.JWT, _, err = keys.JWT.Step(now); err != nil {
			return keys, err
		}
	}
	if keys.NextStep != model.CAPublishing {
		r.spread = spread{}
	} else if r.spread.index == 0 && slices.ContainsFunc(shown.Roots, keys.Next.Has) {
		r.spread = spread{index: view.Index, since: now, missing: "all clusters"}
	}
	if keys.NextStep == "" {
		return r.beginIfDue(keys, view)
	}
	issued := r.cfg.Site.Issued(nil)
	if r.waiting = r.obstacle(keys, view, issued); r.waiting != "" {
		return keys, nil
	}
	// Certificates that were issued with a longer --svid-ttl may outlast today's.
	return keys.Activate(now, clock.Later(now.Add(r.cfg.TTL), issued.LastExpiry))
}

// withRenewedRoot adopts the renewed certificate that formats 1 and 2 keep in the bundle alone.
func (r *Rotator) withRenewedRoot(keys ca.Keyring) ca.Keyring {
	own, _ := r.cfg.Site.OwnBundle()
	for _, root := range content(own).Roots {
		if keys.Active.Has(root) && bytes.Equal(keys.Active.Root, keys.Active.First) {
			keys.Active.Root = root
		}
	}
	return keys
}

// obstacle returns what the next key waits for; empty if it may sign.
func (r *Rotator) obstacle(keys ca.Keyring, view site.CAView, issued registry.Issued) string {
	switch certified := keys.Next.Upstream != nil; {
	case keys.NextStep == model.CARequested:
		return "the upstream CA's certificate"
	case keys.NextStep == model.CAUnconfirmed && view.Confirmed == bundle.Fingerprint(keys.Next.Root):
		return ""
	case keys.NextStep == model.CAUnconfirmed:
		return "an admin to confirm the new fingerprint"
	case r.spread.index == 0:
		return "the federation to accept the new bundle"
	// A cross-certificate is no help to a cluster that holds a CRL: its Envoys reject every CA without one.
	case (certified || issued.Revocations) && r.spread.missing != "":
		return "the new root to reach " + r.spread.missing
	case certified && view.Foreign && r.cfg.Clock.Now().Sub(r.spread.since) < foreignLead:
		return "foreign trust domains to fetch the new root, until " + stamp(r.spread.since.Add(foreignLead))
	}
	return ""
}

// beginIfDue starts the scheduled rotation, or the adoption of an upstream CA.
func (r *Rotator) beginIfDue(keys ca.Keyring, view site.CAView) (ca.Keyring, error) {
	now, at := r.cfg.Clock.Now(), r.scheduled(keys, view)
	adopts := r.cfg.Upstream != nil && keys.Active.Upstream == nil && view.Index > 0
	if !adopts && (at.IsZero() || now.Before(at)) {
		return keys, nil
	}
	if r.waiting = r.prerequisite(view); r.waiting != "" {
		return keys, nil
	}
	next, err := keys.Begin(r.firstStep(), now)
	if err != nil {
		// The keys must go on aging, which makes room.
		r.waiting, next = err.Error(), keys
	}
	return next, nil
}

func (r *Rotator) firstStep() model.CAStep {
	if r.cfg.Upstream != nil {
		return model.CARequested
	}
	return model.CAPublishing
}

// scheduled returns the time of the next automatic rotation; zero if there is none. A key that an operator has had certified is replaced the same way.
func (r *Rotator) scheduled(keys ca.Keyring, view site.CAView) time.Time {
	if r.cfg.Every == 0 || !view.Committed || keys.Active.Upstream != nil && r.cfg.Upstream == nil {
		return time.Time{}
	}
	return keys.Active.Since.Add(r.cfg.Every).UTC()
}

// prerequisite returns what must happen before a rotation can begin; empty if nothing.
func (r *Rotator) prerequisite(view site.CAView) string {
	switch {
	case !view.Committed:
		return "the agent to reach a node of an upgraded federation: see 'hanse upgrade status'"
	case r.outdatedBy(view.Bundle) != nil:
		return "the agent to get the CA's current keys: see 'hanse check'"
	}
	return ""
}

func (r *Rotator) store(ctx context.Context, keys ca.Keyring) error {
	if reflect.DeepEqual(keys, r.cfg.Signer.Keyring()) {
		return nil
	}
	text, err := keys.Text()
	if err == nil {
		err = r.cfg.Site.Store(ctx, text)
	}
	if err != nil {
		return fmt.Errorf("store the CA's keys: %w", err)
	}
	r.cfg.Signer.Set(keys)
	r.waiting = ""
	r.told.Store(new(r.progress))
	// The next step may be due at once.
	r.Wake()
	status := keys.Status()
	r.cfg.Logger.Info("the keys of the cluster's CA have changed: make a new backup of the agent",
		"step", status.Step, "fingerprint", status.Fingerprint, "next", status.Next)
	return nil
}

// use puts the stored keys into force, with a new bundle unless the newest known one has their content.
func (r *Rotator) use(view site.CAView) error {
	keys := r.cfg.Signer.Keyring()
	newest, held := r.cfg.Site.OwnBundle()
	if held && r.outdatedBy(view.Bundle) != nil {
		// A bundle of these keys would withdraw the root that the site's workloads use.
		return r.cfg.Site.Use(keys, newest)
	}
	if own := content(newest); content(view.Bundle).Sequence >= own.Sequence || !slices.ContainsFunc(own.Roots, keys.Active.Has) {
		newest = view.Bundle
	}
	is, wanted := content(newest), keys.Bundle()
	if wanted.TrustDomain, wanted.Sequence = is.TrustDomain, is.Sequence; reflect.DeepEqual(is, wanted) {
		return r.cfg.Site.Use(keys, newest)
	}
	next, err := keys.Sign(r.cfg.Member.TrustDomain, is.Sequence+1)
	if err != nil {
		return err
	}
	return r.cfg.Site.Use(keys, next)
}

// content returns that of a bundle; it is empty if there is none.
func content(s model.SignedBundle) model.Bundle {
	b, _ := bundle.Parse(s)
	return b
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
