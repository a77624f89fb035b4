package reflex

import (
	"cmp"
	"time"
)

const (
	// A queue has collapsed when its responses were slow, and then collapseRun clients have left without one.
	collapseRun = 3
	// leastRoom is the smallest limit, and leastDepth the fewest requests in flight that can be too many.
	leastRoom, leastDepth = 2, 4
	// shedRun is the number of 503s at one depth that set a ceiling.
	shedRun = 3
	// A limit ends when no attempt has exceeded it for limitLife.
	limitLife = 10 * time.Second
	// A ceiling rises each second once the application has shed nothing for ceilingLife.
	ceilingLife = 30 * time.Second
)

// capacity limits the requests in flight of an overloaded application. Latency alone sets no limit: requests must have
// failed, so that the limit refuses only those that would fail too.
type capacity struct {
	// patience is the time after which clients leave. It is set while the application's queue would be longer.
	patience time.Duration
	// unanswered counts the abandonments since the last slow response, less the quick ones.
	unanswered int
	durations  durations
	// queued is the last time at which a request had waited long.
	queued time.Time

	// ceiling is the number of requests in flight at which the application itself sheds; 0 if it is not known.
	ceiling        int
	deepest        peak
	shedAt, raised time.Time
	// shedDepth is the number in flight at the last 503, and deeper counts the later requests that were accepted at
	// that depth. proof grows with each 503 that fits a fixed depth, and falls with any other.
	shedDepth, deeper, proof int

	// The last times at which an attempt exceeded the limit, half of it was in use, and the application responded.
	exceeded, crowded, responded time.Time
}

// peak is the largest value of the last few seconds.
type peak struct {
	value int
	at    time.Time
}

func (p *peak) add(value int, now time.Time) {
	if value >= p.value || now.Sub(p.at) > limitLife/2 {
		*p = peak{value: value, at: now}
	}
}

func (c *capacity) limited() bool { return c.patience > 0 || c.ceiling > 0 }

func (c *capacity) begin(depth int, now time.Time) {
	c.deepest.add(depth, now)
	if depth >= c.shedDepth {
		c.deeper++
	}
}

func (c *capacity) exceed(r *Rule, now time.Time) {
	c.deeper = max(0, c.deeper-1)
	// Guests exceed their own limit without any overload.
	if r.Action != AdmitGuest || now.Sub(c.crowded) < time.Second {
		c.exceeded = now
	}
}

func (c *capacity) respond(r *Rule, took, queueFrom time.Duration, now time.Time) {
	c.responded = now
	c.durations.add(took, now)
	// A returned request has succeeded beyond the ceiling. That happens when long polls have become more.
	if r.Action == Forward && c.ceiling > 0 && now.Sub(c.shedAt) > took+time.Second {
		c.ceiling++
	}
	c.unanswered = max(0, c.unanswered-1)
	if took > queueFrom {
		c.unanswered = 0
	}
	if took > c.patience/4 && took < c.patience {
		c.queued = now
	}
}

func (c *capacity) abandon(took, usual time.Duration, responses *history, now time.Time) {
	c.queued = now
	c.unanswered = min(c.unanswered+1, collapseRun)
	// A queue goes on responding while it grows. In a hang, a limit would only fail the requests that outlast it.
	began := now.Add(-took)
	before := responses.between(began.Add(-4*took), began) / 4
	responding := responses.between(began, now) > before/3
	grew := c.durations.seen(took/2, took, began.Add(-limitLife/2))
	if c.unanswered == collapseRun && responding && grew && usual < took/3 {
		c.patience = took
		c.exceeded = now
	}
}

// overflow reports whether a 503 may be due to the other requests in flight. An application that sheds load does so
// at its greatest depth, and there for every request. One that fails does so at any.
func (c *capacity) overflow(depth int, now time.Time) bool {
	if now.Sub(c.shedAt) > limitLife {
		c.deeper = 0
		c.proof = 0
	}
	fits := depth >= leastDepth && depth >= c.deepest.value*9/10-1 && c.deeper <= 2
	c.shedAt = now
	c.shedDepth = depth
	c.deeper = 0
	if fits {
		c.proof = min(c.proof+1, 2*shedRun)
	} else {
		c.proof = max(c.proof-shedRun, -shedRun)
	}
	if c.proof < 0 {
		c.ceiling = 0
	} else if fits && c.proof >= shedRun {
		c.ceiling = depth
		c.exceeded = now
	}
	return c.proof > 0
}

// age ends and raises limits.
func (c *capacity) age(now time.Time) {
	if now.Sub(c.exceeded) > limitLife || now.Sub(c.responded) > memory+c.patience {
		c.patience = 0
		c.ceiling = 0
	}
	// Long polls alone can exceed a limit.
	if now.Sub(c.queued) > limitLife/2+c.patience {
		c.patience = 0
	}
	if c.ceiling > 0 && now.Sub(c.shedAt) > ceilingLife && now.Sub(c.raised) > time.Second {
		c.ceiling = min(Unlimited, c.ceiling+1+c.ceiling/4)
		c.raised = now
	}
}

func (g *Gate) applyCapacity(s *Settings, now time.Time) {
	c := &g.capacity
	c.age(now)
	if !c.limited() {
		return
	}
	total := cmp.Or(c.ceiling, Unlimited)
	// Guests leave a margin for bursts.
	margin := total / 5
	if c.patience > 0 {
		// As many requests as the application has served in half of the clients' patience will wait for as long. If it
		// could serve more, the limit grows by itself.
		room := max(leastRoom, 1+g.responses.between(now.Add(-c.patience/2), now))
		// Older requests are streams or long polls, and as many as in the span before are still young.
		streams := 2*g.olderThan(c.patience+Tick, now) - g.olderThan(2*c.patience, now)
		total = min(total, room+streams)
		margin = min(margin, room/5)
		s.Percent[Shedding] = 100
	}
	s.Limit = max(leastRoom, total-g.forwarded)
	s.GuestLimit = max(0, total-margin-len(g.own.pending))
	if 2*g.inFlight() >= total {
		c.crowded = now
	}
	if now.Sub(g.local) < recently && now.Sub(c.crowded) < time.Second {
		s.Percent[Crowded] = 100
		s.Percent[ShedGuests] = s.Percent[Shedding]
	}
}
