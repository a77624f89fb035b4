package policy

import (
	"iter"

	"github.com/hanse-mesh/hanse/api/model"
)

// Routes yields the routes of all kinds, each as an HTTPRoute of the same effect.
func (s Set) Routes() iter.Seq2[Kind, HTTPRoute] {
	return func(yield func(Kind, HTTPRoute) bool) {
		for _, kind := range []Kind{KindHTTPRoute, KindGRPCRoute, KindTCPRoute} {
			for e := range s.OfKind(kind) {
				if r, ok := e.Policy.(interface{ HTTP() HTTPRoute }); ok && !yield(kind, r.HTTP()) {
					return
				}
			}
		}
	}
}

// HTTP returns the route itself, so that all kinds of route have this method.
func (p HTTPRoute) HTTP() HTTPRoute { return p }

// Selects reports whether a route of a kind applies to a port of the parent service.
func (r ParentReference) Selects(kind Kind, p model.Port) bool {
	carried := p.Protocol.IsHTTP()
	if kind == KindTCPRoute {
		carried = p.Protocol.HasSessions()
	}
	return carried && (r.Port == 0 || r.Port == int32(p.Number)) && (r.SectionName == "" || r.SectionName == p.Name)
}
