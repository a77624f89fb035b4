package kube

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
)

type routeTable = table[*unstructured.Unstructured, *gatewayapi.Route]

// routes is the part of the index for Gateway API. A route is sent in one update with the Services that it names, so a new backend is never unknown.
type routes struct {
	// tables are in the order of gatewayapi.RouteKinds.
	tables  []*routeTable
	tls     *routeTable
	grants  *table[*unstructured.Unstructured, gatewayapi.Grant]
	ingress *ingress
	// gatewayParents is Config.Ingress.
	gatewayParents bool
	// changed is set when told may be out of date. That is nil until there is a route or a Gateway.
	changed bool
	told    *policy.RouteObjects
	// services are the Services that told names.
	services map[model.ServiceKey]bool
	// sorted has the routes of all tables, and listed caches a copy of it.
	sorted, listed []*gatewayapi.Route
	documents      routeDocuments
}

func newRoutes() *routes {
	r := &routes{ingress: newIngress()}
	r.grants = newTable(gatewayapi.ReadGrant, func(objectKey, *gatewayapi.Grant, *gatewayapi.Grant) { r.changed = true; r.ingress.touch() })
	for _, k := range gatewayapi.RouteKinds {
		r.tables = append(r.tables, r.newTable(k))
	}
	r.tls = r.newTable(gatewayapi.TLSRouteKind)
	return r
}

func (r *routes) newTable(k gatewayapi.Kind) *routeTable {
	return newTable(func(u *unstructured.Unstructured) (*gatewayapi.Route, bool) { return k.ReadRoute(u, r.gatewayParents) }, r.routeChanged)
}

func (r *routes) routeChanged(_ objectKey, was, is **gatewayapi.Route) {
	i, _ := slices.BinarySearchFunc(r.sorted, *cmp.Or(was, is), (*gatewayapi.Route).Compare)
	switch r.listed = nil; {
	case was == nil:
		r.sorted, r.changed = slices.Insert(r.sorted, i, *is), true
	case is == nil:
		r.sorted, r.changed = slices.Delete(r.sorted, i, i+1), true
	default:
		r.sorted[i], r.changed = *is, (*is).Succeeds(*was) || r.changed
	}
}

// settleRoutes returns the routes if they have changed, and marks the Services that they newly name. They wait with the Gateways, or a route could take
// effect before its backend's TLS policy.
func (x *index) settleRoutes() *policy.RouteObjects {
	r := x.routes
	if !r.changed || r.ingress.waiting {
		return nil
	}
	next := gatewayapi.State{Routes: r.sorted, Ingress: r.ingress.resolved}.Collect(r.told, r.grants.values())
	if r.changed = false; next == r.told {
		return nil
	}
	before := r.services
	r.told, r.services = next, gatewayapi.Services(next)
	for k := range r.services {
		if !before[k] {
			x.activateMesh()
			x.touch(k)
		}
	}
	return r.told
}

func (s *Source) routeKinds() (out []kind) {
	if s.cfg.Objects == nil {
		return nil
	}
	for i, k := range gatewayapi.RouteKinds {
		out = append(out, s.objectKind(k, s.index.routes.tables[i]))
	}
	return append(append(out, s.objectKind(gatewayapi.GrantKind, s.index.routes.grants)), s.ingressKinds()...)
}

// objectKind returns a kind of Gateway API. With an ingress, one that may not be read is waited for: proxies keep their configuration instead of getting
// a part of it.
func (s *Source) objectKind(k gatewayapi.Kind, held holder) kind {
	return kind{resource: k.String(), source: k.Source(s.cfg.Objects, s.cfg.Client.CoreV1().RESTClient(), s.cfg.Clock), held: held, optional: !s.cfg.Ingress, custom: true}
}

// GatewayAPI returns the objects of Gateway API; zero until the first update.
func (s *Source) GatewayAPI() gatewayapi.State {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.sent {
		return gatewayapi.State{}
	}
	r := s.index.routes
	if r.listed == nil {
		r.listed = slices.Clone(r.sorted)
	}
	return gatewayapi.State{Routes: r.listed, Ingress: r.ingress.resolved}
}
