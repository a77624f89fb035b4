package reflex

import (
	"slices"
	"time"
)

// flight has the times at which the requests in flight began, in order.
type flight []time.Time

// take adds a request, or removes the one that began nearest to the reported time. Only ages matter, so requests need
// no identifiers.
func (f *flight) take(r Report, now time.Time) {
	// Ends can be lost, for example in a hot restart.
	const most = 100_000
	if r.Stage == Began {
		*f = append((*f)[len(*f)/most:], now)
		return
	}
	all, began := *f, now.Add(-r.Took)
	at := len(all) - all.since(began)
	if at == len(all) || at > 0 && began.Sub(all[at-1]) < all[at].Sub(began) {
		at--
	}
	if at >= 0 {
		*f = slices.Delete(all, at, at+1)
	}
}

// since returns the number of requests that began at a time or later.
func (f flight) since(t time.Time) int {
	older, _ := slices.BinarySearchFunc(f, t, time.Time.Compare)
	return len(f) - older
}

func (f flight) olderThan(age time.Duration, now time.Time) int {
	return len(f) - f.since(now.Add(-age))
}

// pending counts the requests in flight that have begun since some time.
type pending int

func (p *pending) take(r Report, since, now time.Time) {
	switch {
	case r.Rule.Refuses():
	case r.Stage == Began:
		*p++
	case r.Stage == Ended && now.Add(Tick-r.Took).After(since):
		*p = max(0, *p-1)
	}
}
