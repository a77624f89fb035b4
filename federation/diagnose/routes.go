package diagnose

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/view"
)

// backendsOf returns the services that get a share of a rule's requests.
func backendsOf(route policy.HTTPRouteSpec, rule policy.HTTPRouteRule) (out []model.ServiceKey) {
	for _, parent := range route.ServiceParents() {
		for _, b := range rule.BackendRefs {
			if b.Share() > 0 {
				out = append(out, model.ServiceKey{Namespace: cmp.Or(b.Namespace, parent.Namespace), Name: b.Name})
			}
		}
	}
	return out
}

// routedAway reports whether a service needs no endpoints, because each of its ports has a route and no route sends it requests.
func routedAway(policies policy.Set, s view.Service) bool {
	var unrouted []model.Port
	for _, o := range s.Offers {
		unrouted = append(unrouted, o.Ports...)
	}
	ports := len(unrouted)
	for kind, route := range policies.Routes() {
		if slices.ContainsFunc(route.Spec.Rules, func(r policy.HTTPRouteRule) bool { return slices.Contains(backendsOf(route.Spec, r), s.ServiceKey) }) {
			return false
		}
		for _, parent := range route.Spec.ServiceParents() {
			if parent.Service() == s.ServiceKey {
				unrouted = slices.DeleteFunc(unrouted, func(p model.Port) bool { return parent.Selects(kind, p) })
			}
		}
	}
	return ports > 0 && len(unrouted) == 0
}
