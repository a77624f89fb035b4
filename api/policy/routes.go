package policy

import (
	"iter"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// IsRoute reports whether the kind is one of the routes.
func (k Kind) IsRoute() bool { return slices.Contains(routeKinds, k) }

// RoutesConnections reports whether the kind is a route for connections, as opposed to requests.
func (k Kind) RoutesConnections() bool { return k == KindTCPRoute || k == KindTLSRoute }

// Routes yields the routes of all kinds, each as an HTTPRoute of the same effect.
func (s Set) Routes() iter.Seq2[Kind, HTTPRoute] {
	return func(yield func(Kind, HTTPRoute) bool) {
		for _, kind := range routeKinds {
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
	if kind.RoutesConnections() {
		carried = p.Protocol.HasSessions()
	}
	return carried && !r.IsGateway() && (r.Port == 0 || r.Port == int32(p.Number)) && (r.SectionName == "" || r.SectionName == p.Name)
}

// IsGateway reports whether the parent is a Gateway or a ListenerSet, as opposed to a service.
func (r ParentReference) IsGateway() bool { return r.Kind == RefGateway || r.Kind == RefListenerSet }

// ServiceParents returns the parents that are services.
func (s HTTPRouteSpec) ServiceParents() []ParentReference {
	return slices.DeleteFunc(slices.Clone(s.ParentRefs), ParentReference.IsGateway)
}

func (r ParentReference) check(c *checker) {
	c.failIf(r.Group == routeGroup && !r.IsGateway(), ".group: %q is not supported for a %s: omit it", r.Group, r.Kind)
}

func checkHostnames(c *checker, parents []ParentReference, names []string) {
	c.failIf(len(names) > 0 && !slices.ContainsFunc(parents, ParentReference.IsGateway), ".hostnames applies only to Gateways: remove it, or add a Gateway to parentRefs")
	for i, name := range names {
		c.failIf(!validHostname(name), ".hostnames[%d]: %q "+notHostname, i, name)
	}
}

// Services returns the services that the route names for one of its parents: the backends, and the parent if it is one.
func (s HTTPRouteSpec) Services(parent ParentReference) (out []model.ServiceKey) {
	if !parent.IsGateway() {
		out = append(out, parent.Service())
	}
	for _, r := range s.Rules {
		for _, b := range r.backends() {
			out = append(out, b.in(parent.Namespace).Service())
		}
	}
	return out
}
