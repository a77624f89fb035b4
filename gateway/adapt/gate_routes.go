package adapt

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/hanse-mesh/hanse/gateway/reflex"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// gate has the resources that the routes of a served port need for reflex.Rules.
type gate struct {
	// name is that of reflex.Name.
	name string
	// cluster and endpoints are the copies of originals.
	originals          [2]*resource.Resource
	cluster, endpoints *resource.Resource
}

func hasGates(j job) bool {
	return j.facts.Reports != "" && (j.purpose == resource.ForInbound || j.purpose == resource.ForGateway)
}

// addGateRoutes replaces the route to the application with reflex.Rules.
func addGateRoutes(j job) {
	hosts := j.routes.GetVirtualHosts()
	if len(hosts) != 1 || len(hosts[0].GetRoutes()) == 0 {
		return
	}
	host := hosts[0]
	last := len(host.GetRoutes()) - 1
	application := host.GetRoutes()[last]
	cluster := application.GetRoute().GetCluster()
	fromEnvoys := cluster != "" && !strings.HasSuffix(cluster, resource.ClientsHTTP)
	if !fromEnvoys || !proto.Equal(application.GetMatch(), conf.AnyPath()) {
		return
	}
	j.gate = &gate{name: reflex.Name(cluster, j.name)}

	// The policies move to the host. Otherwise each route would have rate limits of its own.
	if host.TypedPerFilterConfig == nil {
		host.TypedPerFilterConfig = map[string]*anypb.Any{}
	}
	maps.Copy(host.TypedPerFilterConfig, application.GetTypedPerFilterConfig())
	application.TypedPerFilterConfig = nil
	host.Routes = host.Routes[:last]
	for _, r := range host.GetRoutes() {
		if r.GetDirectResponse() != nil {
			skipRateLimits(r)
		}
	}
	for i := range reflex.Rules {
		host.Routes = append(host.Routes, j.gateRoute(&reflex.Rules[i], application))
	}
}

// skipRateLimits keeps a refused attempt from using up a token.
func skipRateLimits(r *routev3.Route) {
	if r.TypedPerFilterConfig == nil {
		r.TypedPerFilterConfig = map[string]*anypb.Any{}
	}
	for _, name := range []string{conf.LimitFilter, conf.TrialLimitFilter} {
		r.TypedPerFilterConfig[name] = conf.Pack(&routev3.FilterConfig{Disabled: true})
	}
}

func (j job) gateRoute(rule *reflex.Rule, application *routev3.Route) *routev3.Route {
	own := string(j.facts.Cluster)
	r := proto.CloneOf(application)
	r.RequestHeadersToRemove = append(r.RequestHeadersToRemove, reflex.FromHeader)
	r.ResponseHeadersToRemove = append(r.ResponseHeadersToRemove, reflex.RefusedHeader)
	if rule.When != reflex.Quiet {
		r.RequestHeadersToRemove = append(r.RequestHeadersToRemove, reflex.PinnedHeader, reflex.RefusedHeader)
	}
	to := r.GetRoute()
	if rule.Action != reflex.Bypass && rule.Action != reflex.Forward {
		to.ClusterSpecifier = &routev3.RouteAction_Cluster{Cluster: j.gate.name}
	}
	switch rule.Action {
	case reflex.Refuse:
		r = refusal(reflex.CauseDown + own)
	case reflex.RefuseOptional:
		r = refusal(reflex.CauseFailing + own)
	case reflex.Decline:
		r = refusal(reflex.CauseDeclined + own)
	case reflex.AdmitGuest:
		// Each priority has a circuit breaker, and no other effect.
		to.Priority = corev3.RoutingPriority_HIGH
	case reflex.Probe:
		// Unlike the route's timeout, this one ends with the response's headers.
		to.RetryPolicy = cmp.Or(to.GetRetryPolicy(), &routev3.RetryPolicy{})
		to.RetryPolicy.PerTryTimeout = durationpb.New(reflex.ProbeTimeout)
		for _, h := range refusalHeaders(reflex.CauseProbe + own) {
			h.Header.Value = "%CEL(response.code >= 500 ? '" + h.GetHeader().GetValue() + "' : '')%"
			r.ResponseHeadersToAdd = append(r.ResponseHeadersToAdd, h)
		}
	case reflex.Bypass, reflex.Forward, reflex.Admit:
	}
	// A first attempt counts, or a client could escape this cluster's limits by making its application fail.
	if rule.Refuses() && !rule.SendsAway() {
		skipRateLimits(r)
	}
	r.Name = rule.RouteName(j.gate.name)
	r.Match = ruleMatch(rule, j.gate.name, own)
	return r
}

