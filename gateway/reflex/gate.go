// Package reflex owns a server's decision to refuse requests before its application sees them, so that clients retry
// them elsewhere. Only the server sees all of its clients and its own queue.
//
// Envoy applies Rules and two circuit breakers, which all its threads share, and reports the beginning and end of each
// request. A Gate reads that and returns Settings. So no script runs for a request, and no request waits for the proxy.
//
// It is pure. docs/concepts/failover.md explains the behaviour, and e2e/incident/sim scores it.
package reflex

import "time"

const (
	// Tick is the longest delay of Envoy's reports, and the interval of Step while a gate is Busy.
	Tick = 100 * time.Millisecond
	// streamAge is the duration from which a request counts as a stream or long poll, whose end says nothing.
	streamAge = 10 * time.Second
	// recently is the time for which a request says something about the present.
	recently = 10 * time.Second
	// memory is the time without requests after which a gate's evidence is out of date.
	memory = time.Minute
)

// Result is the way in which an attempt has ended.
type Result uint8

// The results.
const (
	// Undelivered is a response of Envoy itself, such as a refusal or a denial.
	Undelivered Result = iota
	// Overflowed is Envoy's response to an attempt beyond a limit.
	Overflowed
	Succeeded
	// Rejected is a client error.
	Rejected
	// Failed is a server error or a reset, and Unavailable the one by which applications shed load.
	Failed
	Unavailable
	// Abandoned means that the client left before a response, and TimedOut that ProbeTimeout has passed.
	Abandoned
	TimedOut
)

// Gate decides for one port. The zero value is open. It is not safe for concurrent use.
type Gate struct {
	// InGateway is set for pods without a sidecar, whose local clients the gate does not see.
	InGateway bool

	// own has all requests but those of guests. forwarded counts those of them that Settings.Limit does not.
	own       lane
	forwarded int
	guests    guests
	health    health
	capacity  capacity
	arrivals  history
	responses history
	// latency is that of both lanes.
	latency latency
	// The times of the last event, of the last request from this cluster, and of the last counted abandonment.
	active, local, abandoned time.Time
	// answered is the beginning of the newest request that has got a response.
	answered time.Time
}

func (g *Gate) laneOf(r *Rule) *lane {
	if r.Action == AdmitGuest {
		return &g.guests.lane
	}
	return &g.own
}

func (g *Gate) inFlight() int { return len(g.own.pending) + len(g.guests.pending) }

func (g *Gate) olderThan(age time.Duration, now time.Time) int {
	return g.own.olderThan(age, now) + g.guests.olderThan(age, now)
}

// overdueAge returns the age from which a request in flight has taken unusually long.
func (g *Gate) overdueAge() time.Duration {
	return 2*max(g.own.latency.slowest(), g.guests.latency.slowest()) + 2*Tick
}

// Take records one of Envoy's reports.
func (g *Gate) Take(r Report, now time.Time) {
	switch {
	case r.Rule.Action == Bypass:
		return
	case !r.Ended:
		g.begin(r.Rule, now)
	case !r.Rule.Refuses():
		g.end(r.Rule, r.Result, r.Took, now)
	}
	g.active = now
}

func (g *Gate) begin(r *Rule, now time.Time) {
	g.arrivals.add(now)
	if r.With&Local != 0 {
		g.local = now
	}
	if r.Action == Forward {
		g.forwarded++
	}
	g.health.begin(r, now)
	if !r.Refuses() {
		g.capacity.begin(g.inFlight(), now)
		g.laneOf(r).begin(now)
	}
}

func (g *Gate) end(r *Rule, result Result, took time.Duration, now time.Time) {
	g.laneOf(r).end(now.Add(-took))
	if r.Action == Forward {
		g.forwarded = max(0, g.forwarded-1)
	}
	switch result {
	case Overflowed:
		g.capacity.exceed(r, now)
	case Succeeded, Rejected:
		g.respond(r, result, took, now)
	case Failed, Unavailable:
		g.fail(r, result, took, now)
	case Abandoned:
		g.abandon(r, took, now)
	case TimedOut:
		g.health.record(r, true, now)
	case Undelivered:
		// It was no trial.
		g.health.tried = time.Time{}
	}
}

