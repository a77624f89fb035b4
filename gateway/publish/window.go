package publish

import "time"

// A pass that follows one with responses begins pause later at the earliest and limit later at the latest, however steadily changes come. In
// between, the rest is three times what the last pass cost, its responses included: then publishing takes at most a quarter of the time, and what is cheap is
// not held back. To wait for quiet instead would make a change that meets steady churn wait for the whole limit.
const (
	pause = 10 * time.Millisecond
	limit = 100 * time.Millisecond
	// responseCost is the approximate CPU time for sending one response and reading its acknowledgement, which the streams spend after the pass.
	responseCost = 60 * time.Microsecond
)

// window decides when pending changes are published. Its zero value has seen nothing.
type window struct {
	pending bool
	// first is the time of the first pending change.
	first time.Time
	// rested is the time at which the pause after the last pass ends.
	rested time.Time
}

// changed notes a change, and reports whether it is the first that is pending.
func (w *window) changed(now time.Time) bool {
	if w.pending {
		return false
	}
	w.pending, w.first = true, now
	return true
}

// published notes that everything pending went out in a pass that began and ended then, in some responses. A pass without any needs no pause.
func (w *window) published(began, ended time.Time, responses int) {
	rest := min(3*(ended.Sub(began)+time.Duration(responses)*responseCost), limit)
	if responses > 0 {
		rest = max(rest, pause)
	}
	w.pending, w.rested = false, ended.Add(rest)
}

// due returns the time at which the pending changes are to be published: at once, unless a pass has just ended.
func (w *window) due() time.Time {
	if w.rested.After(w.first) {
		return w.rested
	}
	return w.first
}
