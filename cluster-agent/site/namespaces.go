package site

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/codec"
	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
)

// noteNamespaces adds the namespaces of an update that is about to be applied, and reports whether one is new. None is
// removed while the agent runs, so that a workload which returns finds its routes in place.
func (f *siteFacts) noteNamespaces(u source.Update) bool {
	before := len(f.namespaces)
	note := func(namespace string) {
		if namespace != "" && len(f.namespaces) <= codec.MaxLocalNamespaces {
			f.namespaces[namespace] = true
		}
	}
	for _, w := range u.Upserts {
		note(w.Namespace)
		if w.Egress != nil {
			note(w.Egress.Namespace)
		}
	}
	for _, e := range u.Exports {
		note(e.Service.Namespace)
	}
	if u.Capture != nil {
		for path := range u.Capture.Services.Changed(f.capture.Services) {
			if s := u.Capture.Services.At(path); s != nil {
				note(s.Key.Namespace)
			}
		}
	}
	return len(f.namespaces) > before
}

// reportNamespaces asks the federation for the policies of the site's namespaces; c.mu is held. Until all sources have
// reported, these are the namespaces of the cached state.
func (c *Core) reportNamespaces() {
	switch {
	case !c.facts.complete():
		c.namespaces = c.viewProto.GetSelectedFor().GetNames()
	case len(c.facts.namespaces) > codec.MaxLocalNamespaces:
		c.namespaces = []string{policy.Any}
	default:
		c.namespaces = slices.Sorted(maps.Keys(c.facts.namespaces))
	}
	if c.out.Namespaces != nil {
		c.out.Namespaces(c.namespaces)
	}
}

// lacksPolicies reports whether a node selected a state's policies before it knew all of the site's namespaces; c.mu
// is held. The node then sends another state.
func (c *Core) lacksPolicies(p *hansev1.State) bool {
	basis := p.GetSelectedFor()
	return basis != nil && slices.ContainsFunc(c.namespaces, func(namespace string) bool {
		_, found := slices.BinarySearch(basis.GetNames(), namespace)
		return !found
	})
}

// awaitsPolicies reports whether the agent's first configuration has to wait for that state; c.mu is held. Envoys that
// outlived the last agent would otherwise lose their routes for a moment.
func (c *Core) awaitsPolicies() bool {
	return !c.configured && !c.session.since.IsZero() && c.session.past == nil && c.lacksPolicies(c.viewProto)
}
