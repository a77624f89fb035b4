package catalog

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// Verify checks a record's signature and decodes it. The record is the caller's to change.
type Verify func(origin model.ClusterName, r model.SignedRecord) (model.Record, error)

// Open reports whether membership and rules, as they are now, let this cluster see a service of another one.
type Open func(origin model.ClusterName, service model.ServiceKey) bool

// Imports holds the records that one cluster has of the others: those that a node lets it see, verified, and as far as the rules that the
// cluster knows itself open them. Unlike a Catalog it is fed by one session at a time, whose node decides what is sent: a full state of the
// version that is held replaces it, because the node's filter may have changed. Services that vanish in a mass are held for a while: see
// holdFor.
type Imports struct {
	verify  Verify
	open    Open
	limits  Limits
	origins map[model.ClusterName]*imported
	// sorted caches the values of origins, by name.
	sorted []*imported
	// offers is the result of Offers.
	offers uint64
}

type imported struct {
	name       model.ClusterName
	version    model.Version
	producedAt time.Time
	// confirmedAt is the time, by this process's clock, at which the version or producedAt last advanced.
	confirmedAt time.Time
	instance    string
	bytes       int
	records     map[string]entry
	gone        gone
	// dropped is true when the node sends nothing of the origin any more; the origin is removed with its last hold.
	dropped bool
	// elsewhere is true once the node has sent an older full state: what is held came from another node, whose filter may have been different,
	// and this node's deltas do not continue it.
	elsewhere bool
	// exported caches export until the next change, and keys those of records, sorted, until one comes or goes.
	exported *Imported
	keys     []string
}

// NewImports returns imports that hold nothing.
func NewImports(l Limits, verify Verify, open Open) *Imports {
	return &Imports{verify: sharing(verify), open: open, limits: l.withDefaults(), origins: map[model.ClusterName]*imported{}}
}

// Offers counts the changes that Apply has made to the offered services. Changes of how much of them is ready do not count.
func (i *Imports) Offers() uint64 { return i.offers }

// Apply takes a batch in; now is this process's clock. gap is true when a batch before it is missing: the origin must be requested in full. A
// state older than the held one is ignored: it comes from a node that lags behind, which has to state the origin in full once it has caught
// up. On an error nothing has changed.
func (i *Imports) Apply(b model.Batch, now time.Time) (changed, gap bool, err error) {
	held := i.origins[b.Origin]
	switch {
	case held == nil && len(i.origins) >= i.limits.Origins:
		return false, false, fmt.Errorf("origin %s is refused: %d origins are held already", b.Origin, len(i.origins))
	case held != nil && b.To.Compare(held.version) < 0:
		held.elsewhere = held.elsewhere || b.Full
		return false, false, nil
	case b.Full && held == nil && len(b.Upserts) == 0:
		return false, false, nil
	case b.Full:
		return i.replace(b, held, now)
	case held == nil || held.dropped || held.elsewhere || b.From != held.version || held.otherWriter(b):
		return false, true, nil
	case b.To == held.version:
		held.confirm(b, now)
		return false, false, nil
	}
	if err := held.grown(b).check(b.Origin, i.limits); err != nil {
		return false, false, err
	}
	vanished := i.removed(b, held)
	for _, key := range b.Removals {
		held.bytes -= size(held.records[key].newest())
		delete(held.records, key)
		held.keys = nil
		i.offers++
	}
	i.take(held, held, b, now)
	held.gone.vanish(vanished, b, i.limits, now)
	return len(b.Upserts)+len(b.Removals) > 0, false, nil
}

// otherWriter reports whether a batch comes from another process than the state that is held.
func (o *imported) otherWriter(b model.Batch) bool {
	return b.Instance != "" && o.instance != "" && b.Instance != o.instance
}

// confirm notes the time of a batch that is not older than what is held. The origin's clock says only that this is a new sign of life: it may
// be hours off, so that ages are counted on this process's own.
func (o *imported) confirm(b model.Batch, now time.Time) {
	if !b.ProducedAt.After(o.producedAt) && b.To == o.version {
		return
	}
	o.producedAt, o.confirmedAt = b.ProducedAt, now
	if o.exported != nil {
		o.exported.ProducedAt, o.exported.ConfirmedAt = b.ProducedAt, now
	}
}

// replace replaces an origin's records by a full state; held is the state before, whose unchanged records need not be verified again.
func (i *Imports) replace(b model.Batch, held *imported, now time.Time) (changed, gap bool, err error) {
	next := &imported{name: b.Origin, records: make(map[string]entry, len(b.Upserts)), gone: gone{}}
	if err := next.grown(b).check(b.Origin, i.limits); err != nil {
		return false, false, err
	}
	if held == nil {
		held = next
	}
	var vanished vanishing
	if b.To.Incarnation == held.version.Incarnation {
		next.producedAt, next.confirmedAt, next.version, next.gone = held.producedAt, held.confirmedAt, held.version, held.gone
		// After a restore no node knows the origin's last epoch, so two copies of an agent can use one version for different states.
		if b.To != held.version || held.otherWriter(b) {
			vanished = i.missing(b, held)
		}
	}
	i.take(next, held, b, now)
	next.gone.vanish(vanished, b, i.limits, now)
	i.origins[b.Origin], i.sorted = next, nil
	i.offers++
	return true, false, nil
}

// take brings an origin to the batch's version and records.
func (i *Imports) take(to, before *imported, b model.Batch, now time.Time) {
	for _, r := range b.Upserts {
		next := before.lookup(r.Key).take(b.Origin, r, i.verify)
		was, there := to.records[r.Key]
		to.bytes += size(r) - size(was.newest())
		if to.records[r.Key] = next; !there {
			to.keys = nil
		}
		if !was.offersAs(next) {
			i.offers++
		}
	}
	to.confirm(b, now)
	to.version, to.instance = b.To, b.Instance
	to.exported = i.amended(to, b)
}

