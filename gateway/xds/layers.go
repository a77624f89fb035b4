package xds

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// layer holds the resources of a layered node. It is immutable.
type layer struct {
	resources resource.Set
	sum       resource.Mark
	problems  []Problem
	// shared are the layered nodes below it.
	shared []*node
	// shiftable are its nodes that have one.
	shiftable []*node
}

// flatten collects the layer of a node.
func flatten(top *node) *layer {
	l := &layer{resources: make(resource.Set, len(resource.Types))}
	seen := map[*node]bool{}
	var visit func(*node)
	visit = func(n *node) {
		l.problems = append(l.problems, n.problems...)
		for _, r := range n.resources {
			l.resources[r.typeURL] = append(l.resources[r.typeURL], r.Resource)
		}
		if n.shiftable != nil {
			l.shiftable = append(l.shiftable, n)
		}
		for _, used := range n.uses {
			if len(used.uses)+len(used.resources)+len(used.problems) == 0 && !used.layered || seen[used] {
				continue
			}
			if seen[used] = true; used.layered {
				l.shared = append(l.shared, used)
			} else {
				visit(used)
			}
		}
	}
	visit(top)
	for t, list := range l.resources {
		l.resources[t] = resource.Sorted(list)
	}
	l.sum = l.resources.Sum(nil)
	return l
}

// with returns the layer with other versions of some of its resources. The lists of other types stay shared.
func (l *layer) with(replaced []typed) *layer {
	out := *l
	out.resources = maps.Clone(l.resources)
	for _, t := range resource.Types {
		if slices.ContainsFunc(replaced, func(r typed) bool { return r.typeURL == t }) {
			out.resources[t] = slices.Clone(l.resources[t])
		}
	}
	for _, r := range replaced {
		list := out.resources[r.typeURL]
		i, _ := resource.Index(list, r.Name)
		out.sum = out.sum.Minus(list[i].Mark()).Plus(r.Mark())
		list[i] = r.Resource
	}
	return &out
}
