package resource

import (
	"bytes"
	"slices"
	"strings"
)

// Set has the resources of an Envoy by type URL, each list sorted by name.
type Set map[string][]*Resource

// Layers is a complete set of resources, stored so that Envoys share its large parts. A resource that stands in several
// layers is the same in all.
type Layers []Set

// Find returns a resource by type and name, or nil.
func (l Layers) Find(typeURL, name string) *Resource {
	for _, one := range l {
		list := one[typeURL]
		if i, ok := Index(list, name); ok {
			return list[i]
		}
	}
	return nil
}

// Of returns the resources of a type, each once, layer by layer.
func (l Layers) Of(typeURL string) []*Resource {
	var out []*Resource
	for i, one := range l {
		for _, r := range one[typeURL] {
			if l[:i].Find(typeURL, r.Name) == nil {
				out = append(out, r)
			}
		}
	}
	return out
}

// DetachedRoutes returns the route configurations that the proxy has taken out of a listener.
func (l Layers) DetachedRoutes(listener string) []*Resource {
	found := l.Find(ListenerType, listener)
	if found == nil {
		return nil
	}
	return slices.DeleteFunc(l.Of(RouteType), func(r *Resource) bool {
		return !strings.Contains(r.Name, DetachedVariant) || !bytes.Contains(found.Body.GetValue(), []byte(r.Name))
	})
}

// Merged returns the set as a single layer.
func (l Layers) Merged() Set {
	out := make(Set, len(Types))
	for _, t := range Types {
		out[t] = Sorted(l.Of(t))
	}
	return out
}

// Sorted sorts a list by name, in place, and keeps the first resource of each name.
func Sorted(list []*Resource) []*Resource {
	slices.SortStableFunc(list, func(a, b *Resource) int { return strings.Compare(a.Name, b.Name) })
	return slices.CompactFunc(list, func(a, b *Resource) bool { return a.Name == b.Name })
}

// Index returns the index of a resource in a list that is sorted by name, and whether it is there.
func Index(list []*Resource, name string) (int, bool) {
	return slices.BinarySearchFunc(list, name, func(r *Resource, name string) int {
		return strings.Compare(r.Name, name)
	})
}

// Differing visits each key that two sorted lists do not have as the same pointer. The entry of a list without the key
// is nil.
func Differing[T any](prev, next []*T, key func(*T) string, visit func(was, is *T)) {
	for len(prev)+len(next) > 0 {
		switch {
		case len(prev) > 0 && len(next) > 0 && prev[0] == next[0]:
			prev, next = prev[1:], next[1:]
		case len(next) == 0 || len(prev) > 0 && key(prev[0]) < key(next[0]):
			visit(prev[0], nil)
			prev = prev[1:]
		case len(prev) == 0 || key(prev[0]) > key(next[0]):
			visit(nil, next[0])
			next = next[1:]
		default:
			visit(prev[0], next[0])
			prev, next = prev[1:], next[1:]
		}
	}
}
