package xds

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

const (
	corsOrigin         = "access-control-allow-origin"
	corsCredentials    = "access-control-allow-credentials"
	corsRequestMethod  = "access-control-request-method"
	corsRequestHeaders = "access-control-request-headers"
)

// withCORS applies a rule's CORS filter to its routes. It uses routes instead of Envoy's CORS filter, because adding that would close the listener's
// connections, and because it misses the preflight requests of rules that match a method or a header.
func withCORS(routes []*routev3.Route, r *snapshot.CallRule) []*routev3.Route {
	filter := r.Rule.Filter(policy.FilterCORS)
	if filter == nil {
		return routes
	}
	f, first := filter.CORS, preflight(r.Match)
	var out []*routev3.Route
	for _, other := range append([]*routev3.Route{first}, routes...) {
		// The application's own headers would allow origins that the filter does not.
		other.ResponseHeadersToRemove = slices.Concat(other.GetResponseHeadersToRemove(), []string{corsOrigin, corsCredentials})
		other.ResponseHeadersToAdd = append(other.ResponseHeadersToAdd, conf.AddHeader("vary", "Origin"))
		for _, origin := range allowedOrigins(f) {
			allowed := proto.CloneOf(other)
			allowed.Match.Headers = append(allowed.Match.Headers, origin)
			allowed.ResponseHeadersToAdd = append(allowed.ResponseHeadersToAdd, corsHeaders(f, other == first)...)
			out = append(out, allowed)
		}
		// A preflight request does not tell whether the request will have a rule's headers, so a later rule may still allow its origin.
		if other != first || len(r.Match.Headers) == 0 {
			out = append(out, other)
		}
	}
	return out
}

// preflight returns the route for the preflight requests of a match. They name the method in a header, and have none of the request's own headers.
func preflight(m policy.HTTPRouteMatch) *routev3.Route {
	m.Method, m.Headers = "OPTIONS", []policy.HTTPValueMatch{
		{Name: "origin", Type: policy.MatchRegularExpression, Value: ".+"},
		{Name: corsRequestMethod, Type: policy.MatchRegularExpression, Value: cmp.Or(m.Method, ".+")},
	}
	kind, path := m.PathMatch()
	return &routev3.Route{
		Match:  matchOf(pathCase{kind: kind, path: path}, m),
		Action: &routev3.Route_DirectResponse{DirectResponse: &routev3.DirectResponseAction{Status: 200}},
	}
}

// allowedOrigins returns the alternatives for a request's origin. Patterns are not joined, because only the size of
// each one has been validated.
func allowedOrigins(f *policy.HTTPCORSFilter) (out []*routev3.HeaderMatcher) {
	if len(f.AllowOrigins) > 0 {
		out = append(out, originIn(f.AllowOrigins))
	}
	for _, pattern := range f.AllowOriginPatterns {
		match := policy.HTTPValueMatch{Name: "origin", Type: policy.MatchRegularExpression, Value: pattern}
		out = append(out, headerIs(match))
	}
	return out
}

// originIn matches origins as browsers send them: in lower case, and without the default port.
func originIn(origins []string) *routev3.HeaderMatcher {
	var patterns []string
	for _, origin := range origins {
		scheme, _, _ := strings.Cut(origin, ":")
		origin = strings.TrimSuffix(strings.ToLower(origin), fmt.Sprint(":", defaultPorts[scheme]))
		patterns = append(patterns, strings.Replace(regexp.QuoteMeta(origin), `\*`, `[-_.a-z0-9]+`, 1))
	}
	if slices.Contains(origins, policy.Any) {
		patterns = []string{".+"}
	}
	return headerIs(policy.HTTPValueMatch{Name: "origin", Type: policy.MatchRegularExpression, Value: strings.Join(patterns, "|")})
}

// corsHeaders returns the response headers for an allowed origin. A wildcard repeats the request's value, because browsers ignore * with credentials.
func corsHeaders(f *policy.HTTPCORSFilter, preflight bool) []*corev3.HeaderValueOption {
	list := func(values []string, requested string) string {
		if slices.Contains(values, policy.Any) {
			return "%REQ(" + requested + ")%"
		}
		return strings.Join(values, ", ")
	}
	out := []*corev3.HeaderValueOption{
		conf.SetHeader(corsOrigin, "%REQ(origin)%"),
		conf.SetHeader("access-control-expose-headers", strings.Join(f.ExposeHeaders, ", ")),
	}
	if f.AllowCredentials {
		out = append(out, conf.SetHeader(corsCredentials, "true"))
	}
	if preflight {
		out = append(out,
			conf.SetHeader("access-control-allow-methods", list(f.AllowMethods, corsRequestMethod)),
			conf.SetHeader("access-control-allow-headers", list(f.AllowHeaders, corsRequestHeaders)),
			conf.SetHeader("access-control-max-age", fmt.Sprint(cmp.Or(f.MaxAge, 5))))
	}
	return out
}
