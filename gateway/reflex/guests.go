package reflex

import (
	"time"
)

const (
	// firstGuests is the first limit of a workload whose own requests are known to be quick.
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
	// barredUntil is the end of the time in which other clusters' guests are declined, because they have done harm.
	barredUntil time.Time
	// longPolls is the number of overdue guests that a gateway tolerates, which was last raised at the time raised.
	longPolls int
	raised    time.Time
}

// growGuests raises the limit after a guest's response that has not waited in a queue.
func (g *Gate) growGuests(took time.Duration, now time.Time) {
	limit := g.guestLimit(now)
	used := float64(2*(len(g.guests.pending)+1)) >= limit
	// The limit doubles before a response can show its effect, so it stops growing at half of a queue's delay.
	quick := took <= (g.guests.latency.usual+g.guests.latency.queueFrom())/2
	if own := &g.own.latency; now.Sub(g.own.used) < recently {
		// Guests can be slow from the start, as with a cold cache. Then only a request beside them shows room.
		quick = quick && own.slow == 0 && (took <= own.queueFrom() || now.Sub(own.quickAt) < took/2)
	}
	// Nothing sheds for the local clients of pods without a sidecar, so their retries can make one queue last.
	risky := g.InGateway && took > Tick
	switch {
	case !used || !quick:
	case now.Sub(g.guests.shrunk) > recently && !risky:
		g.guests.limit = limit + 1
	default:
		g.guests.limit = limit + 1/limit/2
	}
}

// shrink reduces the limit, unless the request that shows a queue began before the last reduction.
func (g *guests) shrink(took time.Duration, now time.Time) {
	const kept = 0.7
	if now.Sub(g.shrunk) < took || now.Sub(g.used) > recently {
		return
	}
	inFlight := float64(len(g.pending) + 1)
	if g.limit > 0 {
		inFlight = min(inFlight, g.limit)
	}
	g.limit = max(1, kept*inFlight)
	g.shrunk = now
}

// isStandby reports whether the application has no requests of its own that guests could harm.
func (g *Gate) isStandby(now time.Time) bool { return !g.InGateway && now.Sub(g.own.used) >= memory }

func (g *Gate) guestLimit(now time.Time) float64 {
	switch {
	case g.guests.limit > 0:
		return g.guests.limit
	case g.isStandby(now):
		return Unlimited
	case g.InGateway || g.own.latency.usual > Tick:
		return 1
	}
	return firstGuests
}

// overdue returns the number of guests that have waited for longer than a time, and are no streams.
func (g *guests) overdue(long time.Duration, now time.Time) int {
	return g.olderThan(long, now) - g.olderThan(2*streamAge, now)
}

// blameGuests bars guests if a local request has failed for lack of capacity while one of them was overdue. A lower
// limit would not help, because a single expensive request can occupy a small workload.
func (g *Gate) blameGuests(failed *Rule, now time.Time) {
	if failed.With&Local != 0 && g.guests.overdue(g.overdueAge(), now) > 0 {
		g.guests.barredUntil = now.Add(memory)
	}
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

// declinesOptional reports whether there is any sign that a request would do no better here than where it was refused.
func (g *Gate) declinesOptional(now time.Time) bool {
	queued := g.inFlight() > 0 && now.Sub(g.answered) < recently && g.latency.queueing(now)
	return queued || now.Before(g.guests.wrongUntil) || g.health.doubtful(now) || g.mayHang(now)
}

// ageGuests forgets former guests. In a gateway, it also allows one more overdue guest each second until there is a
// queue, because a gateway cannot learn the usual number of long polls from local clients.
func (g *Gate) ageGuests(now time.Time) {
	if now.Sub(g.guests.used) > memory {
		g.guests.limit = 0
		g.guests.longPolls = 0
		g.guests.latency = latency{}
	}
	due := now.Sub(g.guests.raised) > time.Second && now.Sub(g.guests.shrunk) > memory
	if g.InGateway && due && g.holdsGuests(now) {
		g.guests.longPolls++
		g.guests.raised = now
	}
}

func (g *Gate) applyGuests(s *Settings, now time.Time) {
	crowded := s.Percent[Crowded] > 0
	if crowded || g.declinesOptional(now) {
		s.Percent[NoOptional] = 100
	}
	if crowded || now.Before(g.guests.barredUntil) {
		s.Percent[NoForeign] = 100
	}
	switch {
	case crowded:
		// The remaining guests would be here without any gate, so they get all the capacity that is left.
	case g.holdsGuests(now):
		s.GuestLimit = 0
	default:
		s.GuestLimit = min(s.GuestLimit, int(g.guestLimit(now))+g.guests.olderThan(2*streamAge, now))
	}
}

// holdsGuests reports whether more guests are overdue than long polls explain.
func (g *Gate) holdsGuests(now time.Time) bool {
	if g.isStandby(now) || len(g.guests.pending) < mostOverdue {
		return false
	}
	long := g.overdueAge()
	usual := 2*g.own.olderThan(max(long, shortestSilence), now) + g.guests.longPolls
	return g.guests.overdue(long, now) >= mostOverdue+usual
}
