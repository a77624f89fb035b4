// Package feed owns the updates that a node sends to one importer: which records of the other origins it may see, and which batch leads it
// from the state that it has to the one that is held now.
//
// It is pure; its owner serialises access.
package feed

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"github.com/hanse-mesh/hanse/api/codec"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/catalog"
)

// FreshEvery is the shortest time between two updates that only confirm an origin.
const FreshEvery = 2 * time.Second

// lostRevision is equal to no filter's revision.
const lostRevision = -1

// Source is the catalog from which updates are made.
type Source interface {
	// SharedSince is catalog.Catalog's.
	SharedSince(origin model.ClusterName, have model.Version) (model.Batch, bool)
	// Origin is catalog.Catalog's.
	Origin(origin model.ClusterName) (catalog.Origin, bool)
}

// Feed holds the state of other origins that one importer has been sent.
type Feed struct {
	source Source
	// told is sorted by name. It is contiguous, because Confirm reads all of it.
	told []toldOrigin
}

// New returns the feed of an importer that knows nothing.
func New(s Source) *Feed { return &Feed{source: s} }

// Told lists the origins that the importer may know of, by name.
func (d *Feed) Told() []model.ClusterName {
	out := make([]model.ClusterName, len(d.told))
	for i := range d.told {
		out[i] = d.told[i].name
	}
	return out
}

func (d *Feed) place(origin model.ClusterName) (int, bool) {
	return sort.Find(len(d.told), func(i int) int { return cmp.Compare(origin, d.told[i].name) })
}

// of returns an origin's entry, or nil. It is valid until an entry is added or removed.
func (d *Feed) of(origin model.ClusterName) *toldOrigin {
	if at, ok := d.place(origin); ok {
		return &d.told[at]
	}
	return nil
}

// keep adds or replaces an origin's entry.
func (d *Feed) keep(t *toldOrigin) {
	if at, ok := d.place(t.name); ok {
		d.told[at] = *t
	} else {
		d.told = slices.Insert(d.told, at, *t)
	}
}

// toldOrigin is one origin as the agent knows it. It is small, because nodes have one for each pair of clusters.
type toldOrigin struct {
	name    model.ClusterName
	terms   terms
	version model.Version
	// instance is the process that published the state. Two may have said different things under one version.
	instance   string
	producedAt time.Time
	// keys are the records that the agent holds, sorted. Without services or verdicts among them it does not know the origin at all. A GlobalRecord counts as verdicts.
	keys               []string
	services, verdicts int
	// relay is set if its gateways have a relay. That makes the origin known too.
	relay bool
}

// known reports whether the agent knows the origin.
func (t *toldOrigin) known() bool { return t != nil && (t.services+t.verdicts > 0 || t.relay) }

// Update is the news of an origin for an importer: a batch, that it sees nothing of it any more, nothing, or first the one and then the
// other. Both are sent when the origin itself withdraws the last record: the importer may hold what vanishes in a mass, and the batch says
// whether that was confirmed.
type Update struct {
	Batch   *model.Batch
	Dropped bool
}

// Follow returns what has changed for the agent since the last update of the origin, and counts it as sent.
func (d *Feed) Follow(f Filter) Update {
	told := d.of(f.Origin.Name)
	held, ok := d.source.Origin(f.Origin.Name)
	if told != nil && !held.Verdicts {
		// Sees concerns only verdicts, and changes with every join.
		told.terms.seesRevision = f.SeesRevision
	}
	switch {
	case told == nil || !told.terms.equal(f.terms()):
		return d.Restate(f, false)
	case ok && held.Instance != told.instance:
		// The state that was sent has lost a tie: it is not the one that is held, and a change of that one does not continue it.
		return d.Restate(f, false)
	case held.SharesAs(told.version, told.instance):
		return Update{}
	}
	b, newer := d.source.SharedSince(f.Origin.Name, told.version)
	switch {
	case !newer:
		return Update{}
	case b.Full || b.To.Incarnation != f.Origin.Incarnation:
		return d.Restate(f, false)
	}
	return d.advance(f, told, b)
}

// Refresh returns a confirmation of the origin's state if the agent's last update of it is a while ago.
func (d *Feed) Refresh(held catalog.Origin) Update {
	if told := d.of(held.Name); told.known() && told.current(held) {
		if b := told.confirm(held); !b.ProducedAt.IsZero() {
			return Update{Batch: &b}
		}
	}
	return Update{}
}

// Confirm visits a batch without records for each origin that the agent knows, by name. Its ProducedAt is zero unless Refresh would have returned it.
// held is a recent result of the catalog's Origins. It returns the origins that have changed without an update: their next Follow confirms them.
func (d *Feed) Confirm(held []catalog.Origin, visit func(model.Batch)) (changed []model.ClusterName) {
	for i := range d.told {
		told := &d.told[i]
		for len(held) > 0 && held[0].Name < told.name {
			held = held[1:]
		}
		switch {
		case len(held) == 0 || held[0].Name != told.name || !told.known():
		case told.current(held[0]):
			visit(told.confirm(held[0]))
		default:
			visit(model.Batch{Origin: told.name})
			changed = append(changed, told.name)
		}
	}
	return changed
}

// current reports whether the agent has all that it may see of the held state.
func (t *toldOrigin) current(held catalog.Origin) bool {
	return t.terms.revision != lostRevision && held.SharesAs(t.version, t.instance)
}

