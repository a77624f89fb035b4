package policy

import (
	"bytes"
	"cmp"
	"encoding/json"
	"iter"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/treap"
)

// Set is an immutable collection of documents of all kinds; the zero value is empty. A successor shares the entries that did not change, so a change
// costs the same in a set of any size, up to a logarithm.
type Set struct {
	// byName has each entry under KIND NAME; byService has it under KIND NAMESPACE SERVICE NAME for the services that it is about.
	byName, byService treap.Map[*Entry]
}

// Entry is a document in a Set. It must not be modified: the same pointer means the same document.
type Entry struct {
	// Document has no Policy if the kind is unknown or the text cannot be decoded. Fields of newer releases are left out.
	Document
	Ref model.Ref
	// Err says why this release cannot enforce a stored document.
	Err error
	// text is the stored form; nil for a document that was given decoded.
	text []byte
}

// Change is a document that differs between two sets. Before is nil if it was created, After if it was deleted.
type Change struct{ Before, After *Entry }

// Ref returns the kind and name of the document.
func (c Change) Ref() model.Ref { return cmp.Or(c.After, c.Before).Ref }

// NewSet returns a set of documents.
func NewSet(documents ...Document) Set { return Set{}.With(documents...) }

// With returns the set with documents, which replace those of the same kind and name.
func (s Set) With(documents ...Document) Set {
	for _, d := range documents {
		s = s.put(d.Ref(), &Entry{Document: d, Ref: d.Ref()})
	}
	return s
}

// Store returns the set with a document in its stored form, or without it if text is nil. An unchanged text is not decoded again.
func (s Set) Store(ref model.Ref, text []byte) Set {
	if text == nil {
		return s.put(ref, nil)
	}
	if held := s.Get(ref); held != nil && held.stores(text) {
		return s
	}
	e := &Entry{Ref: ref, text: text}
	if e.Document, e.Err = ParseStored(Kind(ref.Kind), text); e.Err == nil {
		// Not Document.Validate: a stored policy with a misleading pattern stays in force.
		_, e.Err = e.Policy.Validate(nil)
	} else {
		e.Document, _ = Decode(Kind(ref.Kind), text)
	}
	return s.put(ref, e)
}

func (e *Entry) stores(text []byte) bool { return e.text != nil && bytes.Equal(e.text, text) }

// Sync returns the set with exactly the stored documents. It compares all texts, and decodes those that differ.
func (s Set) Sync(stored map[model.Ref]json.RawMessage) Set {
	for e := range s.All() {
		if text := stored[e.Ref]; !e.stores(text) {
			s = s.Store(e.Ref, text)
		}
	}
	for ref, text := range stored {
		if s.Len() == len(stored) {
			break
		}
		s = s.Store(ref, text)
	}
	return s
}

func (s Set) put(ref model.Ref, e *Entry) Set {
	name, keys := ref.Kind+sep+ref.Name, e.serviceKeys()
	for _, key := range s.byName.At(name).serviceKeys() {
		if _, stays := slices.BinarySearch(keys, key); !stays {
			s.byService = s.byService.Without(key)
		}
	}
	if e == nil {
		return Set{s.byName.Without(name), s.byService}
	}
	for _, key := range keys {
		s.byService = s.byService.With(key, e)
	}
	return Set{s.byName.With(name, e), s.byService}
}

// sep joins the parts of keys. It sorts before all characters of names.
const sep = "\x00"

// maxIndexed bounds the pairs of namespace and service that are indexed or looked up for one target, which may list 10,000 of each.
const maxIndexed = 256

// Keys returns the services of a target for lookups in an index. Any stands for all namespaces or names, and replaces lists that are too long.
func (t Target) Keys() []model.ServiceKey {
	namespaces, services := t.Namespaces, t.Services
	if len(namespaces) == 0 || len(namespaces) > maxIndexed || slices.Contains(namespaces, Any) {
		namespaces = []string{Any}
	}
	if len(services) == 0 || len(namespaces)*len(services) > maxIndexed || slices.Contains(services, Any) {
		services = []string{Any}
	}
	var out []model.ServiceKey
	for _, namespace := range namespaces {
		for _, name := range services {
			out = append(out, model.ServiceKey{Namespace: namespace, Name: name})
		}
	}
	return out
}

