package oidc

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fetch"
	"github.com/hanse-mesh/hanse/trust/jwt"
)

// RefreshEvery is the time between two requests of a Follower for a set of keys. After a failure, or when a token was rejected, it is FetchEvery.
const RefreshEvery = time.Minute

// ErrStarting is the error of FollowerConfig.Mesh before the services are known. It says nothing about the issuer, so it is not reported.
var ErrStarting = errors.New("the agent is starting")

// Follower keeps sets of keys up to date for Envoys, which cannot fetch them when a token arrives.
type Follower = fetch.Poller[jwt.Source]

// FollowerConfig holds the dependencies of a Follower.
type FollowerConfig struct {
	Clock  clock.Clock
	Logger *slog.Logger
	// Sources returns where the sets are, and Changed is sent to when that has changed.
	Sources func() []jwt.Source
	Changed <-chan struct{}
	// Doubted is sent to when a token was rejected, as it may be signed with a new key (OpenID Connect Core 10.1.1). It may be nil.
	Doubted <-chan struct{}
	// Mesh connects to a service of the mesh.
	Mesh fetch.Dial
	// Take gets the result of each request.
	Take func(from jwt.Source, keys jwt.Keys, err error)
}

// NewFollower returns a Follower that does nothing until it runs.
func NewFollower(cfg FollowerConfig) Follower {
	return Follower{Clock: cfg.Clock, Sources: cfg.Sources, Changed: cfg.Changed, Stale: cfg.Doubted, MinInterval: FetchEvery, Fetch: cfg.refresh}
}

func (cfg FollowerConfig) refresh(ctx context.Context, from jwt.Source) time.Duration {
	keys, err := fetchKeys(ctx, from, cfg.Mesh)
	if ctx.Err() == nil && !errors.Is(err, ErrStarting) {
		cfg.Take(from, keys, err)
	}
	if err != nil {
		cfg.Logger.Debug("a JWT provider's keys cannot be fetched", "error", err) // Take reports it as a problem.
		return FetchEvery
	}
	return RefreshEvery
}
