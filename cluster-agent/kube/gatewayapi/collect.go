package gatewayapi

import (
	"reflect"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/immutable"
)

// State has the objects as the API server has them, with their present statuses. Its parts are immutable, and stay the same until an object changes.
type State struct {
	// Routes are sorted by Route.Compare.
	Routes  []*Route
	Ingress *Ingress
}

// Collect returns the successor of a cluster's routes, which shares the unchanged ones. It returns before, which is nil at first, if nothing has changed.
func (s State) Collect(before *policy.RouteObjects, grants []Grant) *policy.RouteObjects {
	var old policy.RouteObjects
	if before != nil {
		old = *before
	}
	out := &policy.RouteObjects{Gateways: s.Ingress.objects, BackendTLS: s.Ingress.backendTLS}
	rest := old.List
	for _, r := range s.Routes {
		for len(rest) > 0 && compareRoutes(rest[0], &r.Object) < 0 {
			rest = rest[1:]
		}
		o := r.Object
		switch o.Parents, o.Granted = s.Ingress.ownParents(r), r.granted(grants); {
		case len(o.Parents) == 0:
		case len(rest) > 0 && sameRoute(rest[0], &o):
			out.List = append(out.List, rest[0])
		default:
			out.List = append(out.List, new(o))
		}
	}
	if len(s.Ingress.routes) > 0 {
		out.List = append(out.List, s.Ingress.routes...)
		slices.SortStableFunc(out.List, compareRoutes)
	}
	if slices.Equal(old.List, out.List) && slices.Equal(old.Gateways, out.Gateways) && reflect.DeepEqual(old.BackendTLS, out.BackendTLS) {
		return before
	}
	out.Former = former(old.Former, out.List)
	return out
}

// sameRoute compares rules by identity, which Route.Succeeds preserves.
func sameRoute(a, b *policy.RouteObject) bool {
	return compareRoutes(a, b) == 0 && a.Generation == b.Generation && a.Created.Equal(b.Created) && immutable.Same(a.Rules, b.Rules) &&
		a.LocalBackends == b.LocalBackends &&
		slices.Equal(a.Hostnames, b.Hostnames) && slices.Equal(a.Parents, b.Parents) && reflect.DeepEqual(a.Granted, b.Granted)
}

func (r *Route) granted(grants []Grant) (out []policy.BackendReference) {
	for _, b := range r.remote {
		if permitted(grants, reference{string(r.Object.Kind), model.ServiceKey{Namespace: r.Object.Namespace}}, reference{b.Kind, b.Service()}) {
			out = append(out, b)
		}
	}
	return out
}

// former adds the service parents of HTTP and gRPC routes to a list.
func former(before []policy.RouteParent, routes []*policy.RouteObject) []policy.RouteParent {
	out, known := slices.Clip(before), map[policy.RouteParent]bool{}
	for _, p := range before {
		known[p] = true
	}
	for _, o := range routes {
		for _, p := range o.Parents {
			if !p.IsGateway() && !o.Kind.RoutesConnections() && !known[p] {
				known[p], out = true, append(out, p)
			}
		}
	}
	return out
}

// Services returns the cluster's own Services that are parents or permitted backends.
func Services(routes *policy.RouteObjects) map[model.ServiceKey]bool {
	out := map[model.ServiceKey]bool{}
	for _, o := range routes.All() {
		for _, p := range o.Parents {
			if p.Kind == policy.RefService {
				out[p.Service()] = true
			}
			for _, b := range o.Backends() {
				if b.Kind == policy.RefService && o.Permits(p, b) {
					out[b.Service()] = true
				}
			}
		}
	}
	return out
}