func refusal(value string) *routev3.Route {
	r := conf.DirectResponse(nil, 503, "hanse: the workload refuses requests that can be retried elsewhere\n")
	r.ResponseHeadersToAdd = refusalHeaders(value)
	return r
}

func refusalHeaders(value string) []*corev3.HeaderValueOption {
	return []*corev3.HeaderValueOption{
		conf.SetHeader(conf.NotReachedHeader, "true"), conf.SetHeader(reflex.RefusedHeader, value),
	}
}

func ruleMatch(rule *reflex.Rule, gate, cluster string) *routev3.RouteMatch {
	m := conf.AnyPath()
	if rule.When != reflex.Always {
		open := uint32(reflex.Open.Percent[rule.When]) //nolint:gosec // It is a percentage.
		m.RuntimeFraction = &corev3.RuntimeFractionalPercent{
			RuntimeKey: rule.When.Key(gate), DefaultValue: &typev3.FractionalPercent{Numerator: open},
		}
	}
	matchers := traitMatchers(cluster)
	for _, trait := range slices.Sorted(maps.Keys(matchers)) {
		if rule.With&trait != 0 {
			m.Headers = append(m.Headers, matchers[trait])
		} else if rule.Without&trait != 0 {
			m.Headers = append(m.Headers, inverted(matchers[trait]))
		}
	}
	if rule.First > 0 || rule.Last > 0 {
		m.Headers = append(m.Headers, inRange(conf.AttemptHeader, int64(rule.First), int64(rule.Last)))
	}
	return m
}

func traitMatchers(cluster string) map[reflex.Traits]*routev3.HeaderMatcher {
	return map[reflex.Traits]*routev3.HeaderMatcher{
		reflex.Movable:     isPresent(reflex.FromHeader),
		reflex.Pinned:      isPresent(reflex.PinnedHeader),
		reflex.Large:       inRange("content-length", reflex.LargeBody+1, 0),
		reflex.Sized:       isPresent("content-length"),
		reflex.Typed:       isPresent("content-type"),
		reflex.Message:     hasPattern("content-type", `.*[/+](grpc|json|xml|x-protobuf|x-www-form-urlencoded).*`),
		reflex.Upgrade:     isPresent("upgrade"),
		reflex.Safe:        conf.SafeMethod(),
		reflex.Local:       hasPrefix(reflex.FromHeader, reflex.From(cluster)),
		reflex.Shifted:     hasSuffix(reflex.FromHeader, reflex.ShiftedSuffix),
		reflex.Home:        contains(reflex.FromHeader, "/"+cluster+"/"),
		reflex.Refused:     isPresent(reflex.RefusedHeader),
		reflex.RefusedHere: hasSuffix(reflex.RefusedHeader, "/"+cluster),
		reflex.Optional:    hasPattern(reflex.RefusedHeader, "("+reflex.CauseFailing+"|"+reflex.CauseFull+").*"),
	}
}

// gateCopies returns the clusters and endpoints of all gates. The other resources must have been adapted.
func (r round) gateCopies() resource.Set {
	out := resource.Set{}
	for _, e := range r.entries[resource.RouteType] {
		if e.gate == nil {
			continue
		}
		name := reflex.Original(e.gate.name)
		e.gate.copyFrom(r.find(resource.ClusterType, name).result, r.find(resource.EndpointType, name).result)
		if e.gate.cluster != nil {
			out[resource.ClusterType] = append(out[resource.ClusterType], e.gate.cluster)
		}
		if e.gate.endpoints != nil {
			out[resource.EndpointType] = append(out[resource.EndpointType], e.gate.endpoints)
		}
	}
	return out
}

func (g *gate) copyFrom(cluster, endpoints *resource.Resource) {
	originals := [2]*resource.Resource{cluster, endpoints}
	if cluster == nil || g.originals == originals {
		return
	}
	g.originals = originals
	body := proto.CloneOf(cluster.Body)
	conf.Rewrite(body, &clusterv3.Cluster{}, func(c *clusterv3.Cluster) {
		// Both count into the same statistics.
		c.AltStatName = cmp.Or(c.GetAltStatName(), c.GetName())
		c.Name = g.name
		for _, limits := range c.GetCircuitBreakers().GetThresholds() {
			guests := proto.CloneOf(limits)
			guests.Priority = corev3.RoutingPriority_HIGH
			c.CircuitBreakers.Thresholds = append(c.CircuitBreakers.Thresholds, guests)
		}
	})
	g.cluster = resource.Versioned(g.name, body)
	if endpoints != nil {
		body = proto.CloneOf(endpoints.Body)
		conf.Extend(body, &endpointv3.ClusterLoadAssignment{ClusterName: g.name})
		g.endpoints = resource.Versioned(g.name, body, g.cluster.Version)
	}
}
