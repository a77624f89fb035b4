package xds

import (
	"maps"
	"math"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	localratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

const routeLimits = "hanse.route_limits"

func routeLimitsFilter() *hcmv3.HttpFilter {
	return conf.HTTPFilter(routeLimits, &localratelimitv3.LocalRateLimit{StatPrefix: "unlimited"})
}

// exemptionNotes begins the name of the note that sourcesFilter leaves about the Unlimited clients of an Ingress.
const exemptionNotes = "unlimited_"

// limitHost applies the rate limits of a host's Ingresses. The virtual host has the buckets, so that all paths of an
// Ingress share them, and markLimited selects them.
func limitHost(host *routev3.VirtualHost, rules []snapshot.CallRule) {
	var limits []snapshot.Limit
	var owners []string
	for _, rule := range rules {
		if slices.Contains(owners, rule.Route) {
			continue
		}
		for _, l := range rule.Limits() {
			limits = append(limits, l)
			owners = append(owners, rule.Route)
		}
	}
	if len(limits) == 0 {
		return
	}
	filter := limiter("ingress_objects", limits)
	route := noteAction("route", routeLimits, "route", "")
	route.GetMetadata().Source = routev3.RateLimit_Action_MetaData_ROUTE_ENTRY
	exemption := noteAction("exemption", conf.RBACFilter, exemptionNotes+selectionNote, unmatched)
	for i, owner := range owners {
		filter.RateLimits[i].Actions = append(filter.RateLimits[i].Actions, route, exemption)
		filter.Descriptors[i].Entries = append(filter.Descriptors[i].Entries,
			&ratelimitv3.RateLimitDescriptor_Entry{Key: "route", Value: owner},
			&ratelimitv3.RateLimitDescriptor_Entry{Key: "exemption", Value: unmatched})
	}
	filter.FilterEnforced = allCalls()
	// This bucket gets the requests that no limit counts.
	filter.TokenBucket = bucket(snapshot.Limit{Requests: math.MaxUint32, Burst: math.MaxUint32, Every: 1000})
	if host.TypedPerFilterConfig == nil {
		host.TypedPerFilterConfig = map[string]*anypb.Any{}
	}
	host.TypedPerFilterConfig[routeLimits] = conf.Pack(filter)
}

// markLimited names the owner of a route's buckets in its metadata.
func markLimited(r *routev3.Route, owner string) {
	notes := map[string]*structpb.Struct{
		routeLimits: {Fields: map[string]*structpb.Value{"route": structpb.NewStringValue(owner)}},
	}
	maps.Copy(notes, r.GetMetadata().GetFilterMetadata())
	r.Metadata = &corev3.Metadata{FilterMetadata: notes}
}
