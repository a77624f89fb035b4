// Package oidc owns the keys of identity providers: fetched over HTTPS, held, and renewed when a token comes that none of them has signed.
//
// Which tokens count is decided by trust/jwt. A provider that cannot be reached changes nothing while its keys are held: the last good set stays. At
// most one request in ten seconds is sent for a set of keys, whatever tokens arrive.
//
// A Checker judges tokens itself. A Follower only keeps the keys up to date, for Envoys that judge.
package oidc

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/trust/jwt"
)

const (
	// FetchEvery is the least time between two requests for a set of keys, also after a failure.
	FetchEvery = 10 * time.Second
	// MaxAge is the age from which a set is fetched again even if it has every key that is needed: a key that its issuer has withdrawn must not be
	// accepted for ever.
	MaxAge = 15 * time.Minute
)

// Clock tells the time.
type Clock interface{ Now() time.Time }

// Config holds the dependencies of a Checker.
type Config struct {
	Clock  Clock
	Logger *slog.Logger
}

// Checker verifies tokens by the providers' keys. It is safe for concurrent use.
type Checker struct {
	cfg Config

	mu sync.Mutex
	// sets are the key sets by where they come from, for the present providers only.
	sets map[jwt.Source]*set
}

// set holds the keys from one source, and the state of fetching them; the Checker's lock guards it.
type set struct {
	keys jwt.Keys
	// fetched is the time at which the keys came, zero when they never did; tried is the time of the last request, failure the reason why it failed.
	fetched, tried time.Time
	failure        error
	// busy is not nil while a request is under way, and is closed when that ends.
	busy chan struct{}
}

// New returns a checker that holds no keys yet.
func New(cfg Config) *Checker {
	return &Checker{cfg: cfg, sets: map[jwt.Source]*set{}}
}

// Check returns the identity that a token names, once for each provider that accepts it. When none does, the error has the reason of each of the
// issuer's providers; it wraps jwt.ErrNoKeys when some provider's keys have never been fetched.
func (c *Checker) Check(ctx context.Context, text string, providers []policy.IdentityProvider) ([]jwt.Identity, error) {
	c.forget(providers)
	t, err := jwt.Read(text)
	if err != nil {
		return nil, err
	}
	issuers, err := t.Providers(providers)
	if err != nil {
		return nil, err
	}
	var out []jwt.Identity
	var why []error
	for _, p := range issuers {
		keys, err := c.keysOf(ctx, p, t)
		var id jwt.Identity
		if err == nil {
			id, err = t.Judge(p, keys, c.cfg.Clock.Now())
		}
		if err != nil {
			why = append(why, fmt.Errorf("identity provider %s does not accept the JWT: %w", p.Name, err))
			continue
		}
		out = append(out, id)
	}
	if len(out) > 0 {
		return out, nil
	}
	return nil, errors.Join(why...)
}

// forget drops the keys of providers that are gone.
func (c *Checker) forget(present []policy.IdentityProvider) {
	wanted := map[jwt.Source]bool{}
	for _, p := range present {
		wanted[sourceOf(p)] = true
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for from := range c.sets {
		if !wanted[from] {
			delete(c.sets, from)
		}
	}
}

func sourceOf(p policy.IdentityProvider) jwt.Source {
	return jwt.Source{URL: p.Spec.JWKSURL, Roots: p.Spec.JWKSRoots}
}

// keysOf returns the provider's keys. If none of them has signed the token, it first tries to fetch newer ones: not every issuer names its keys.
func (c *Checker) keysOf(ctx context.Context, p policy.IdentityProvider, t jwt.Token) (jwt.Keys, error) {
	if p.Spec.JWKS != "" {
		return jwt.ParseKeys([]byte(p.Spec.JWKS))
	}
	from := sourceOf(p)
	s, held := c.held(from)
	if busy := c.renew(ctx, from, t.SignedBy(held)); busy != nil {
		select {
		case <-busy:
		case <-ctx.Done():
			return jwt.Keys{}, ctx.Err()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.fetched.IsZero() {
		// The reason is only logged: the caller is not authenticated yet, and the reason may reveal the node's network.
		return jwt.Keys{}, jwt.ErrNoKeys
	}
	return s.keys, nil
}

// held returns the set of a source, and the keys that it has now.
func (c *Checker) held(from jwt.Source) (*set, jwt.Keys) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.setOf(from)
	return s, s.keys
}

// renew starts a fetch of the keys if one is due. It returns a channel to wait for when the keys that are held are not enough.
func (c *Checker) renew(ctx context.Context, from jwt.Source, enough bool) <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.setOf(from)
	if !enough || c.cfg.Clock.Now().Sub(s.fetched) >= MaxAge {
		c.ask(ctx, from, s)
	}
	if enough {
		return nil
	}
	return s.busy
}

// setOf returns the set of a source, a new one if need be. The lock is held.
func (c *Checker) setOf(from jwt.Source) *set {
	s := c.sets[from]
	if s == nil {
		s = &set{}
		c.sets[from] = s
	}
	return s
}

// ask starts a fetch of a source's keys, unless one is under way or the last one was less than FetchEvery ago. The lock is held.
func (c *Checker) ask(ctx context.Context, from jwt.Source, s *set) {
	now := c.cfg.Clock.Now()
	if s.busy != nil || now.Sub(s.tried) < FetchEvery {
		return
	}
	s.tried, s.busy = now, make(chan struct{})
	// Others may wait for the keys, too, so the fetch does not end with the request that started it.
	go c.load(context.WithoutCancel(ctx), from, s)
}

// load fetches a source's keys once. If that fails, the last good keys stay.
func (c *Checker) load(ctx context.Context, from jwt.Source, s *set) {
	keys, err := fetchKeys(ctx, from, nil)
	if err != nil {
		c.cfg.Logger.Warn("an identity provider's keys cannot be fetched", "url", from.URL, "error", err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if s.failure = err; err == nil {
		s.keys, s.fetched = keys, c.cfg.Clock.Now()
	}
	close(s.busy)
	s.busy = nil
}
