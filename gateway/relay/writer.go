package relay

import (
	"context"
	"errors"
	"time"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// saveDelay is the time for which changes are collected before they are written: writing does not compete with passing a change on to the Envoy, and
// under churn the whole file is not written for each change. It is longer when the last write took long.
const saveDelay = 500 * time.Millisecond

// write keeps the file up to date with the newest set of the queue, which holds at most one. The very first set is written at once.
func (r *Relay) write(ctx context.Context) error {
	delay := saveDelay
	for {
		var set resource.Set
		select {
		case set = <-r.unsaved:
		case <-ctx.Done():
			return nil
		}
		if r.Cached() {
			set = r.collect(ctx, set, delay)
		}
		began := r.cfg.Clock.Now()
		for ; !r.save(set) && ctx.Err() == nil; began = r.cfg.Clock.Now() {
			set = r.collect(ctx, set, saveRetry)
		}
		delay = atomicfile.Delay(saveDelay, r.cfg.Clock.Now().Sub(began))
	}
}

// saveRetry is the pause after a failed write.
const saveRetry = 5 * time.Second

// collect waits for further sets during the delay, and returns the newest one.
func (r *Relay) collect(ctx context.Context, set resource.Set, delay time.Duration) resource.Set {
	_ = clock.Sleep(ctx, r.cfg.Clock, delay)
	select {
	case set = <-r.unsaved:
	default:
	}
	return set
}

// flush writes the set that is still queued at the end of Run.
func (r *Relay) flush() {
	select {
	case set := <-r.unsaved:
		r.save(set)
	default:
	}
}

func (r *Relay) save(set resource.Set) (saved bool) {
	err := errors.Join(r.saveSeen(), save(r.path, set))
	r.cfg.Problems.ReportAs("disk", "a restart without the agent would serve an older configuration", err)
	return err == nil
}

// queue replaces the set that waits to be written. Only Run's following goroutine calls it.
func (r *Relay) queue(set resource.Set) {
	select {
	case <-r.unsaved:
	default:
	}
	r.unsaved <- set
}
