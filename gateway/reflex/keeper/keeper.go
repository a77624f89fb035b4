// Package keeper owns the loop between an Envoy and its gates: it reads Envoy's reports from a named pipe, and sets
// Envoy's runtime.
//
// A file's access log costs Envoy a fraction of one over gRPC. A pipe needs no disk, and Envoy drops what it writes
// while the proxy is gone.
package keeper

import (
	"context"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/gateway/reflex"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

const (
	// stepPause is the least time between two steps, which bounds their cost at high rates.
	stepPause = 10 * time.Millisecond
	// adminTimeout is the time that Envoy has for a change of its runtime.
	adminTimeout = 5 * time.Second
	// forgetAfter is the time without reports after which a gate is dropped, because its port may be gone.
	forgetAfter = 10 * time.Minute
)

// Admin is Envoy's admin interface. An empty value removes a key from its runtime.
type Admin interface {
	ReopenLogs(context.Context) error
	Runtimes(context.Context) (map[string]string, error)
	SetRuntimes(context.Context, map[string]string) error
}

// Keeper runs the gates of one Envoy, and its reflex.Client.
type Keeper struct {
	// Changed, if set, gets the states of the gates that are not open, by name, whenever they change.
	Changed func(map[string]reflex.State)
	// Pinned, if set, is told whenever the client begins or ceases to pin requests.
	Pinned func(bool)
	// Restored, if set, gets the result of each check of the pipe. After an error, all requests are admitted.
	Restored func(error)

	pipe  *pipe
	clock clock.Clock
	wake  chan struct{}

	mu     sync.Mutex
	gates  map[string]*gate
	client reflex.Client
	// synced is false while Envoy's runtime may have other values than told.
	synced bool
	// refusals counts the first attempts that were refused for ill health, by gate.
	refusals map[string]uint64

	// told is the decision in force. It belongs to Run.
	told decision
}

type gate struct {
	reflex.Gate
	name  string
	heard time.Time
}

// Open returns a keeper that reads the pipe at a path. It must precede Envoy's configuration, because Envoy waits for
// a reader.
func Open(path string, clk clock.Clock) (*Keeper, error) {
	file, err := openPipe(path)
	if err != nil {
		return nil, err
	}
	return &Keeper{
		pipe: &pipe{path: path, file: file}, clock: clk, wake: make(chan struct{}, 1),
		gates: map[string]*gate{}, refusals: map[string]uint64{},
	}, nil
}

// Reset opens all gates. It is for an Envoy that is new, or was taken over with the settings of an earlier proxy.
func (k *Keeper) Reset() {
	k.mu.Lock()
	defer k.mu.Unlock()
	clear(k.gates)
	k.client = reflex.Client{}
	k.synced = false
	run.Signal(k.wake)
}

// TakeRefusals returns the number of requests that each gate has refused for ill health since the last call, while it
// was Replaceable.
func (k *Keeper) TakeRefusals() map[string]uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	out := k.refusals
	k.refusals = map[string]uint64{}
	return out
}

// Pinning reports whether the client pins requests.
func (k *Keeper) Pinning() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.client.Pinning()
}

// Run keeps the gates until ctx ends, and closes the pipe. backlog is that of reflex.Client.Step.
func (k *Keeper) Run(ctx context.Context, envoy Admin, backlog func() time.Duration) error {
	k.pipe.read(k.take)
	defer k.pipe.close()

	var tick <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-k.wake:
		case <-tick:
		}
		// If the proxy was stalled, this also lets the reader catch up. Otherwise the application would seem to hang.
		if err := clock.Sleep(ctx, k.clock, stepPause); err != nil {
			return err
		}
		tick = nil
		if k.enforce(ctx, envoy, k.decide(backlog)) {
			tick = k.clock.After(reflex.Tick)
		}
	}
}

// take passes complete lines to their gates.
func (k *Keeper) take(lines string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.clock.Now()
	for line := range strings.SplitSeq(lines, "\n") {
		if line == reflex.RefusedLine {
			k.client.Refused(now)
		}
		r, ok := reflex.ParseReport(line)
		if !ok || r.Rule.Action == reflex.Bypass {
			continue
		}
		g := k.gates[r.Gate]
		if g == nil {
			g = &gate{name: strings.Clone(r.Gate)}
			g.InGateway = !strings.HasPrefix(reflex.Routes(g.name), resource.InboundRoutesPrefix)
			k.gates[g.name] = g
		}
		g.heard = now
		g.Take(r, now)
		if r.Ended && r.Rule.SendsAway() && g.Replaceable(now) {
			k.refusals[g.name]++
		}
	}
	run.Signal(k.wake)
}

// enforce brings Envoy's runtime up to date, and reports whether another step is due without a report.
func (k *Keeper) enforce(ctx context.Context, envoy Admin, d decision) bool {
	if k.tell(ctx, envoy, d) != nil {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.synced = false
		return true
	}
	if k.Changed != nil && !maps.Equal(d.states, k.told.states) {
		k.Changed(d.states)
	}
	if k.Pinned != nil && (d.pinned > 0) != (k.told.pinned > 0) {
		k.Pinned(d.pinned > 0)
	}
	k.told = d
	return d.busy
}

// decision is the result of the steps of all gates and the client.
type decision struct {
	settings     map[string]reflex.Settings
	states       map[string]reflex.State
	pinned       int
	busy, synced bool
}

func (k *Keeper) decide(backlog func() time.Duration) decision {
	k.mu.Lock()
	defer k.mu.Unlock()
	now := k.clock.Now()
	d := decision{settings: map[string]reflex.Settings{}, states: map[string]reflex.State{}, synced: k.synced}
	k.synced = true
	d.pinned = k.client.Step(now, backlog)
	d.busy = k.client.Busy(now)
	for name, g := range k.gates {
		if now.Sub(g.heard) > forgetAfter {
			delete(k.gates, name)
			d.settings[name] = reflex.Open
			continue
		}
		d.settings[name] = g.Step(now)
		d.busy = d.busy || g.Busy(now)
		if state := g.State(); state != reflex.StateOpen {
			d.states[name] = state
		}
	}
	return d
}

// reconnect makes Envoy write to the pipe that the keeper reads. Either may have opened one that is deleted by now.
func (k *Keeper) reconnect(ctx context.Context, envoy Admin) error {
	err := k.pipe.restore(k.take)
	if k.Restored != nil {
		k.Restored(err)
	}
	return envoy.ReopenLogs(ctx)
}

func (k *Keeper) tell(ctx context.Context, envoy Admin, d decision) error {
	ctx, cancel := context.WithTimeout(ctx, adminTimeout)
	defer cancel()
	values := map[string]string{}
	if !d.synced {
		if err := k.reconnect(ctx, envoy); err != nil {
			return err
		}
		present, err := envoy.Runtimes(ctx)
		if err != nil {
			return err
		}
		for key := range present {
			if reflex.IsKey(key) {
				values[key] = ""
			}
		}
	}
	for name, s := range d.settings {
		if !d.synced || s != k.told.settings[name] {
			maps.Copy(values, s.Runtime(name))
		}
	}
	if d.pinned != k.told.pinned || !d.synced && d.pinned > 0 {
		values[reflex.PinnedKey] = strconv.Itoa(d.pinned)
	}
	return envoy.SetRuntimes(ctx, values)
}
