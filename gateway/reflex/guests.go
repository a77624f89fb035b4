package reflex

import (
	"time"
)

const (
	// firstGuests is the limit with which a workload that has requests of its own begins; one less if they are slow.
	firstGuests = 3
	// mostOverdue is the number of unusually long requests of guests after which no further one is admitted. They may
	// be what has brought their own place down.
	mostOverdue = 2
	// wrongRun is the number of client errors in a row which show that the application lacks its guests' data.
	wrongRun = 4
)

// guests limits the requests that other places have refused, so that they use only spare capacity. The limit grows
// with each quick response, and shrinks when either lane waits in a queue.
type guests struct {
	lane
	// limit is 0 until a response has changed it.
	limit float64
	// shrunk is the time of the last reduction.
	shrunk time.Time
	// rejections counts the client errors in a row of Optional requests, which are then refused until wrongUntil.
	rejections int
	wrongUntil time.Time
}

func (g *guests) grow(took time.Duration, own *lane, now time.Time) {
	limit := g.current(own, now)
	used := float64(2*(len(g.pending)+1)) >= limit
	quick := took <= g.latency.queueFrom() && (own.latency.slow == 0 || now.Sub(own.used) > limitLife)
	switch {
	case !used || !quick:
	case now.Sub(g.shrunk) > limitLife:
		g.limit = limit + 1
	default:
		g.limit = limit + 1/limit/2
	}
}

// shrink reduces the limit, unless the request that shows a queue began before the last reduction.
func (g *guests) shrink(took time.Duration, now time.Time) {
	const kept = 0.7
	if now.Sub(g.shrunk) < took || now.Sub(g.used) > limitLife {
		return
	}
	inFlight := float64(len(g.pending) + 1)
	if g.limit > 0 {
		inFlight = min(inFlight, g.limit)
	}
	g.limit = max(1, kept*inFlight)
	g.shrunk = now
}

func (g *guests) current(own *lane, now time.Time) float64 {
	switch {
	case g.limit > 0:
		return g.limit
	case now.Sub(own.used) < memory && own.latency.usual > Tick:
		return firstGuests - 1
	case now.Sub(own.used) < memory:
		return firstGuests
	}
	return Unlimited
}

func (g *guests) countRejection(r *Rule, rejected bool, now time.Time) {
	if r.With&Optional == 0 {
		return
	}
	g.rejections++
	if !rejected {
		g.rejections = 0
	}
	if g.rejections >= wrongRun {
		g.wrongUntil = now.Add(longestPause)
	}
}

func (g *guests) apply(s *Settings, own *lane, now time.Time) {
	if now.Sub(g.used) > memory {
		g.limit = 0
		g.latency = latency{}
	}
	if now.Before(g.wrongUntil) {
		s.Percent[NoOptional] = 100
	}
	streams := g.olderThan(2*streamAge, now)
	limit := int(g.current(own, now)) + streams
	if now.Sub(own.used) < memory && len(g.pending) >= mostOverdue {
		long := 2*max(g.latency.slowest(), own.latency.slowest()) + 2*Tick
		usual := 2 * own.olderThan(max(long, shortestSilence), now)
		if g.olderThan(long, now)-streams >= mostOverdue+usual {
			limit = 0
		}
	}
	s.GuestLimit = min(s.GuestLimit, limit)
}
