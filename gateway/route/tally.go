package route

import (
	"math"

	"github.com/hanse-mesh/hanse/api/model"
)

// tally counts requests. Older ones count as fractions.
type tally struct {
	requests, failed, rejected float64
	durations                  [len(model.DurationCounts{})]float32
	// long counts the responses from streamMillis on, which durations omits.
	long float64
	// errors counts the failures that show no lack of capacity, less those that do.
	errors float64
}

func tallyOf(r model.PortResults) *tally {
	t := tally{requests: float64(r.Requests), failed: float64(r.Failed), rejected: float64(r.Rejected)}
	t.errors = 2*float64(r.Errors) - t.failed
	for i, n := range r.Durations.Counts() {
		if model.DurationBound(i) < streamMillis {
			t.durations[i] = float32(min(n, r.Requests))
		} else {
			t.long += float64(min(n, r.Requests))
		}
	}
	return &t
}

// add adds o to the part keep of t.
func (t *tally) add(keep float64, o *tally) {
	t.requests, t.failed, t.rejected = t.requests*keep+o.requests, t.failed*keep+o.failed, t.rejected*keep+o.rejected
	t.long = t.long*keep + o.long
	t.errors = t.errors*keep + o.errors
	for i, n := range &o.durations {
		t.durations[i] = t.durations[i]*float32(keep) + n
	}
}

// slide adds a step's requests, and keeps of the older ones what fits into size.
func (t *tally) slide(step *tally, size float64) {
	t.add(min(fading, max(0, size-step.requests)/max(1, t.requests)), step)
}

func (t *tally) rate(n float64) float64 { return n / max(t.requests, negligible) }

// failRejections counts rejections far beyond a usual rate as failures.
func (t *tally) failRejections(usual float64) {
	const margin, deviations = 0.05, 2
	more := max(0, t.rejected-(usual+margin)*t.requests-deviations*math.Sqrt(t.requests*usual*(1-usual)))
	t.failed, t.rejected = t.failed+more, t.rejected-more
}

// from returns the number of responses that took so many milliseconds or more.
func (t *tally) from(millis float64) (n float64) {
	for i := len(t.durations) - 1; i >= 0 && float64(model.DurationBound(i)) >= millis; i-- {
		n += float64(t.durations[i])
	}
	return n
}

// bad returns the number of requests that failed, or took slowFrom milliseconds or more unless that is 0.
func (t *tally) bad(slowFrom float64) float64 {
	if slowFrom == 0 {
		return t.failed
	}
	slow := t.from(slowFrom)
	// Without any quick response, long ones are more likely from a queue than from streams.
	if t.from(0)-slow < 1 {
		slow += t.long
	}
	return min(t.requests, t.failed+slow)
}

// median returns the median duration in milliseconds.
func (t *tally) median() float64 {
	i, left := len(t.durations), t.from(0)/2
	for i > 0 && left > 0 {
		i--
		left -= float64(t.durations[i])
	}
	if i == len(t.durations) {
		return 0
	}
	return max(1, float64(model.DurationBound(i)))
}

// excess returns the rate of bad requests beyond a usual rate; 0 if it is below sickRate, or chance explains it.
func (t *tally) excess(bad, usual float64) float64 {
	const deviations = 3
	more := bad - usual*t.requests
	if more >= max(fewestBad, sickRate*t.requests, 1+deviations*math.Sqrt(t.requests*usual*(1-usual))) {
		return t.rate(more)
	}
	return 0
}

// fewer reports whether n of t's requests are a smaller part than m of o's, beyond chance.
func (t *tally) fewer(n float64, o *tally, m float64) bool {
	const deviations = 2
	both := min(1, (n+m)/max(1, t.requests+o.requests))
	return t.requests*o.rate(m) >= fewestBad && o.rate(m)-t.rate(n) > max(negligible, deviations*math.Sqrt(both*(1-both)*(1/t.requests+1/o.requests)))
}
