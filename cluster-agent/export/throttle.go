package export

import (
	"math"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/immutable"
)

// Interval is the shortest time between two publications of a record whose changes are not urgent, and the longest that such a change waits.
const Interval = 200 * time.Millisecond

// share is the part by which ready counts must move to be published as soon as Interval allows; smaller changes wait for company.
const share = 0.05

// Throttle holds the published records, and when each was published. The zero value has published nothing. It is a value: Step returns the
// next one and leaves its receiver as it was.
type Throttle struct {
	keys []string
	// entries are never changed: those that are the same belong to several throttles.
	entries []*entry
}

type entry struct {
	published model.Record
	at        time.Time
	// changedAt is the time at which the current state was first seen to differ from the published one; zero while they agree.
	changedAt time.Time
}

// Decision holds the changes to publish now, and the time to look again.
type Decision struct {
	Upserts  []model.Record
	Removals []string
	// Next is the time at which Step must be called again, with whatever the records are by then; zero when nothing is waiting.
	Next time.Time
}

// Step compares the site's records, sorted by key, with the published ones. Changes that open or close a way are published at once: new and
// removed records, ports, identities, gateways, localities, and ready counts that reach or leave zero. Verdicts and the status are published
// at once after a quiet Interval: when many gateways of a cluster fall one after the other, others hear of it in few records. Other changes
// of capacity are published when Interval has passed since the last publication (by 5 % or more) or since they were first seen (smaller
// ones), so that steady churn costs at most one publication per Interval and service, and published counts converge.
func (t Throttle) Step(current []model.Record, now time.Time) (Throttle, Decision) {
	next := Throttle{keys: t.keysOf(current)}
	var d Decision
	if immutable.Same(t.keys, next.keys) {
		next.entries = d.review(t.entries, current, now)
		return next, d
	}
	next.entries = make([]*entry, len(current))
	pair(t.keys, next.keys, func(i, j int) {
		switch {
		case j < 0:
			d.Removals = append(d.Removals, t.keys[i])
		case i < 0:
			next.entries[j] = d.publish(current[j], now)
		default:
			next.entries[j] = d.consider(t.entries[i], current[j], now)
		}
	})
	return next, d
}

// keysOf returns the records' keys: the throttle's own list if they are the same.
func (t Throttle) keysOf(current []model.Record) []string {
	keys := t.keys
	if len(keys) != len(current) {
		keys = make([]string, len(current))
		copy(keys, t.keys)
	}
	for i, r := range current {
		if i < len(t.entries) && r.Service != nil && r.Service == t.entries[i].published.Service {
			continue
		}
		if key := r.Key(); key != keys[i] {
			if immutable.Same(keys, t.keys) {
				keys = slices.Clone(keys)
			}
			keys[i] = key
		}
	}
	return keys
}

// review considers the records that have changed, or wait. It does not change the entries given.
func (d *Decision) review(entries []*entry, current []model.Record, now time.Time) []*entry {
	next := entries
	for i, e := range entries {
		if e.changedAt.IsZero() && Equal(e.published, current[i]) {
			continue
		}
		if immutable.Same(next, entries) {
			next = slices.Clone(entries)
		}
		next[i] = d.consider(e, current[i], now)
	}
	return next
}

func (d *Decision) publish(r model.Record, now time.Time) *entry {
	d.Upserts = append(d.Upserts, r)
	return &entry{published: r, at: now}
}

// consider publishes a changed record now, or remembers the time since which it waits.
func (d *Decision) consider(e *entry, r model.Record, now time.Time) *entry {
	if Equal(e.published, r) {
		return &entry{published: e.published, at: e.at}
	}
	if e.changedAt.IsZero() {
		e = &entry{published: e.published, at: e.at, changedAt: now}
	}
	due := e.at.Add(Interval)
	switch weigh(e.published, r) {
	case urgent:
		return d.publish(r, now)
	case small:
		if trailing := e.changedAt.Add(Interval); trailing.After(due) {
			due = trailing
		}
	}
	if !now.Before(due) {
		return d.publish(r, now)
	}
	if d.Next.IsZero() || due.Before(d.Next) {
		d.Next = due
	}
	return e
}

type weight int

const (
	small weight = iota
	large
	urgent
)

// weigh returns the importance of the change from a to b for importers.
func weigh(a, b model.Record) weight {
	if a.Status != nil && b.Status != nil || a.Verdicts != nil && b.Verdicts != nil || a.Global != nil && b.Global != nil {
		return large
	}
	if a.Service == nil || b.Service == nil || !sameShape(a.Service, b.Service) {
		return urgent
	}
	most := max(weighCapacity(a.Service.Capacity, b.Service.Capacity), weighCapacity(a.Service.Terminated, b.Service.Terminated))
	if !sameEndpoints(a.Service.Export, b.Service.Export) {
		// Names of single pods, in records that can be large: under churn they keep to the rate.
		most = max(most, large)
	}
	return most
}

func weighCapacity(a, b []model.Capacity) weight {
	if len(a) != len(b) {
		return urgent
	}
	most := small
	for i, was := range a {
		is := b[i]
		switch {
		case was.Locality != is.Locality || (was.Ready == 0) != (is.Ready == 0):
			return urgent
		case moved(was, is):
			most = large
		}
	}
	return most
}

// moved reports whether the share of ready workloads, or their number, changed by 5 % or more.
func moved(a, b model.Capacity) bool {
	ratio := func(part, whole uint32) float64 { return float64(part) / float64(max(whole, 1)) }
	return math.Abs(ratio(a.Ready, a.Total)-ratio(b.Ready, b.Total)) >= share ||
		a.Ready != b.Ready && math.Abs(float64(a.Ready)-float64(b.Ready)) >= share*float64(a.Ready)
}
