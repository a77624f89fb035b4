package uplink

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/run"
)

// desired is the full set of records that the cluster wants to publish, with the keys that changed since the sender last looked. Its size is
// bounded, and so is the set of changed keys: when that overflows, the sender starts a new epoch instead.
type desired struct {
	limit int
	// wake holds one token when there may be something to send.
	wake chan struct{}

	mu      sync.Mutex
	records map[string]model.Record
	spent   budget
	// over holds records that do not fit into limit or budget, at most as many as limit, which move up when there is room.
	over     map[string]waiting
	complete bool
	// changed is nil while nobody follows changes: whoever starts, starts with everything.
	changed  map[string]struct{}
	overflow bool
	// confirmed is true while an operator's confirmation covers every removal; due is closed once the federation has been told.
	confirmed bool
	due       chan struct{}
	bundle    *model.SignedBundle
	// bundles counts the calls of setBundle.
	bundles int
}

// waiting is a record for which there is no room, with its size, which is needed at each removal.
type waiting struct {
	record model.Record
	cost   spent
}

func newDesired(limit int) *desired {
	return &desired{
		limit: limit, wake: make(chan struct{}, 1),
		records: map[string]model.Record{}, over: map[string]waiting{}, spent: newBudget(),
	}
}

// poke wakes the sender; it never blocks.
func (d *desired) poke() {
	run.Signal(d.wake)
}

// change applies removals, then upserts. A record that has grown too large is withdrawn: its older state
// would mislead.
func (d *desired) change(upserts []model.Record, removals []string) {
	d.mu.Lock()
	for _, key := range removals {
		delete(d.over, key)
		if r, held := d.records[key]; held {
			d.withdraw(key)
			// A confirmation covers only what was gone when it was given.
			d.confirmed = d.confirmed && r.Service == nil
		}
	}
	if len(removals) > 0 {
		for _, key := range slices.Sorted(maps.Keys(d.over)) {
			d.put(key, d.over[key])
		}
	}
	for _, r := range upserts {
		key, w := r.Key(), waiting{r, costOf(r)}
		if d.put(key, w) {
			continue
		}
		if _, held := d.records[key]; held {
			d.withdraw(key)
		}
		if _, waits := d.over[key]; waits || len(d.over) < d.limit {
			d.over[key] = w
		}
	}
	d.mu.Unlock()
	d.poke()
}

// put adds a record if it fits; d.mu is held.
func (d *desired) put(key string, w waiting) bool {
	if _, held := d.records[key]; !held && len(d.records) >= d.limit || !d.spent.fits(key, w.cost) {
		return false
	}
	d.spent.put(key, w.cost)
	delete(d.over, key)
	d.records[key] = w.record
	d.mark(key)
	return true
}

// withdraw removes a record; d.mu is held.
func (d *desired) withdraw(key string) {
	delete(d.records, key)
	d.spent.drop(key)
	d.mark(key)
}

// mark records a changed key; d.mu is held.
func (d *desired) mark(key string) {
	if d.changed == nil || d.overflow {
		return
	}
	d.changed[key] = struct{}{}
	if len(d.changed) > d.limit {
		d.overflow = true
		clear(d.changed)
	}
}

func (d *desired) setComplete() {
	d.mu.Lock()
	d.complete = true
	d.mu.Unlock()
	d.poke()
}

func (d *desired) setBundle(b model.SignedBundle) {
	d.mu.Lock()
	d.bundle = &b
	d.bundles++
	d.mu.Unlock()
	d.poke()
}

// confirm has the next full state, which is due now, carry the operator's confirmation that every removal is meant. The channel closes when
// the state has been sent.
func (d *desired) confirm() <-chan struct{} {
	d.mu.Lock()
	d.confirmed = true
	if d.due == nil {
		d.due = make(chan struct{})
	}
	due := d.due
	d.mu.Unlock()
	d.poke()
	return due
}

// stillConfirmed reports whether nothing was withdrawn since the last confirmation.
func (d *desired) stillConfirmed() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.confirmed
}

// stated records that a full state has been sent.
func (d *desired) stated() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.due != nil {
		close(d.due)
		d.due = nil
	}
}

// bundleSince returns the bundle when it was set after the seen'th time.
func (d *desired) bundleSince(seen int) (*model.SignedBundle, int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.bundles == seen {
		return nil, seen
	}
	return d.bundle, d.bundles
}

// ready reports whether records may be sent, and whether it must be the full set: changes were lost, or a confirmation waits.
func (d *desired) ready() (complete, whole bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.complete, d.overflow || d.due != nil
}

// all returns every record, sorted by key, with whether all removals are confirmed, and follows changes from here on.
func (d *desired) all() (list []model.Record, confirmed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changed, d.overflow = map[string]struct{}{}, false
	records := slices.AppendSeq(make([]model.Record, 0, len(d.records)), maps.Values(d.records))
	sortRecords(records)
	return records, d.confirmed
}

// delta returns what changed since the last call of all or delta, sorted.
func (d *desired) delta() (upserts []model.Record, removals []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for key := range d.changed {
		if r, held := d.records[key]; held {
			upserts = append(upserts, r)
		} else {
			removals = append(removals, key)
		}
	}
	clear(d.changed)
	sortRecords(upserts)
	slices.Sort(removals)
	return upserts, removals
}

// unfollow forgets changes until the next call of all.
func (d *desired) unfollow() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changed, d.overflow = nil, false
}

func (d *desired) size() (records, over int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.records), len(d.over)
}

func sortRecords(records []model.Record) {
	slices.SortFunc(records, func(a, b model.Record) int { return strings.Compare(a.Key(), b.Key()) })
}

// has reports whether a record is to be published.
func (d *desired) has(key string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, ok := d.records[key]
	return ok
}
