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
	// closed is the time of the closing, and tried that of the last trial, after which the next waits for pause.
	closed, tried time.Time
	pause         time.Duration
	// arrivals counts the attempts since tried, and pending the trials in flight.
	arrivals int
	pending  pending

	refused, returned int
	resting           bool
}

func newTrials(now time.Time) trials { return trials{closed: now, tried: now, pause: shortestPause} }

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
	if r.Returned {
		t.returned++
	}
	if now.Sub(t.tried) >= t.pause {
		t.tried = now
		t.arrivals = 0
		t.pause = min(pauseGrowth*t.pause, longestPause)
	}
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

func (t *trials) refusedPercent(now time.Time) int {
	since := now.Sub(t.tried)
	// A trial that hangs may hold one of the client's few threads.
	awaited := t.pending > 0 && t.pause > shortestPause && since < Patience
	switch {
	case t.resting:
		return restingPercent
	case since < t.pause || awaited:
		return 100
	}
	rate := float64(max(1, t.arrivals)) / since.Seconds()
	return 100 - int(min(100, math.Ceil(100*trialRate/rate)))
}
