package reflex

import "time"

const (
	// Requests suffer when the bad ones exceed twice their usual share, and tolerance, by harmful requests. One that
	// fails for lack of capacity counts as failedWeight slow ones.
	tolerance, harmful, failedWeight = 0.1, 2.5, 4
	// strained is the number of bad own requests in a row from which a workload takes no suspect guests.
	strained = 2
	// limitLife is the time after which a limit ends, if nothing has exceeded it.
	limitLife = 10 * time.Second
	// fewSuspects is the first limit once suspect guests arrive.
	fewSuspects = 2
)

// room limits guests while the workload lacks capacity: its own requests are slow, or any are abandoned or get 503.
// Other errors do not count, so that an imperfect neighbour still helps.
type room struct {
	// The guests in flight. suspects are among hosted.
	hosted, suspects, waiting flight
	// left is the last time at which a client left an unfamiliar suspect. The application may still be working on it.
	left time.Time
	// visited is the time of the last report of a guest, and suspected that of a suspect one.
	visited, suspected time.Time

	usual usual
	// requests and bad count since the last step, and harm sums up the excess of bad ones.
	requests, bad int
	harm          float64
	// doubted is the time of the last counted request, if that was bad.
	doubted time.Time
	// badRun counts the bad own requests since the last good one.
	badRun int

	// limit is the number of young guests in flight while limited is set.
	limited bool
	limit   int
	// givenUp counts the waiting guests whose clients have left, less those that were served since.
	givenUp int
	// shedding is set once most waiting guests are given up, until the limit ends. Envoy's queue is first in, first
	// out, so the application would get each further one just before its client leaves.
	shedding bool
	// The last times of a guest beyond the limit, of a change of the limit, and of a reduction.
	exceeded, changed, reduced time.Time
}

func (m *room) take(r Report, inGateway bool, now time.Time) {
	if r.Rule.Refuses() || r.Stage == Lasting {
		return
	}
	if r.Rule.Action != Serve {
		m.visit(r, now)
	}
	if r.Stage == Began || r.Rule.Action == Wait {
		return
	}
	// In a gateway, guests stand in for the local requests that it does not see.
	own := r.Rule.Action == Serve || inGateway
	m.judge(r, own, now)
	if r.Result != Succeeded {
		return
	}
	// Requests may have waited behind suspect ones.
	if now.Sub(m.suspected) > memory {
		m.usual.longest.add(r.Took, 5*memory, now)
	}
	if own {
		m.usual.served = now
	}
	if own && (m.usual.responses < samples/4 || m.alone(now)) {
		m.usual.addResponse(r.Response)
	}
}

func (m *room) visit(r Report, now time.Time) {
	m.visited = now
	if r.Result == Overflowed {
		m.exceeded = now
	}
	if r.Rule.Action == Wait {
		m.wait(r, now)
		return
	}
	m.hosted.take(r, now)
	if r.Rule.Suspect {
		m.startSlowly(r, now)
		m.suspects.take(r, now)
		m.suspected = now
	}
	if r.Rule.Suspect && r.Result == Abandoned && r.Took > m.unfamiliarFrom() {
		m.left = now
	}
}

// wait records a report of a waiting guest. One impatient client among patient ones sheds nothing.
func (m *room) wait(r Report, now time.Time) {
	m.waiting.take(r, now)
	if r.Result == Abandoned {
		m.givenUp++
	} else if r.Result == Succeeded {
		m.givenUp = max(0, m.givenUp-1)
	}
	m.shedding = m.shedding || m.givenUp >= several
}

// unfamiliarFrom returns the duration from which a request is much longer than any that the workload has had lately.
func (m *room) unfamiliarFrom() time.Duration { return 2*m.usual.longest.value + slowMargin }

// startSlowly limits guests when the first suspect one arrives. Until there is harm, each quick response adds one.
func (m *room) startSlowly(r Report, now time.Time) {
	switch {
	case !m.limited && now.Sub(m.suspected) > memory:
		m.setLimit(fewSuspects, now)
		m.exceeded = now
	case r.Result == Succeeded && !m.usual.isSlow(r.Response) && m.needsMore(now) && now.Sub(m.reduced) > limitLife:
		m.limit++
	}
}