// WithWildcards returns the keys under which an index must list a service, so that Target.Keys finds it.
func WithWildcards(k model.ServiceKey) [4]model.ServiceKey {
	return [...]model.ServiceKey{k, {Namespace: k.Namespace, Name: Any}, {Namespace: Any, Name: k.Name}, {Namespace: Any, Name: Any}}
}

// serviceKeys returns the keys of an entry in byService, sorted; none for nil.
func (e *Entry) serviceKeys() []string {
	if e == nil {
		return nil
	}
	var out []string
	backends := mapped(diverted(e.Document), func(m diversion) Target { return TargetOf(m.to.Service()) })
	for _, t := range append(backends, e.Targets()...) {
		for _, k := range t.Keys() {
			out = append(out, e.Ref.Kind+sep+k.Namespace+sep+k.Name+sep+e.Ref.Name)
		}
	}
	return distinct(out)
}

// IndexKeys returns the number of keys under which a Set lists the document by service.
func (d Document) IndexKeys() int { return len((&Entry{Document: d}).serviceKeys()) }

// About returns the entries of a kind that may select a service of the target or send requests to one, by name. It can return more than those.
func (s Set) About(kind Kind, t Target) []*Entry {
	if !s.has(kind) {
		return nil
	}
	var prefixes []string
	for _, k := range t.Keys() {
		if k.Namespace == Any {
			return slices.Collect(s.OfKind(kind))
		}
		for _, wide := range WithWildcards(k) {
			prefix := string(kind) + sep + wide.Namespace + sep
			if k.Name != Any {
				prefix += wide.Name + sep
			}
			prefixes = append(prefixes, prefix)
		}
	}
	var out []*Entry
	for _, prefix := range distinct(prefixes) {
		for _, e := range s.byService.Prefixed(prefix) {
			out = append(out, e)
		}
	}
	slices.SortFunc(out, func(a, b *Entry) int { return a.Ref.Compare(b.Ref) })
	return slices.Compact(out)
}

func (s Set) has(kind Kind) bool {
	for range s.OfKind(kind) {
		return true
	}
	return false
}

// Len returns the number of entries.
func (s Set) Len() int { return s.byName.Len() }

// Get returns the entry of a document; nil if there is none.
func (s Set) Get(ref model.Ref) *Entry { return s.byName.At(ref.Kind + sep + ref.Name) }

// All yields all entries by kind and name, including those that cannot be decoded.
func (s Set) All() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) { s.byName.All()(func(_ string, e *Entry) bool { return yield(e) }) }
}

// OfKind yields the entries of a kind that have a Policy, by name.
func (s Set) OfKind(kind Kind) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		s.byName.Prefixed(string(kind) + sep)(func(_ string, e *Entry) bool { return e.Policy == nil || yield(e) })
	}
}

// Names returns the names of the documents of a kind, sorted.
func (s Set) Names(kind Kind) []string {
	return mapped(slices.Collect(s.OfKind(kind)), func(e *Entry) string { return e.Ref.Name })
}

// Changes returns the entries that differ from those of an earlier set, by kind and name. For a successor, the cost depends on their number.
func (s Set) Changes(before Set) []Change {
	var out []Change
	for name := range s.byName.Changed(before.byName) {
		if c := (Change{before.byName.At(name), s.byName.At(name)}); c.Before != c.After {
			out = append(out, c)
		}
	}
	return out
}

// Of returns the policies of one kind by name, for example Of[RateLimit](set).
func Of[P Policy](s Set) []P { return Values[P](slices.Collect(s.OfKind(KindOf[P]()))) }

// Values returns the policies of entries that are all of one kind.
func Values[P Policy](entries []*Entry) []P {
	return mapped(entries, func(e *Entry) P { return *any(e.Policy).(*P) })
}

// Find returns the policy of a kind and name; nil if there is none. It must not be modified.
func Find[P Policy](s Set, name string) (p *P) {
	if e := s.Get(model.Ref{Kind: string(KindOf[P]()), Name: name}); e != nil {
		p, _ = any(e.Policy).(*P)
	}
	return p
}
