package foreign

import (
	"cmp"
	"context"
	"slices"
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
		before := h.Bundle
		h = store.Foreign()[from.TrustDomain]
		if clock.Sleep(ctx, c, h.pause(before)) != nil {
			return
		}
	}
}

// pause returns the time until the next request. A withdrawal closes connections, also those of members, so an endpoint must not cause one every second.
func (h Held) pause(before Bundle) time.Duration {
	hint := cmp.Or(h.Bundle.RefreshHint, longestRefresh)
	switch {
	case h.Failure != "":
		return min(hint, longestRetry)
	case len(before.Roots) > 0 && !slices.ContainsFunc(before.Roots, h.Bundle.hasRoot):
		return longestRefresh
	}
	return hint
}