// confirm returns the batch that leads a current agent to the held state, and counts it as sent. It has only the origin's name if it is not due.
func (t *toldOrigin) confirm(held catalog.Origin) model.Batch {
	b := model.Batch{Origin: held.Name}
	if held.ProducedAt.Sub(t.producedAt) >= FreshEvery {
		b.From, b.To, b.ProducedAt, b.Instance = t.version, held.Version, held.ProducedAt, held.Instance
		t.apply(b)
	}
	return b
}

// Restate returns the full state that the filter admits; with force even if the agent should have it. An origin of which the store holds
// nothing may be one that this node has not heard of yet: the agent keeps what it has.
func (d *Feed) Restate(f Filter, force bool) Update {
	told := d.of(f.Origin.Name)
	known, same := told.known(), told != nil && told.terms.equal(f.terms())
	b, ok := d.source.SharedSince(f.Origin.Name, model.Version{})
	if !ok || b.To.Incarnation != f.Origin.Incarnation {
		return d.Forget(f.Origin.Name, false)
	}
	next := &toldOrigin{name: f.Origin.Name, terms: f.terms(), version: b.To, instance: b.Instance, producedAt: b.ProducedAt}
	// Gateways stay behind the last service that the origin withdraws, since the agent may hold it; they go with the next full state.
	gateways := same && told.services > 0 || slices.ContainsFunc(b.Upserts, func(r model.SignedRecord) bool { return f.service(r.Key) })
	upserts := b.Upserts
	b.Upserts = nil
	for _, r := range upserts {
		if f.keep(r, gateways) {
			next.add(r)
			b.Upserts = append(b.Upserts, r)
		}
	}
	defer d.keep(next)
	switch {
	case !next.known() && known && same:
		next.drop()
		return Update{Batch: &b, Dropped: true}
	case !next.known():
		next.drop()
		return Update{Dropped: known || force}
	case known && !force && told.version == next.version && told.instance == next.instance && slices.Equal(told.keys, next.keys):
		if told.terms.revision == lostRevision {
			next.terms.revision = lostRevision
		}
		return Update{}
	}
	return Update{Batch: &b}
}

// advance returns the change that leads from the agent's state to the store's.
func (d *Feed) advance(f Filter, told *toldOrigin, b model.Batch) Update {
	out := b
	out.From, out.Upserts, out.Removals = told.version, nil, nil
	known := told.known()
	for _, r := range b.Upserts {
		switch {
		case f.keep(r, told.services > 0):
			if !known || told.services == 0 && f.service(r.Key) {
				// The agent knows nothing of the origin yet, or not its gateways.
				return d.Restate(f, false)
			}
			out.Upserts = append(out.Upserts, r)
		case told.has(r.Key):
			out.Removals = append(out.Removals, r.Key)
		}
	}
	for _, key := range b.Removals {
		if told.has(key) {
			out.Removals = append(out.Removals, key)
		}
	}
	if known && len(out.Upserts)+len(out.Removals) == 0 && b.ProducedAt.Sub(told.producedAt) < FreshEvery {
		// Nothing that the agent may see has changed: what follows will lead on from the version that it holds.
		return Update{}
	}
	told.apply(out)
	switch {
	case !known:
		return Update{}
	case !told.known():
		told.drop()
		return Update{Batch: &out, Dropped: true}
	}
	return Update{Batch: &out}
}

// Forget drops an origin that is no member any more; with force the agent is told in any case.
func (d *Feed) Forget(origin model.ClusterName, force bool) Update {
	known := d.of(origin).known()
	if at, ok := d.place(origin); ok {
		d.told = slices.Delete(d.told, at, at+1)
	}
	return Update{Dropped: force || known}
}

// Lost records that an update could not be sent: the next change is sent in full.
func (d *Feed) Lost(origin model.ClusterName) {
	if told := d.of(origin); told != nil {
		told.terms.revision = lostRevision
	}
}

func (t *toldOrigin) apply(b model.Batch) {
	for _, key := range b.Removals {
		if at, has := slices.BinarySearch(t.keys, key); has {
			t.keys = slices.Delete(t.keys, at, at+1)
			t.count(key, -1)
			t.relay = t.relay && key != model.GatewaysKey
		}
	}
	for _, r := range b.Upserts {
		t.add(r)
	}
	t.version, t.instance, t.producedAt = b.To, b.Instance, b.ProducedAt
}

func (t *toldOrigin) has(key string) bool {
	_, has := slices.BinarySearch(t.keys, key)
	return has
}

func (t *toldOrigin) add(r model.SignedRecord) {
	if at, has := slices.BinarySearch(t.keys, r.Key); !has {
		t.keys = slices.Insert(t.keys, at, r.Key)
		t.count(r.Key, 1)
	}
	if r.Key == model.GatewaysKey {
		t.relay = codec.OffersRelay(r.Record)
	}
}

func (t *toldOrigin) count(key string, by int) {
	if _, ok := model.CutVerdictKey(key); ok || key == model.GlobalKey {
		t.verdicts += by
	} else if key != model.GatewaysKey {
		t.services += by
	}
}

// drop records that the agent was told to forget the origin.
func (t *toldOrigin) drop() { t.keys, t.services, t.verdicts, t.relay = nil, 0, 0, false }
