package xds

import (
	"cmp"
	"slices"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// Envoy loads a whole route configuration for each change, and an ingress may have thousands of rules in one. So the
// default retries have no second route for GET and HEAD: the virtual host has their policy, and a request header that
// Envoy's router consumes adds the condition for these methods.
const (
	retryOnHeader = "x-envoy-retry-on"
	retryOnIfSafe = "%CEL(request.method == 'GET' || request.method == 'HEAD' ? 'reset' : '')%"
)

// compact removes from the routes of a rulePort what their virtual host and route configuration provide.
func compact(routes []*routev3.Route, sp *snapshot.ServicePort) []*routev3.Route {
	rule, safe := sp.Rules[0].Rule, conf.SafeMethod()
	// A match of headers cannot name :method, so only methodRoutes has added it.
	ofSafe := func(h *routev3.HeaderMatcher) bool { return proto.Equal(h, safe) }
	defaults := rule.Retry == nil && (sp.Traffic == nil || sp.Traffic.Retry == nil)
	routes = slices.DeleteFunc(routes, func(r *routev3.Route) bool { return defaults && slices.ContainsFunc(r.GetMatch().GetHeaders(), ofSafe) })
	for _, r := range routes {
		to := r.GetRoute()
		if to == nil {
			continue
		}
		r.ResponseHeadersToRemove = slices.DeleteFunc(slices.Clone(r.ResponseHeadersToRemove), func(name string) bool {
			return name == conf.NotReachedHeader
		})
		if shares := to.GetWeightedClusters().GetClusters(); len(rule.BackendRefs) == 1 && len(rule.BackendRefs[0].Filters) == 0 && rule.SessionPersistence == nil {
			to.ClusterSpecifier = &routev3.RouteAction_Cluster{Cluster: shares[0].GetName()}
		}
		if to.GetRetryPolicy() == conf.DefaultRetry {
			to.RetryPolicy = nil
		} else if to.GetRetryPolicy().GetRetryOn() == "" {
			to.RetryPolicy, r.RequestHeadersToRemove = cmp.Or(to.GetRetryPolicy(), &routev3.RetryPolicy{}), append(slices.Clip(r.RequestHeadersToRemove), retryOnHeader)
		}
	}
	return routes
}