// amended derives the result of export after a batch from the one before; it is nil when that is not possible.
func (i *Imports) amended(o *imported, b model.Batch) *Imported {
	before := o.exported
	if before == nil || o.keys == nil || len(o.gone) > 0 || len(before.Records) != len(o.keys) || len(before.Refused) > 0 {
		return nil
	}
	next := *before
	next.Version, next.Instance, next.Records = o.version, o.instance, slices.Clone(before.Records)
	for _, r := range b.Upserts {
		e := o.records[r.Key]
		at, known := slices.BinarySearch(o.keys, r.Key)
		if !known || r.Key == model.GatewaysKey || e.inForce == nil || e.refused != nil || !i.opens(b.Origin, e.inForce.decoded) {
			return nil
		}
		next.Records[at] = &e.inForce.decoded
	}
	return &next
}

// lookup returns what is in force under a key, held or not.
func (o *imported) lookup(key string) entry {
	if e, ok := o.records[key]; ok {
		return e
	}
	return o.gone.held(key)
}

func (o *imported) grown(b model.Batch) extent {
	return extent{len(o.records), o.bytes}.after(b, func(key string) (model.SignedRecord, bool) {
		held, ok := o.records[key]
		return held.newest(), ok
	})
}

// Reverify verifies all records of an origin again, after its key has changed or become known.
func (i *Imports) Reverify(origin model.ClusterName) {
	o := i.origins[origin]
	if o == nil {
		return
	}
	o.exported = nil
	for key, r := range o.records {
		next := r.again(origin, i.verify)
		o.bytes += size(next.newest()) - size(r.newest())
		o.records[key] = next
	}
	for key, v := range o.gone {
		v.entry = v.entry.again(origin, i.verify)
		if o.gone[key] = v; v.entry.inForce == nil {
			delete(o.gone, key)
		}
	}
}

// Imported is one origin's verified records.
type Imported struct {
	Origin     model.ClusterName
	Version    model.Version
	ProducedAt time.Time
	// ConfirmedAt is the time, by this process's clock, at which the origin last gave a sign of life; it survives a restart by Marshal.
	ConfirmedAt time.Time
	// Instance is the process that published it.
	Instance string
	// Records are sorted by key. One that has not changed is the same in the next list.
	Records []*model.Record
	// Relays are the origin's gateways that accept tunnels, even if it offers no service.
	Relays []model.Gateway
	// Refused lists the refused records, with the reasons. An older state of the same record may stay in force.
	Refused []model.SiteProblem
	// Held says which of Records vanished in a mass and until when they stay; HeldRecords counts them.
	Held        []string
	HeldRecords int
}

// All returns the records held, by origin. The slices are shared with later calls: do not change them.
func (i *Imports) All() []Imported {
	out := make([]Imported, 0, len(i.origins))
	for o := range i.Each {
		out = append(out, *o)
	}
	return out
}

// Each visits what All returns, without copies. They are valid until the next change.
func (i *Imports) Each(visit func(*Imported) bool) {
	if i.sorted == nil {
		i.sorted = slices.SortedFunc(maps.Values(i.origins), func(a, b *imported) int { return strings.Compare(string(a.name), string(b.name)) })
	}
	for _, o := range i.sorted {
		if o.exported == nil {
			e := i.export(o.name, o)
			o.exported = &e
		}
		if !visit(o.exported) {
			return
		}
	}
}

func (i *Imports) export(name model.ClusterName, o *imported) Imported {
	if o.keys == nil {
		o.keys = slices.Sorted(maps.Keys(o.records))
	}
	out := Imported{
		Origin: name, Version: o.version, ProducedAt: o.producedAt, ConfirmedAt: o.confirmedAt, Instance: o.instance,
		Records: make([]*model.Record, 0, len(o.records)+len(o.gone)), Held: o.gone.texts(name),
	}
	for _, key := range o.keys {
		r := o.records[key]
		if r.inForce != nil && i.opens(name, r.inForce.decoded) {
			out.Records = append(out.Records, &r.inForce.decoded)
		}
		if r.refused != nil {
			out.Refused = append(out.Refused, r.problem(name, key))
		}
	}
	if r := o.records[model.GatewaysKey].inForce; r != nil {
		out.Relays = model.RelayAddresses(r.decoded.Gateways)
	}
	for key, v := range o.gone {
		if v.hold == nil {
			continue
		}
		out.Records = append(out.Records, &v.entry.inForce.decoded)
		if key != model.GatewaysKey {
			out.HeldRecords++
		}
	}
	if !slices.ContainsFunc(out.Records, func(r *model.Record) bool { return r.Service != nil }) {
		// The node may tell of an origin for its verdicts alone: its gateways lead nowhere then.
		out.Records = slices.DeleteFunc(out.Records, func(r *model.Record) bool { return r.Key() == model.GatewaysKey })
	}
	out.Refused = model.SortProblems(out.Refused)
	if len(o.gone) > 0 {
		slices.SortFunc(out.Records, func(a, b *model.Record) int { return strings.Compare(a.Key(), b.Key()) })
	}
	return out
}

// opens reports whether a record may be used here: a node that lags behind may tell more than the rules open, and nobody tells an agent
// that was away what they have closed.
func (i *Imports) opens(origin model.ClusterName, r model.Record) bool {
	return r.Service == nil || i.open(origin, r.Service.Service)
}
