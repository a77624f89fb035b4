package sim

import (
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/gateway/reflex"
)

// stepDelay is the time from the writing of reports until the settings are in force.
const stepDelay = 15 * time.Millisecond

// gate is a server's Envoy with its proxy.
type gate struct {
	world    *world
	gate     reflex.Gate
	settings reflex.Settings
	// admitted counts the attempts in the circuit breaker of each action, and waiting has those that are pending.
	admitted  map[reflex.Action]int
	waiting   []*attempt
	unwritten []reflex.Report
}

func (w *world) newGate() *gate {
	g := &gate{
		world: w, gate: reflex.Gate{InGateway: w.Plain}, settings: reflex.Open, admitted: map[reflex.Action]int{},
	}
	phase := scale(reflex.Tick, w.envoys.Float64())
	if w.shift {
		w.after(phase, func() { w.every(reflex.Tick, g.flush) })
	}
	return g
}

// arrive routes an attempt, and delivers it unless it is refused or must wait.
func (g *gate) arrive(a *attempt) {
	a.rule = g.settings.Route(a.traits(), len(a.tried), g.world.switches.IntN(100))
	if g.settings.Reported == 100 {
		g.unwritten = append(g.unwritten, reflex.Report{Rule: a.rule})
	}
	switch action := a.rule.Action; {
	case action == reflex.Wait:
		g.waiting = append(g.waiting, a)
		g.admitWaiting()
	case action == reflex.Refuse || action == reflex.Host && g.admitted[action] >= g.settings.GuestLimit:
		a.refuse()
	default:
		g.admit(a)
	}
}

func (g *gate) admit(a *attempt) {
	g.admitted[a.rule.Action]++
	a.admitted = true
	if a.takes >= reflex.Patience/2 || a.to.fault().Hangs {
		g.world.after(reflex.Patience, func() {
			if !a.ended {
				g.report(a, reflex.Lasting, statusCancelled)
			}
		})
	}
	a.to.receive(a)
}

func (g *gate) admitWaiting() {
	for len(g.waiting) > 0 && g.admitted[reflex.Wait] < max(1, g.settings.WaitingLimit) {
		next := g.waiting[0]
		g.waiting = g.waiting[1:]
		if g.settings.Shedding {
			next.refuse()
		} else {
			g.admit(next)
		}
	}
}

func (g *gate) leave(a *attempt, status int) {
	g.report(a, reflex.Ended, status)
	if a.admitted {
		g.admitted[a.rule.Action]--
		g.admitWaiting()
	} else if at := slices.Index(g.waiting, a); at >= 0 {
		g.waiting = slices.Delete(g.waiting, at, at+1)
	}
}

var results = map[int]reflex.Result{
	statusCancelled: reflex.Abandoned, statusError: reflex.Failed, statusUnavailable: reflex.Unavailable,
}

func (g *gate) report(a *attempt, stage reflex.Stage, status int) {
	if g.world.switches.IntN(100) >= g.settings.Reported {
		return
	}
	took := g.world.now - a.arrived
	r := reflex.Report{
		Rule: a.rule, Stage: stage, Client: a.from.name, Result: reflex.Succeeded, Took: took, Response: took,
	}
	switch result, failed := results[status]; {
	case a.rule.Refuses() || a.incomplete:
		r.Result = reflex.Undelivered
	case a.refused:
		r.Result = reflex.Overflowed
	case a.streaming:
		r.Response = 0
	case failed:
		r.Result = result
	}
	g.unwritten = append(g.unwritten, r)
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
