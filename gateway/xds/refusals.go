package xds

import (
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/reflex"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// allowRefusals lets servers refuse a cluster's requests if the failover policy does: see gateway/reflex. Under a retry
// budget, a refused request might get no retry.
func (b *builder) allowRefusals(c *clusterv3.Cluster, sp *snapshot.ServicePort, a route.Assignment) {
	switch own := b.site().cluster; {
	case !a.Adaptive || retryOf(sp).Budget != nil:
	case a.AtHome:
		c.Metadata = fromMetadata(reflex.FromHomes(own, []model.ClusterName{own}, false))
	default:
		c.Metadata = fromMetadata(reflex.From(own))
	}
}

// retryOf returns the retry settings of a service port's TrafficPolicy.
func retryOf(sp *snapshot.ServicePort) policy.TrafficRetry {
	if sp.Traffic == nil || sp.Traffic.Retry == nil {
		return policy.TrafficRetry{}
	}
	return *sp.Traffic.Retry
}

// fromMetadata returns the metadata of a cluster whose requests have a value of reflex.FromHeader.
func fromMetadata(value string) *corev3.Metadata {
	from := conf.TextField(reflex.MetadataField, value)
	return &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{reflex.MetadataKey: from}}
}

// pinRoutes forbids refusals on the routes of a rule for which snapshot.PinnedBecause has a reason, and for its
// canary, whose rollout must see its failures.
func pinRoutes(routes []*routev3.Route, sp *snapshot.ServicePort, rule policy.HTTPRouteRule) []*routev3.Route {
	pin := conf.SetHeader(reflex.PinnedHeader, "true")
	pinned := snapshot.PinnedBecause(rule, retryOf(sp)) != ""
	for _, r := range routes {
		if r.GetRoute() == nil || sp.External != nil {
			continue
		}
		if pinned {
			r.RequestHeadersToAdd = append(slices.Clip(r.RequestHeadersToAdd), pin)
		}
		shares := r.GetRoute().GetWeightedClusters().GetClusters()
		if at, ok := snapshot.Canary(rule); ok && len(shares) == len(rule.BackendRefs) {
			shares[at].RequestHeadersToAdd = append(slices.Clip(shares[at].RequestHeadersToAdd), pin)
		}
	}
	return routes
}
