// Package treap owns an immutable sorted map whose versions share their unchanged parts.
package treap

import (
	"hash/maphash"
	"iter"
	"strings"
)

// Map is an immutable map, sorted by name. The zero value is empty. A changed map shares all but O(log n) of its nodes with the original.
//
// It is a treap whose priorities are hashes of the names: equal maps have equal shapes, whatever their history.
type Map[V any] struct {
	root *node[V]
	size int
}

type node[V any] struct {
	*entry[V]
	left, right *node[V]
}

type entry[V any] struct {
	name     string
	priority uint64
	value    V
}

// shapeSeed keeps chosen names from unbalancing a tree. Like the seed of a built-in map, it affects no result.
var shapeSeed = maphash.MakeSeed()

// Len returns the number of entries.
func (m Map[V]) Len() int { return m.size }

// Get returns the value of a name, and whether there is one.
func (m Map[V]) Get(name string) (value V, found bool) {
	for n := m.root; n != nil; {
		switch {
		case name == n.name:
			return n.value, true
		case name < n.name:
			n = n.left
		default:
			n = n.right
		}
	}
	return value, false
}

// At returns the value of a name, or the zero value.
func (m Map[V]) At(name string) V {
	value, _ := m.Get(name)
	return value
}

// With returns the map with a value added or replaced.
func (m Map[V]) With(name string, value V) Map[V] {
	if _, found := m.Get(name); !found {
		m.size++
	}
	return Map[V]{m.root.insert(&entry[V]{name, maphash.String(shapeSeed, name), value}), m.size}
}

// Without returns the map without a name.
func (m Map[V]) Without(name string) Map[V] {
	if _, found := m.Get(name); !found {
		return m
	}
	return Map[V]{join(m.root.split(name)), m.size - 1}
}

// All yields the entries in the order of their names.
func (m Map[V]) All() iter.Seq2[string, V] {
	return m.Prefixed("")
}

// Prefixed yields, in order, the entries whose names have a prefix.
func (m Map[V]) Prefixed(prefix string) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) { m.root.walk(prefix, yield) }
}

// Names returns the names, sorted.
func (m Map[V]) Names() []string {
	out := make([]string, 0, m.size)
	for name := range m.All() {
		out = append(out, name)
	}
	return out
}

// Values returns the values in the order of their names.
func (m Map[V]) Values() []V {
	out := make([]V, 0, m.size)
	for _, value := range m.All() {
		out = append(out, value)
	}
	return out
}

// Changed yields, in order, the names that were added, removed or written again between two maps. It skips the nodes that they share, so for two versions of
// one map its cost depends on the changes alone.
func (m Map[V]) Changed(before Map[V]) iter.Seq[string] {
	return func(yield func(string) bool) { differ(m.root, before.root, yield) }
}

func (e *entry[V]) above(other *entry[V]) bool {
	return e.priority > other.priority || e.priority == other.priority && e.name < other.name
}

func (n *node[V]) insert(e *entry[V]) *node[V] {
	switch {
	case n == nil || e.above(n.entry):
		left, right := n.split(e.name)
		return &node[V]{e, left, right}
	case e.name == n.name:
		return &node[V]{e, n.left, n.right}
	case e.name < n.name:
		return &node[V]{n.entry, n.left.insert(e), n.right}
	default:
		return &node[V]{n.entry, n.left, n.right.insert(e)}
	}
}

// split returns the entries before a name and those after it.
func (n *node[V]) split(name string) (left, right *node[V]) {
	switch {
	case n == nil:
		return nil, nil
	case name == n.name:
		return n.left, n.right
	case name < n.name:
		left, right = n.left.split(name)
		return left, &node[V]{n.entry, right, n.right}
	default:
		left, right = n.right.split(name)
		return &node[V]{n.entry, n.left, left}, right
	}
}

// join merges two trees, where all names of left come before those of right.
func join[V any](left, right *node[V]) *node[V] {
	switch {
	case left == nil:
		return right
	case right == nil:
		return left
	case left.above(right.entry):
		return &node[V]{left.entry, left.left, join(left.right, right)}
	default:
		return &node[V]{right.entry, join(left, right.left), right.right}
	}
}

func (n *node[V]) walk(prefix string, yield func(string, V) bool) bool {
	for n != nil && !strings.HasPrefix(n.name, prefix) {
		if prefix < n.name {
			n = n.left
		} else {
			n = n.right
		}
	}
	return n == nil || n.left.walk(prefix, yield) && yield(n.name, n.value) && n.right.walk(prefix, yield)
}

func differ[V any](a, b *node[V], yield func(string) bool) bool {
	if a == b {
		return true
	}
	if a == nil || b != nil && b.above(a.entry) {
		a, b = b, a
	}
	// If b has a's root, it is b's root too.
	left, right := b.split(a.name)
	return differ(a.left, left, yield) && (b != nil && a.entry == b.entry || yield(a.name)) && differ(a.right, right, yield)
}
