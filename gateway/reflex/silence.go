package reflex

import "time"

const (
	// shortestSilence is the time without responses that shows a hang. Until a response comes, a slow workload looks
	// the same, and its requests must not leave their cluster.
	shortestSilence = 1500 * time.Millisecond
	// A silence counts only with so many requests waiting, and as many responses to be expected.
	fewestWaiting = 4
)

// judgePending takes requests without a response as evidence, because their clients may never give up.
func (g *Gate) judgePending(now time.Time) {
	h := &g.health
	if h.silence > 0 {
		unanswered := g.olderThan(h.silence, now) - g.olderThan(now.Sub(h.nextTrial), now)
		if 2*unanswered > h.successes {
			h.postponeTrial(now)
		}
		return
	}
	// Longer spans are for rare requests, and for applications that still respond to monitors.
	for span := shortestSilence; span < memory/2; span *= 2 {
		if g.silentFor(span, now) {
			arriving := g.olderThan(2*Tick, now) > g.olderThan(span*2/3, now)
			h.stall(span, arriving, now)
			return
		}
	}
}

// mayHang reports whether the newest requests are overdue. That comes too early to refuse the workload's own requests.
func (g *Gate) mayHang(now time.Time) bool {
	overtaken := g.olderThan(min(memory, now.Sub(g.answered)-Tick/2), now)
	return g.inFlight()-overtaken >= mostOverdue && g.olderThan(g.overdueAge(), now)-overtaken >= mostOverdue
}

func (g *Gate) silentFor(span time.Duration, now time.Time) bool {
	streams := g.olderThan(2*span, now)
	// Long polls arrive at a steady rate, so as many are waiting from the same time before.
	longPolls := streams - g.olderThan(4*span, now)
	waiting := g.inFlight() - streams - 2*longPolls
	if waiting < fewestWaiting || g.olderThan(span, now) == streams {
		return false
	}
	began := now.Add(-span)
	expected := g.responses.between(began.Add(-span), began)
	if now.Sub(g.own.used) > memory {
		// A standby has no past, but the place that has refused its guests expected responses.
		expected = max(expected, waiting)
	} else if !g.arrivals.covers(4*span, now) {
		// After a start, long polls pile up as the requests of a hang do.
		return false
	}
	tolerated := 0
	if span > shortestSilence {
		tolerated = min(expected, waiting) / 3
	}
	return expected >= fewestWaiting && g.responses.between(began, now) <= tolerated && span >= 2*g.latency.slowest()
}
