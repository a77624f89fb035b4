package main

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/hanse-mesh/hanse/e2e/incident"
)

// app is the application of a workload.
type app struct {
	incident.Workload
	side    *side
	address string
	// slots serves its waiters in order of arrival.
	slots *semaphore.Weighted
	// admitted counts the requests in slots and in the queue.
	admitted atomic.Int64
}

func newApp(s *side, w incident.Workload, address string) *app {
	w.Zone = cmp.Or(w.Zone, clientZone)
	return &app{Workload: w, side: s, address: address, slots: semaphore.NewWeighted(int64(w.Slots))}
}

// fault returns the present behaviour.
func (a *app) fault() incident.Fault {
	zero := a.side.zero.Load()
	if zero == nil {
		return incident.Fault{}
	}
	return a.FaultAt(time.Since(*zero), a.side.Lasts)
}

// work processes a request, and returns its HTTP status. One that is not in the schedule succeeds at once.
func (a *app) work(ctx context.Context, id string) int {
	i, err := strconv.Atoi(id)
	if err != nil || i < 0 || i >= len(a.side.requests) {
		return http.StatusOK
	}
	r := a.side.requests[i]
	if r.client.Kind == incident.Monitor {
		return http.StatusOK
	}
	fault := a.fault()
	if r.draw() < fault.Errors {
		return cmp.Or(fault.Status, http.StatusInternalServerError)
	}
	if fault.Hangs {
		time.Sleep(a.side.untilRepair())
		if ctx.Err() != nil {
			return http.StatusServiceUnavailable
		}
	}
	if a.Slots > 0 && r.client.Kind == incident.Ordinary {
		defer a.admitted.Add(-1)
		if a.admitted.Add(1) > int64(a.Slots+a.Queue) {
			return http.StatusServiceUnavailable
		}
		// It fails only if its context ends.
		_ = a.slots.Acquire(context.WithoutCancel(ctx), 1)
		defer a.slots.Release(1)
	}
	time.Sleep(cmp.Or(r.client.Takes, a.fault().Latency, a.Latency))
	return http.StatusOK
}
