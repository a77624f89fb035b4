package xds

import (
	"math"
	"slices"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	localratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

const routeLimits = "hanse.route_limits"

func routeLimitsFilter() *hcmv3.HttpFilter {
	return conf.HTTPFilter(routeLimits, &localratelimitv3.LocalRateLimit{StatPrefix: "unlimited"})
}

// hostLimits are the rate limits of a host's Ingresses. The virtual host has the buckets, so that all paths of an
// Ingress share them, and each route has the actions that select its own.
type hostLimits struct {
	filter  *localratelimitv3.LocalRateLimit
	actions map[*policy.IngressSettings][]*routev3.RateLimit
}

func limitsOfHost(rules []snapshot.CallRule) hostLimits {
	var limits []snapshot.Limit
	var owners []*policy.IngressSettings
	for _, rule := range rules {
		if slices.Contains(owners, rule.Ingress) {
			continue
		}
		for _, l := range rule.Limits() {
			limits = append(limits, l)
			owners = append(owners, rule.Ingress)
		}
	}
	if len(limits) == 0 {
		return hostLimits{}
	}
	filter := limiter("ingress_objects", limits)
	actions := map[*policy.IngressSettings][]*routev3.RateLimit{}
	for i, owner := range owners {
		if len(owner.Unlimited) > 0 {
			exempt(filter.RateLimits[i], filter.Descriptors[i], owner)
		}
		actions[owner] = append(actions[owner], filter.RateLimits[i])
	}
	filter.RateLimits = nil
	filter.FilterEnforced = allCalls()
	// This bucket gets the requests that no limit counts.
	filter.TokenBucket = bucket(snapshot.Limit{Requests: math.MaxUint32, Burst: math.MaxUint32, Every: 1000})
	return hostLimits{filter: filter, actions: actions}
}

// exempt makes a limit ignore the Unlimited clients of an Ingress.
func exempt(count *routev3.RateLimit, d *ratelimitv3.LocalRateLimitDescriptor, s *policy.IngressSettings) {
	entry := &ratelimitv3.RateLimitDescriptor_Entry{Key: "client", Value: "counted"}
	d.Entries = append(d.Entries, entry)
	others := &matcherv3.AddressMatcher{InvertMatch: true}
	for _, r := range cidrRanges(s.Unlimited) {
		others.Ranges = append(others.Ranges,
			&xdscorev3.CidrRange{AddressPrefix: r.GetAddressPrefix(), PrefixLen: r.GetPrefixLen()})
	}
	count.Actions = append(count.Actions, &routev3.RateLimit_Action{
		ActionSpecifier: &routev3.RateLimit_Action_RemoteAddressMatch_{
			RemoteAddressMatch: &routev3.RateLimit_Action_RemoteAddressMatch{
				DescriptorKey:   entry.GetKey(),
				DescriptorValue: entry.GetValue(),
				AddressMatcher:  others,
			},
		},
	})
}

// count applies the limits of an Ingress, which may be nil, to one of its routes.
func (h hostLimits) count(r *routev3.Route, s *policy.IngressSettings) {
	if to := r.GetRoute(); to != nil {
		to.RateLimits = h.actions[s]
	}
}

func (h hostLimits) addTo(host *routev3.VirtualHost) {
	if h.filter == nil {
		return
	}
	if host.TypedPerFilterConfig == nil {
		host.TypedPerFilterConfig = map[string]*anypb.Any{}
	}
	host.TypedPerFilterConfig[routeLimits] = conf.Pack(h.filter)
}
