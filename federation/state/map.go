package state

import (
	"iter"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/treap"
)

// Map holds objects by name. It is immutable and shares its parts, so the cost of a write does not grow with the number of policies, although every write
// publishes a new View.
type Map[V any] = treap.Map[V]

// RefMap is a Map by kind and name.
type RefMap[V any] struct{ kinds Map[Map[V]] }

// Of returns the entries of one kind.
func (m RefMap[V]) Of(kind string) Map[V] { return m.kinds.At(kind) }

// Len returns the number of entries.
func (m RefMap[V]) Len() int {
	n := 0
	for _, of := range m.kinds.All() {
		n += of.Len()
	}
	return n
}

// Get returns the value of an object, and whether there is one.
func (m RefMap[V]) Get(ref model.Ref) (V, bool) { return m.Of(ref.Kind).Get(ref.Name) }

// At returns the value of an object, or the zero value.
func (m RefMap[V]) At(ref model.Ref) V { return m.Of(ref.Kind).At(ref.Name) }

// With returns the map with a value added or replaced.
func (m RefMap[V]) With(ref model.Ref, value V) RefMap[V] {
	return RefMap[V]{m.kinds.With(ref.Kind, m.Of(ref.Kind).With(ref.Name, value))}
}

// Without returns the map without an object.
func (m RefMap[V]) Without(ref model.Ref) RefMap[V] {
	if rest := m.Of(ref.Kind).Without(ref.Name); rest.Len() > 0 {
		return RefMap[V]{m.kinds.With(ref.Kind, rest)}
	}
	return RefMap[V]{m.kinds.Without(ref.Kind)}
}

// All yields the entries in the order of model.Ref.Compare.
func (m RefMap[V]) All() iter.Seq2[model.Ref, V] {
	return func(yield func(model.Ref, V) bool) {
		for kind, of := range m.kinds.All() {
			for name, value := range of.All() {
				if !yield(model.Ref{Kind: kind, Name: name}, value) {
					return
				}
			}
		}
	}
}

// Changed is Map.Changed for all kinds.
func (m RefMap[V]) Changed(before RefMap[V]) iter.Seq[model.Ref] {
	return func(yield func(model.Ref) bool) {
		for kind := range m.kinds.Changed(before.kinds) {
			for name := range m.Of(kind).Changed(before.Of(kind)) {
				if !yield(model.Ref{Kind: kind, Name: name}) {
					return
				}
			}
		}
	}
}
