package reflex

import (
	"math"
	"time"
)

const (
	// The pause before a trial grows by pauseGrowth, from shortestPause to longestPause.
	shortestPause, longestPause, pauseGrowth = 250 * time.Millisecond, 8 * time.Second, 4
	// trialRate is the number of requests a second that a closed gate admits until it hears of the first one.
	trialRate = 2
	// When nearly all of returnRun refused requests have come back, a gate refuses only restingPercent. Each refusal
	// costs the client's Envoy an attempt, and a fault that all regions share would otherwise multiply its work.
	returnRun, restingPercent = 20, 10
)

// trials admits single requests through a closed gate. They are ordinary requests, so none runs twice.
type trials struct {
	// closed is the time of the closing, and tried that of the last trial.
	closed, tried time.Time
	// round is the time at which the last trials began, and pause the time from then until the next.
	round time.Time
	pause time.Duration
	// unsettled is set while the trials since then have failed for too few clients. They then go on, because one client
	// with bad requests could otherwise use up all of them.
	unsettled bool
	// arrivals counts the attempts since tried, and pending the trials in flight.
	arrivals int
	pending  pending

	refused, returned int
	resting           bool
}

func newTrials(now time.Time) trials {
	return trials{closed: now, tried: now, round: now, pause: shortestPause}
}

func (t *trials) take(r Report, now time.Time) {
	t.pending.take(r, t.closed, now)
	if r.Stage != Began {
		return
	}
	t.arrivals++
	if r.Rule.Refuses() {
		t.countRefusal(r.Rule)
	} else {
		t.begin(r.Rule, now)
	}
}

func (t *trials) begin(r *Rule, now time.Time) {
	// A closed gate admits a guest only as a trial, or as its last attempt.
	if r.Returned || r.Action != Serve {
		t.returned++
	}
	// Requests that have failed elsewhere return first, and would leave no trial for the others.
	if r.Returned {
		return
	}
	if now.Sub(t.round) >= t.pause {
		t.round = now
		t.pause = min(pauseGrowth*t.pause, longestPause)
	} else if !t.unsettled {
		return
	}
	t.tried = now
	t.arrivals = 0
}

func (t *trials) countRefusal(r *Rule) {
	if !r.SendsAway() {
		return
	}
	t.refused++
	if t.refused == returnRun {
		t.resting = 10*t.returned >= 9*t.refused
		t.refused = 0
		t.returned = 0
	}
}

// outlive reports whether a trial has run for much longer than the slowest failure.
func (t *trials) outlive(slowest time.Duration, now time.Time) bool {
	return t.pending > 0 && t.pause > shortestPause && now.Sub(t.tried) > 2*slowest+shortestSilence
}

// step returns the percentage of attempts to refuse.
func (t *trials) step(cs *clients, now time.Time) int {
	t.unsettled = t.pause > shortestPause && !cs.twoFailedSince(t.round)
	since := max(Tick, now.Sub(t.tried))
	// A trial that hangs may hold one of the client's few threads.
	awaited := t.pending > 0 && t.pause > shortestPause && since < Patience
	switch {
	case t.resting:
		return restingPercent
	case now.Sub(t.round) < t.pause && !t.unsettled || awaited:
		return 100
	}
	rate := float64(max(1, t.arrivals)) / since.Seconds()
	return 100 - int(min(100, math.Ceil(100*trialRate/rate)))
}
