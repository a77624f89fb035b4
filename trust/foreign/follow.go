package foreign

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/internal/clock"
)

// The longest intervals between requests, after a success and after a failure. A bundle's refresh hint can shorten both.
const (
	longestRefresh = 5 * time.Minute
	longestRetry   = 10 * time.Second
)

// Store holds the bundles that Follow refreshes.
type Store interface {
	// Foreign returns the bundles by trust domain. ForeignChanged signals a change of their sources.
	Foreign() map[string]Held
	ForeignChanged() <-chan struct{}
	// TakeForeign records the result of a request.
	TakeForeign(from Source, b Bundle, err error)
}

// Follow polls all bundle endpoints until ctx ends. One that hangs delays no other.
func Follow(ctx context.Context, c clock.Clock, store Store) error {
	for ctx.Err() == nil {
		var polls sync.WaitGroup
		current, stop := context.WithCancel(ctx)
		for _, h := range store.Foreign() {
			if h.Source.Endpoint.URL != "" {
				polls.Go(func() { poll(current, c, store, h) })
			}
		}
		select {
		case <-ctx.Done():
		case <-store.ForeignChanged():
		}
		stop()
		polls.Wait()
	}
	return ctx.Err()
}

func poll(ctx context.Context, c clock.Clock, store Store, h Held) {
	for from := h.Source; h.Source == from; {
		b, err := h.fetch(ctx)
		if ctx.Err() != nil {
			return
		}
		store.TakeForeign(from, b, err)
		h = store.Foreign()[from.TrustDomain]
		pause := cmp.Or(h.Bundle.RefreshHint, longestRefresh)
		if h.Failure != "" {
			pause = min(pause, longestRetry)
		}
		if clock.Sleep(ctx, c, pause) != nil {
			return
		}
	}
}
