package sim

import (
	"time"

	"github.com/hanse-mesh/hanse/gateway/reflex"
)

const (
	// flushReports is the number of reports that Envoy writes without waiting for its timer.
	flushReports = 20
	// stepDelay is the time from their writing until the settings are in force.
	stepDelay = 15 * time.Millisecond
)

// gate is a server's Envoy with its proxy.
type gate struct {
	world       *world
	gate        reflex.Gate
	settings    reflex.Settings
	own, guests int
	unwritten   []reflex.Report
}

func (w *world) newGate() *gate {
	g := &gate{world: w, gate: reflex.Gate{InGateway: w.Plain}, settings: reflex.Open}
	phase := scale(reflex.Tick, w.envoys.Float64())
	if w.shift {
		w.after(phase, func() { w.every(reflex.Tick, g.flush) })
	}
	return g
}

func (g *gate) route(t reflex.Traits, attempt int) *reflex.Rule {
	return g.settings.Route(t, attempt, g.world.switches.IntN(100))
}

// admit counts an attempt in its circuit breaker, and returns that count; nil if it is not admitted.
func (g *gate) admit(r *reflex.Rule) *int {
	if r.Action == reflex.Forward {
		return new(int)
	}
	count, limit := &g.own, g.settings.Limit
	if r.Action == reflex.AdmitGuest {
		count, limit = &g.guests, g.settings.GuestLimit
	}
	if r.Refuses() || *count >= limit {
		return nil
	}
	*count++
	return count
}

func (g *gate) report(r reflex.Report) {
	g.unwritten = append(g.unwritten, r)
	if len(g.unwritten) >= flushReports {
		g.flush()
	}
}

func (g *gate) flush() {
	now := g.world.clock()
	if len(g.unwritten) == 0 && !g.gate.Busy(now) {
		return
	}
	for _, r := range g.unwritten {
		g.gate.Take(r, now)
	}
	g.unwritten = g.unwritten[:0]
	g.world.after(stepDelay, func() { g.settings = g.gate.Step(g.world.clock()) })
}
