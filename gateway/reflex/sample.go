package reflex

import (
	"math"
	"time"
)

const (
	// sampleRate is the number of requests a second that Envoy reports of a healthy port at most.
	sampleRate = 100
	// sampleSpan is the time over which a port's rate is measured.
	sampleSpan = 2 * time.Second
)

// sample keeps the reports of a busy, healthy port few, so that their cost does not grow with its rate.
type sample struct {
	// percent is the share that suffices for the last span's rate, and inForce the last result of step. Both are 0
	// before the first step.
	percent, inForce int
	// requests estimates the number that have ended in the span that began at since.
	requests float64
	since    time.Time
}

func (s *sample) take(r Report) {
	if r.Stage == Ended && s.inForce > 0 {
		s.requests += 100 / float64(s.inForce)
	}
}

// step returns the percentage of requests to report, which is 100 if the gate needs all.
func (s *sample) step(all bool, now time.Time) int {
	if span := now.Sub(s.since); span >= sampleSpan {
		*s = sample{percent: percentFor(s.requests, span), since: now}
	}
	// A burst of twice the usual size need not wait for the end of its span.
	s.inForce = min(s.percent, percentFor(s.requests/2, sampleSpan))
	if all {
		s.inForce = 100
	}
	return s.inForce
}

// percentFor returns the share of some requests in a span that amounts to sampleRate.
func percentFor(requests float64, span time.Duration) int {
	return int(math.Ceil(100 * sampleRate / max(sampleRate, requests/span.Seconds())))
}
