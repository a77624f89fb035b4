package xds

import (
	"cmp"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// nowhere is the name of no cluster. Requests to it get 500, or UNAVAILABLE.
const nowhere = "nowhere"

// routesTo returns the routes for calls to a service port: those of HTTPRoutes, or without any, those to its own cluster.
func routesTo(sp *snapshot.ServicePort) []*routev3.Route {
	if len(sp.Rules) == 0 {
		return steerRoutes(conf.DefaultRoutes(sp.SNI), sp, policy.HTTPRouteRule{})
	}
	var out []*routev3.Route
	for i := range sp.Rules {
		r := &sp.Rules[i]
		out = append(out, steerRoutes(ruleRoutes(sp, r), sp, r.Rule)...)
	}
	return append(out,
		conf.DirectResponse(conf.AnyPath(), 404,
			"hanse: no rule of a route to "+sp.Service.String()+" covers this call\n"))
}

// hostTo is callHost by HTTPRoutes.
func hostTo(sp *snapshot.ServicePort, domains ...string) *routev3.VirtualHost {
	host := callHost(sp.SNI, domains...)
	if ownRoutes(sp) {
		host.Routes = routesTo(sp)
	}
	if sp.Affinity {
		host.Routes = callsByCaller(host.Routes)
		host.RequestHeadersToAdd = append(host.RequestHeadersToAdd, conf.SetHeader(conf.AffinityHeader, ownCallerName))
	}
	return host
}

// clusterOf returns the name of the Envoy cluster of a backend.
func clusterOf(to snapshot.Backend) string {
	name := cmp.Or(to.SNI, nowhere)
	if len(to.Clusters) > 0 {
		name += "|" + strings.Join(to.Clusters, ",")
	}
	if to.Protocol != "" {
		name += "|+" + string(to.Protocol)
	}
	if to.TLS != nil {
		name += "|+tls"
	}
	if to.Sticky {
		name += "|+sticky"
	}
	return name
}

// inClusters returns the part of an assignment that some clusters serve.
func inClusters(a route.Assignment, clusters []string) route.Assignment {
	var out route.Assignment
	for _, p := range a.Priorities {
		p.Groups = slices.DeleteFunc(slices.Clone(p.Groups), func(g route.Group) bool { return !slices.Contains(clusters, string(g.Cluster)) })
		if len(p.Groups) > 0 {
			out.Priorities = append(out.Priorities, p)
		}
	}
	return out
}

// ruleRoutes returns the routes of one rule.
func ruleRoutes(sp *snapshot.ServicePort, r *snapshot.CallRule) []*routev3.Route {
	var out []*routev3.Route
	shares, grpc := sharesOf(r), r.Kind == policy.KindGRPCRoute || sp.Port.Protocol == model.ProtocolGRPC
	if grpc && len(shares) == 0 {
		shares = []*routev3.WeightedCluster_ClusterWeight{{Name: nowhere, Weight: u32(1)}}
	}
	for _, path := range pathCases(r.Match, r.Rule) {
		match := func() *routev3.RouteMatch { return matchOf(path, r.Match) }
		switch {
		case r.Rule.Filter(policy.FilterRedirect) != nil:
			out = append(out, redirect(sp, r, path, match()))
		case r.Rule.DirectResponse != nil:
			out = append(out, directResponse(r.Rule, match()))
		case len(shares) == 0:
			out = append(out,
				conf.DirectResponse(match(), 500,
					"hanse: "+string(r.Kind)+" "+r.Route+" sends this call to no backend\n"))
		default:
			for _, to := range methodRoutes(r.Match.Method, match) {
				forward(r, path, shares, to)
				if grpc {
					// Envoy translates 503 to UNAVAILABLE, but 500 to UNKNOWN.
					to.GetRoute().ClusterNotFoundResponseCode = routev3.RouteAction_SERVICE_UNAVAILABLE
				}
				out = append(out, persistent(to, sp.Service, r.Rule.SessionPersistence)...)
			}
		}
	}
	return withCORS(out, r)
}

// methodRoutes is conf.DefaultRoutes for the calls that a match covers: those with a safe method are repeated more
// readily.
func methodRoutes(method string, match func() *routev3.RouteMatch) []*routev3.Route {
	switch method {
	case "GET", "HEAD":
		return []*routev3.Route{conf.RouteTo(nowhere, match(), conf.DefaultSafeRetry)}
	case "":
		safe := match()
		safe.Headers = append(safe.Headers, conf.SafeMethod())
		return []*routev3.Route{
			conf.RouteTo(nowhere, safe, conf.DefaultSafeRetry), conf.RouteTo(nowhere, match(), conf.DefaultRetry),
		}
	}
	return []*routev3.Route{conf.RouteTo(nowhere, match(), conf.DefaultRetry)}
}

// forward completes the route of a rule whose calls are sent on.
func forward(r *snapshot.CallRule, path pathCase, shares []*routev3.WeightedCluster_ClusterWeight, to *routev3.Route) {
	a := to.GetRoute()
	a.ClusterSpecifier = &routev3.RouteAction_WeightedClusters{WeightedClusters: &routev3.WeightedCluster{Clusters: shares}}
	a.ClusterNotFoundResponseCode = routev3.RouteAction_INTERNAL_SERVER_ERROR
	a.RequestMirrorPolicies = mirrors(r)
	a.PrefixRewrite = path.rewrite
	host := policy.SetHost(r.Rule.Filters)
	if f := r.Rule.Filter(policy.FilterRewrite); f != nil {
		host = cmp.Or(host, f.URLRewrite.Hostname)
		if p := f.URLRewrite.Path; p != nil && p.Type == policy.ReplaceFullPath {
			a.RegexRewrite = wholePath(p, r.Match)
		}
	}
	if host != "" {
		a.HostRewriteSpecifier = &routev3.RouteAction_HostRewriteLiteral{HostRewriteLiteral: host}
	}
	requests, responses := headerChanges(r.Rule.Filters)
	to.RequestHeadersToAdd, to.RequestHeadersToRemove = requests.add, requests.remove
	to.ResponseHeadersToAdd, to.ResponseHeadersToRemove = responses.add, append(to.ResponseHeadersToRemove, responses.remove...)
	if r.Rule.Retry != nil {
		retryAs(a, r.Rule.Retry)
		repeatByPolicy(to)
	}
	limitTime(to, r.Rule)
}

// retryAs sets the further attempts that a rule has for its calls.
func retryAs(a *routev3.RouteAction, r *policy.HTTPRouteRetry) {
	safe := a.GetRetryPolicy().GetRetryOn() == conf.RetrySafeOn
	p := retries(&policy.TrafficRetry{Attempts: r.Attempts}, safe)
	if a.RetryPolicy = p; p == nil {
		return
	}
	if r.Backoff != "" {
		first := policy.Duration(r.Backoff).Length()
		p.RetryBackOff = &routev3.RetryPolicy_RetryBackOff{BaseInterval: duration(first), MaxInterval: duration(10 * first)}
	}
	if safe && len(r.Codes) > 0 {
		p.RetryOn += ",retriable-status-codes"
		for _, code := range r.Codes {
			p.RetriableStatusCodes = append(p.RetriableStatusCodes, uint32(code))
		}
	}
}

// limitTime sets the timeouts that a rule has, of which 0s turns one off. It must follow every change of the retry policy.
func limitTime(to *routev3.Route, r policy.HTTPRouteRule) {
	if r.Timeouts == nil {
		return
	}
	a := to.GetRoute()
	request, attempt := r.Limits()
	if attempt > 0 && to.GetMetadata().GetFilterMetadata()[conf.RepeatsKey] == nil {
		markRetries(to, "timed")
	}
	if r.Timeouts.Request != "" {
		a.Timeout = duration(request)
	}
	if attempt > 0 || r.Timeouts.BackendRequest != "" && a.GetRetryPolicy().GetPerTryTimeout() != nil {
		// The policy is shared by all routes. One without conditions retries nothing.
		a.RetryPolicy = proto.CloneOf(cmp.Or(a.GetRetryPolicy(), &routev3.RetryPolicy{}))
		if a.RetryPolicy.PerTryTimeout = duration(attempt); attempt > 0 && a.GetRetryPolicy().GetRetryPriority() != nil {
			// See throttleRetries.
			a.RetryPolicy.RetryPriority = conf.NextPriorityAfter(1)
		}
	}
}

// outlastSilence keeps the idle timeout of an ingress from ending a request that its route gives more time. The idle
// timeout of a TrafficPolicy takes precedence.
func outlastSilence(to *routev3.RouteAction, r policy.HTTPRouteRule) {
	longest := max(to.GetTimeout().AsDuration(), to.GetRetryPolicy().GetPerTryTimeout().AsDuration())
	unlimited := longest == 0 && r.Timeouts != nil && r.Timeouts.Request != ""
	if to != nil && to.GetIdleTimeout() == nil && (unlimited || longest > edgeStreamIdle) {
		to.IdleTimeout = duration(longest)
	}
}

// sharesOf returns the backends that get a part of a rule's calls. What cannot be called keeps its share, so that the others get no more than theirs.
func sharesOf(r *snapshot.CallRule) []*routev3.WeightedCluster_ClusterWeight {
	var out []*routev3.WeightedCluster_ClusterWeight
	for i, b := range r.Rule.BackendRefs {
		if b.Share() == 0 {
			continue
		}
		requests, responses := headerChanges(b.Filters)
		out = append(out, &routev3.WeightedCluster_ClusterWeight{
			Name: clusterOf(r.Backends[i]), Weight: u32(b.Share()),
			RequestHeadersToAdd: requests.add, RequestHeadersToRemove: requests.remove,
			ResponseHeadersToAdd: responses.add, ResponseHeadersToRemove: responses.remove,
		})
		if host := policy.SetHost(b.Filters); host != "" {
			out[len(out)-1].HostRewriteSpecifier = &routev3.WeightedCluster_ClusterWeight_HostRewriteLiteral{HostRewriteLiteral: host}
		}
	}
	return out
}

func mirrors(r *snapshot.CallRule) []*routev3.RouteAction_RequestMirrorPolicy {
	var out []*routev3.RouteAction_RequestMirrorPolicy
	for _, f := range r.Rule.Filters {
		if f.RequestMirror == nil {
			continue
		}
		to, part := r.Mirrors[len(out)], f.RequestMirror.Part()
		out = append(out, &routev3.RouteAction_RequestMirrorPolicy{
			Cluster: clusterOf(to), DisableShadowHostSuffixAppend: true,
			RuntimeFraction: &corev3.RuntimeFractionalPercent{DefaultValue: millionths(part)},
		})
	}
	return out
}

// directResponse returns the route of a rule with a fixed response.
func directResponse(r policy.HTTPRouteRule, match *routev3.RouteMatch) *routev3.Route {
	out := conf.DirectResponse(match, uint32(r.DirectResponse.Status), r.DirectResponse.Body)
	if r.DirectResponse.Body == "" {
		out.GetDirectResponse().Body = nil
	}
	_, responses := headerChanges(r.Filters)
	out.ResponseHeadersToAdd = responses.add
	out.ResponseHeadersToRemove = responses.remove
	return out
}

// redirect returns the route of a rule whose calls are answered with another address.
func redirect(sp *snapshot.ServicePort, r *snapshot.CallRule, path pathCase, match *routev3.RouteMatch) *routev3.Route {
	f := r.Rule.Filter(policy.FilterRedirect).RequestRedirect
	a := &routev3.RedirectAction{HostRedirect: f.Hostname, PortRedirect: redirectPort(sp, f), ResponseCode: redirectCodes[f.StatusCode]}
	if f.Scheme != "" {
		a.SchemeRewriteSpecifier = &routev3.RedirectAction_SchemeRedirect{SchemeRedirect: f.Scheme}
	}
	if path.rewrite != "" {
		a.PathRewriteSpecifier = &routev3.RedirectAction_PrefixRewrite{PrefixRewrite: path.rewrite}
	} else if f.Path != nil && f.Path.Type == policy.ReplaceFullPath {
		a.PathRewriteSpecifier = &routev3.RedirectAction_PathRedirect{PathRedirect: f.Path.ReplaceFullPath}
	}
	_, responses := headerChanges(r.Rule.Filters)
	if port := a.GetPortRedirect(); port == defaultPorts["http"] || port == defaultPorts["https"] {
		responses.add = slices.Insert(responses.add, 0, conf.SetHeader("location", locationWithoutPort))
	}
	return &routev3.Route{
		Match: match, Action: &routev3.Route_Redirect{Redirect: a}, ResponseHeadersToAdd: responses.add, ResponseHeadersToRemove: responses.remove,
	}
}

// defaultPorts are the ports that a URL omits, by a redirect's scheme.
var defaultPorts = map[string]uint32{"": 80, "http": 80, "https": 443}

// locationWithoutPort is a response's Location without its default port, or empty if it has another. Envoy's redirects can replace a port, but not remove it.
const locationWithoutPort = `%CEL(re.extract(response.headers['location'], '^(?:(http://[^/]*):80|(https://[^/]*):443)(/.*)', '\\1\\2\\3'))%`

// redirectCodes are Envoy's names of status codes; 0 is Gateway API's default.
var redirectCodes = map[int32]routev3.RedirectAction_RedirectResponseCode{
	0: routev3.RedirectAction_FOUND, 301: routev3.RedirectAction_MOVED_PERMANENTLY, 302: routev3.RedirectAction_FOUND, 303: routev3.RedirectAction_SEE_OTHER,
	307: routev3.RedirectAction_TEMPORARY_REDIRECT, 308: routev3.RedirectAction_PERMANENT_REDIRECT,
}

// redirectPort returns the port of a redirection; 0 leaves the host as it is, with its port if the caller named one.
func redirectPort(sp *snapshot.ServicePort, f *policy.HTTPRequestRedirectFilter) uint32 {
	port := uint32(f.Port)
	switch {
	case port == 0 && f.Scheme != "":
		port = defaultPorts[f.Scheme]
	case port == 0 && f.Hostname != "":
		port = uint32(sp.Port.Number)
	}
	if f.Hostname != "" && port == defaultPorts[f.Scheme] {
		return 0
	}
	return port
}
