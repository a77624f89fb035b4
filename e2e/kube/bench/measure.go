package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/e2e/kube/plane"
)

// arrival is how one change came to the Envoy: written is what the API server took to have it, arrived what everybody behind it took from then
// on.
type arrival struct{ written, arrived time.Duration }

// arrivals makes one change after the other at from, half of them to no ready endpoint and half back, and waits until the Envoy has each.
func arrivals(ctx context.Context, from *cluster, l plane.Load, envoy *envoyLog, changes int) ([]arrival, error) {
	out := make([]arrival, 0, changes)
	for n := range changes {
		i, ready := n/2%plane.Measured, 0
		if n%2 == 1 {
			ready = l.Endpoints
		}
		began := time.Now()
		if err := from.Set(ctx, l, i, ready); err != nil {
			return nil, err
		}
		written := time.Now()
		at, err := envoy.awaitHealth(ctx, l.Key(i).Host(), from.gateway, ready > 0)
		if err != nil {
			return nil, fmt.Errorf("change %d: %w", n, err)
		}
		out = append(out, arrival{written.Sub(began), max(0, at.Sub(written))})
		// Quiet between changes, and not in step with anything.
		if err := pause(ctx, 50*time.Millisecond+time.Duration(n%10)*time.Millisecond); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// pause waits.
func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// quantile returns the q-th quantile of what is not empty.
func quantile(all []time.Duration, q float64) time.Duration {
	sorted := slices.Sorted(slices.Values(all))
	return sorted[min(len(sorted)-1, int(q*float64(len(sorted))))].Round(100 * time.Microsecond)
}

// arrived prints the arrivals, and returns how long 99 of 100 took at most.
func arrived(when string, all []arrival) time.Duration {
	took, written := make([]time.Duration, len(all)), make([]time.Duration, len(all))
	for i, a := range all {
		took[i], written[i] = a.arrived, a.written
	}
	fmt.Printf("  %-22s n=%d  min %s  p50 %s  p90 %s  p99 %s  max %s  (written before within p50 %s  p99 %s)\n", when, len(all),
		quantile(took, 0), quantile(took, 0.5), quantile(took, 0.9), quantile(took, 0.99), quantile(took, 1), quantile(written, 0.5), quantile(written, 0.99))
	return quantile(took, 0.99)
}