// judge counts a request, unless it began before the last reduction. A guest may be slow for reasons of its own.
func (m *room) judge(r Report, own bool, now time.Time) {
	if r.Result == Overflowed || r.Result == Undelivered || now.Add(-r.Took).Before(m.reduced) {
		return
	}
	switch {
	case r.Result == Abandoned && r.Rule.Action != Serve && r.Took < max(slowMargin, m.usual.slowFrom):
		// Its client has used up its time elsewhere, or is impatient.
		return
	case r.Result == Abandoned || r.Result == Unavailable:
		m.bad += failedWeight
		m.doubted = now
	case !own:
		return
	case m.usual.isSlow(r.Response):
		m.bad++
		m.doubted = now
	default:
		m.doubted = time.Time{}
	}
	m.requests++
	if m.doubted.IsZero() {
		m.badRun = 0
	} else if r.Rule.Action == Serve {
		m.badRun++
	}
}

// hosting reports whether there are guests.
func (m *room) hosting(now time.Time) bool {
	return m.hosted.since(now.Add(-memory))+m.waiting.since(now.Add(-memory)) > 0 || now.Sub(m.visited) < time.Second
}

// alone reports whether the workload's own requests show what is usual, because hardly any guest is beside them. So
// slowness that guests do not cause keeps them out only for a while.
func (m *room) alone(now time.Time) bool {
	return !m.hosting(now) || m.limited && m.limit == 0 && now.Sub(m.changed) > m.effect()
}

func (m *room) needsMore(now time.Time) bool { return m.limited && now.Sub(m.exceeded) < time.Second }

// effect returns the time after which a change of the limit shows in the responses. Guests that are older are streams
// or long polls rather than part of a queue, so the limit does not count them.
func (m *room) effect() time.Duration { return time.Second + m.usual.slowFrom }

func (m *room) apply(s *Settings, now time.Time) {
	m.step(now)
	if m.limited {
		s.Percent[Limited] = 100
		s.GuestLimit = m.limit + m.hosted.olderThan(m.effect(), now)
		s.WaitingLimit = m.limit
		s.Shedding = m.shedding
	}
	if m.wary(now) {
		s.Percent[Wary] = 100
	}
}

// wary reports whether further suspect guests could stop the workload's own requests without any warning: these suffer
// already, or a suspect is unfamiliar.
func (m *room) wary(now time.Time) bool {
	unfamiliar := m.suspects.olderThan(m.unfamiliarFrom(), now) > 0 || now.Sub(m.left) < memory
	return now.Sub(m.usual.served) < memory && (unfamiliar || m.badRun >= strained)
}

func (m *room) step(now time.Time) {
	bad, requests := float64(m.bad), float64(m.requests)
	m.bad = 0
	m.requests = 0
	m.harm = max(0, m.harm+bad-requests*(2*m.usual.bad+tolerance))
	if m.alone(now) {
		m.usual.addBad(bad, requests)
	}
	if !m.hosting(now) {
		// Their ends may go unreported from now on.
		m.hosted = nil
		m.suspects = nil
		m.waiting = nil
		m.harm = 0
	}
	if len(m.waiting) > m.limit {
		m.exceeded = now
	}
	switch {
	case m.harm >= harmful:
		m.reduce(now)
	case now.Sub(m.exceeded) > limitLife:
		m.limited = false
		m.givenUp = 0
		m.shedding = false
	case m.needsMore(now) && now.Sub(m.changed) > m.effect() && now.Sub(m.doubted) > limitLife:
		m.setLimit(m.limit+1+m.limit/2, now)
	}
}

func (m *room) reduce(now time.Time) {
	present := len(m.hosted)
	if m.limited {
		present = min(present, m.limit)
	}
	m.setLimit(present/2, now)
	m.harm = 0
	m.exceeded = now
	m.reduced = now
}

func (m *room) setLimit(limit int, now time.Time) {
	if !m.limited || limit != m.limit {
		m.changed = now
	}
	m.limited = true
	m.limit = limit
}