func (g *Gate) respond(r *Rule, result Result, took time.Duration, now time.Time) {
	g.responses.add(now)
	if began := now.Add(-took); began.After(g.answered) {
		g.answered = began
	}
	g.capacity.respond(r, took, g.latency.queueFrom(), now)
	g.health.endStall(took)
	if took >= streamAge {
		return
	}
	// Errors come sooner than the successes of earlier requests.
	if now.Sub(g.health.closedAt) >= took {
		g.health.record(r, false, now)
	}
	g.guests.countRejection(r, result == Rejected, now)
	if result == Rejected {
		return
	}
	held := g.capacity.limited() || now.Sub(g.guests.shrunk) < memory
	g.latency.add(took, held, now)
	g.laneOf(r).latency.add(took, held, now)
	if g.laneOf(r).latency.queueing(now) {
		g.guests.shrink(took, now)
	} else if r.Action == AdmitGuest {
		g.growGuests(took, now)
	}
}

func (g *Gate) fail(r *Rule, result Result, took time.Duration, now time.Time) {
	immediate := took <= g.latency.usual/2+Tick/2
	if result == Unavailable && immediate {
		g.guests.shrink(g.latency.usual, now)
		g.blameGuests(r, now)
		if g.capacity.overflow(g.inFlight(), now) {
			return
		}
	}
	if took < streamAge {
		g.health.record(r, true, now)
	}
}

// abandon counts a request whose client has waited unusually long. Those of one moment count once, because a client
// that exits abandons all of its requests.
func (g *Gate) abandon(r *Rule, took time.Duration, now time.Time) {
	if took < max(2*g.latency.usual, 2*Tick) || now.Sub(g.abandoned) < Tick/2 {
		return
	}
	g.abandoned = now
	g.health.abandoned = true
	if took < streamAge {
		g.blameGuests(r, now)
	}
	if g.health.silence == 0 || g.capacity.patience > 0 {
		g.capacity.abandon(took, g.latency.usual, &g.responses, now)
	}
	// While responses go on as before, it is more likely a long poll.
	began := now.Add(-took)
	fewer := 2*g.responses.between(began, now) <= g.responses.between(began.Add(-took), began)
	unusual := took >= g.latency.slowest() && took < streamAge && (fewer || g.health.closed)
	if unusual && g.capacity.patience == 0 {
		g.health.record(r, true, now)
	}
}

// Step returns the settings for the events so far.
func (g *Gate) Step(now time.Time) Settings {
	if now.Sub(g.active) >= memory && g.health.closed {
		g.health.expire()
	}
	g.judgePending(now)
	g.ageGuests(now)
	s := Open
	if g.health.closed {
		const span = 2 * time.Second
		rate := float64(g.arrivals.between(now.Add(-span), now)) / span.Seconds()
		g.health.apply(&s, rate, g.latency.slowest() < ProbeTimeout/2, now)
	}
	g.applyCapacity(&s, now)
	if s != Open {
		s.Percent[Quiet] = 0
	}
	g.applyGuests(&s, now)
	return s
}

// Busy reports whether the next Step may differ without a further event.
func (g *Gate) Busy(now time.Time) bool {
	waiting := g.inFlight() - g.olderThan(memory, now)
	wary := now.Before(g.guests.barredUntil) || g.declinesOptional(now)
	return g.health.closed || g.capacity.limited() || wary || waiting >= mostOverdue
}

// State is the reason why a gate refuses its own requests.
type State string

// The states.
const (
	StateOpen       State = ""
	StateFailing    State = "is failing"
	StateHanging    State = "does not respond"
	StateOverloaded State = "is overloaded"
)

// State returns the gate's state after the last Step.
func (g *Gate) State() State {
	switch {
	case g.capacity.limited():
		return StateOverloaded
	case g.health.unconfirmed:
		return StateOpen
	case g.health.silence > 0:
		return StateHanging
	case g.health.closed:
		return StateFailing
	}
	return StateOpen
}

// Replaceable reports whether the application still fails, and other places take all that the gate refuses.
func (g *Gate) Replaceable(now time.Time) bool {
	h := &g.health
	return h.closed && h.successes == 0 && now.Sub(h.returnedAt) > memory
}
