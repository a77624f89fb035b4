package kube

import (
	"maps"
	"reflect"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/gatewayapi"
)

// routes is the part of the index for Gateway API. A route is sent in one update with the Services that it names, so a new backend is never unknown.
type routes struct {
	// tables are in the order of gatewayapi.RouteKinds.
	tables []*table[*unstructured.Unstructured, gatewayapi.Route]
	grants *table[*unstructured.Unstructured, gatewayapi.Grant]
	// changed is set when told may be out of date. That is nil until there is a route.
	changed bool
	told    *policy.RouteObjects
	// services are the Services that told names.
	services map[model.ServiceKey]bool
	// listed caches list.
	listed []gatewayapi.Route
}

func newRoutes() *routes {
	r := &routes{}
	r.grants = newTable(gatewayapi.ReadGrant, func(objectKey, *gatewayapi.Grant, *gatewayapi.Grant) { r.changed = true })
	for _, k := range gatewayapi.RouteKinds {
		r.tables = append(r.tables, newTable(k.ReadRoute, func(_ objectKey, was, is *gatewayapi.Route) {
			r.listed, r.changed = nil, r.changed || was == nil || is == nil || !reflect.DeepEqual(was.Object, is.Object)
		}))
	}
	return r
}

func (r *routes) list() []gatewayapi.Route {
	if r.listed == nil {
		for _, t := range r.tables {
			for _, k := range slices.SortedFunc(maps.Keys(t.held), objectKey.compare) {
				r.listed = append(r.listed, t.held[k])
			}
		}
	}
	return r.listed
}

// settleRoutes returns the routes if they have changed, and marks the Services that they newly name.
func (x *index) settleRoutes() *policy.RouteObjects {
	r := x.routes
	if !r.changed {
		return nil
	}
	before := r.services
	r.changed, r.told = false, gatewayapi.Collect(r.told, r.list(), slices.Collect(maps.Values(r.grants.held)))
	r.services = gatewayapi.Services(r.told)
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
	add := func(k gatewayapi.Kind, held holder) {
		source := k.Source(s.cfg.Objects, s.cfg.Client.CoreV1().RESTClient(), s.cfg.Clock)
		out = append(out, kind{resource: k.String(), source: source, held: held, optional: true, custom: true})
	}
	for i, k := range gatewayapi.RouteKinds {
		add(k, s.index.routes.tables[i])
	}
	add(gatewayapi.GrantKind, s.index.routes.grants)
	return out
}

// Routes returns the route objects that concern the mesh, with their present status. The list is immutable, and the same one until an object changes.
func (s *Source) Routes() []gatewayapi.Route {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index.routes.list()
}
