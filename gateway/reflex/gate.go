// Package reflex owns a server's decision to refuse requests before its application sees them, so that clients retry
// them elsewhere. Only the server sees all of its clients and its own queue.
//
// Envoy applies Rules and two circuit breakers, which all its threads share, and reports requests. A Gate reads that
// and returns Settings. So no script runs for a request, and no request waits for the proxy.
//
// It is pure. docs/guides/failover.md explains the behaviour, and e2e/incident/sim scores it.
package reflex

import "time"

const (
	// Tick is the longest delay of Envoy's reports, and the interval of Step while a gate is Busy.
	Tick = 100 * time.Millisecond
	// Patience is the time after which Envoy reports a request that has not ended. Without a response, it then counts
	// as abandoned: some clients have no timeout.
	Patience = time.Minute
	// memory is the time after which evidence is out of date.
	memory = time.Minute
)

// Gate decides for one port. The zero value is open. It is not safe for concurrent use.
type Gate struct {
	// InGateway is set for pods without a sidecar, whose local clients the gate does not see.
	InGateway bool

	health health
	trials trials
	room   room
	sample sample
	// state and settings are those of the last Step.
	state    State
	settings Settings
	// reported is the time of the last report, and returned that of the last request that no other place has taken.
	reported, returned time.Time
}

// State is the reason why a gate is closed.
type State string

// The states.
const (
	StateOpen        State = ""
	StateFailing     State = "is failing"
	StateUnavailable State = "is unavailable"
	StateHanging     State = "does not respond"
)

// Take records one of Envoy's reports.
func (g *Gate) Take(r Report, now time.Time) {
	g.reported = now
	if r.Rule.Returned && g.state != StateOpen {
		g.returned = now
	}
	g.sample.take(r)
	g.health.take(r, now)
	g.room.take(r, g.InGateway, now)
	if g.state != StateOpen {
		g.trials.take(r, now)
	}
}

// Step returns the settings for the reports so far.
func (g *Gate) Step(now time.Time) Settings {
	// A stream is reported only when it ends. The failures came sooner.
	streams := g.state != StateOpen && g.trials.outlive(g.health.slowest, now)
	if streams || now.Sub(g.reported) >= memory+Patience {
		g.health.open()
	}
	wasOpen := g.state == StateOpen
	g.state = g.health.step(now)

	s := Open
	if g.state != StateOpen {
		if wasOpen {
			g.trials = newTrials(now)
		}
		s.Percent[Quiet] = 0
		s.Percent[Down] = 100
		s.Percent[Closed] = g.trials.step(&g.health.clients, now)
	}
	if g.state == StateFailing {
		s.Percent[Failing] = s.Percent[Closed]
	}
	g.room.apply(&s, now)
	s.Reported = g.sample.step(g.health.suspects() || g.room.hosting(now), now)
	g.settings = s
	return s
}

// Busy reports whether the next Step may differ without a further report.
func (g *Gate) Busy(now time.Time) bool { return g.settings != Open || g.room.hosting(now) }

// State returns the gate's state after the last Step.
func (g *Gate) State() State { return g.state }

// Replaceable reports whether the gate is closed, and other places take all that it refuses.
func (g *Gate) Replaceable(now time.Time) bool {
	return g.state != StateOpen && now.Sub(g.returned) > memory
}
