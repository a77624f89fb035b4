//go:build e2e

package standby

import (
	"context"
	"flag"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

var (
	faultCount = flag.Int("faults", 100, "number of faults in TestRandomFaults")
	seed       = flag.Uint64("seed", 1, "seed of TestRandomFaults")
)

// faults each begin one, and return the function that ends it.
var faults = []struct {
	name  string
	begin func(active, standby *agent) func()
}{
	{"kill the active agent", func(a, _ *agent) func() { return killed(a) }},
	{"kill the standby", func(_, b *agent) func() { return killed(b) }},
	{"kill both", func(a, b *agent) func() { return killed(a, b) }},
	{"freeze the active agent", func(a, _ *agent) func() { return frozen(a) }},
	{"freeze the standby", func(_, b *agent) func() { return frozen(b) }},
	{"isolate the active agent", func(a, b *agent) func() { return cut(a.uplink, a.inbound, b.inbound) }},
	{"isolate the standby", func(_, b *agent) func() { return cut(b.uplink, b.inbound) }},
	{"separate the agents", func(a, b *agent) func() { return cut(a.inbound, b.inbound) }},
	{"cut everything", func(a, b *agent) func() { return cut(a.uplink, b.uplink, a.inbound, b.inbound) }},
	{"kill the active agent without nodes", func(a, b *agent) func() { return both(cut(a.uplink, b.uplink), killed(a)) }},
	{"kill the node and the standby", func(_, b *agent) func() {
		b.Processes.Kill(b.node.Name)
		return both(func() { must(b.t, b.StartNode(b.node, "")) }, killed(b))
	}},
}

func killed(agents ...*agent) func() {
	for _, a := range agents {
		a.kill()
	}
	return func() {
		for _, a := range agents {
			a.start()
		}
	}
}

func frozen(a *agent) func() {
	a.Processes.Freeze(a.name)
	return func() { a.Processes.Thaw(a.name) }
}

func both(first, second func()) func() { return func() { first(); second() } }

// Clients enroll, race for tokens and revoke at both agents, during faults that end before, at and after a takeover.
func TestRandomFaults(t *testing.T) {
	w, random := newWorld(t), rand.New(rand.NewPCG(*seed, 0))
	active, standby := w.raise()
	var all []*machine
	var takeovers, revoked int
	w.withoutFailures(func() {
		for i := range *faultCount {
			fault, lasts, before := faults[random.IntN(len(faults))], time.Duration(random.IntN(9000))*time.Millisecond, active
			t.Logf("%d: %s for %v", i+1, fault.name, lasts)
			stop := w.churn(all)
			suite.Sleep(t.Context(), time.Duration(200+random.IntN(500))*time.Millisecond)
			end := fault.begin(active, standby)
			suite.Sleep(t.Context(), lasts)
			end()
			if active, standby = w.settled(); active != before {
				takeovers++
			}
			fresh := stop()
			active, standby = w.settled()
			active.verify(fresh...)
			all = append(all, fresh...)
		}
	})
	active.kill()
	standby.serves()
	standby.verify(all...)
	for _, m := range all {
		if m.revoked {
			revoked++
		}
	}
	if t.Logf("%d takeovers, %d enrollments, %d revocations", takeovers, len(all), revoked); revoked == 0 {
		t.Error("the clients have achieved too little")
	}
}

// churn works at both agents until its result is called, which returns the machines whose enrollment was acknowledged.
func (w *world) churn(earlier []*machine) func() []*machine {
	ctx, cancel := context.WithCancel(w.t.Context())
	var running sync.WaitGroup
	var enrolled [2][]*machine
	for i, a := range w.agents {
		running.Go(func() {
			for ; ctx.Err() == nil; suite.Sleep(ctx, 300*time.Millisecond) {
				m := a.race(ctx)
				if m == nil {
					continue
				}
				if enrolled[i] = append(enrolled[i], m); len(enrolled[i])%3 == 1 {
					_ = a.revoke(ctx, m) // It records the result.
				}
			}
		})
		running.Go(func() {
			for ; ctx.Err() == nil; suite.Sleep(ctx, 300*time.Millisecond) {
				a.keepsOut(ctx, earlier)
			}
		})
	}
	return func() []*machine {
		cancel()
		running.Wait()
		return append(enrolled[0], enrolled[1]...)
	}
}

// race creates a token, shows it to both agents for different machines, and returns the one that has won, if any.
func (a *agent) race(ctx context.Context) *machine {
	t, err := a.mint(ctx)
	if err != nil {
		return nil
	}
	var winner atomic.Pointer[machine]
	var racing sync.WaitGroup
	for _, at := range a.agents {
		racing.Go(func() {
			if m := newMachine(t); at.enroll(ctx, m) == nil && winner.Swap(m) != nil {
				a.t.Errorf("token %s has enrolled two machines", t.ID)
			}
		})
	}
	racing.Wait()
	return winner.Load()
}

// keepsOut tries to renew the machine that was revoked last.
func (a *agent) keepsOut(ctx context.Context, earlier []*machine) {
	for _, m := range slices.Backward(earlier) {
		if m.revoked {
			if a.renew(ctx, m) == nil {
				a.t.Errorf("%s has renewed the revoked %s", a.name, m.name)
			}
			return
		}
	}
}
