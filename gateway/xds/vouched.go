package xds

import (
	"cmp"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	bufferv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/buffer/v3"
	rbacfilterv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/meter"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// Whatever reads a header runs after whoever vouches for it. All of this is route configuration, so it changes no listener:
//
//	conf.ChainFilter   Hanse's own headers, tokens, claim headers
//	conf.RBACFilter    the guard's first stage
//	conf.LimitFilter        rate limits
//	conf.AskFilter     further rate limits, removal of the authorizers' headers, authorizers, the second stage,
//	                   remaining rate limits, an ingress's route

// afterPermit adds all that follows conf.RBACFilter to the configuration of a route or virtual host. name is that of
// the route configuration, and sni the port's.
func afterPermit(filters map[string]*anypb.Any, name, sni string, domains []string, a snapshot.Access) map[string]*anypb.Any {
	before, after := a.LimitStages()
	return conf.Chained(limited(filters, name, before), conf.AskFilter,
		slices.Concat(asking(sni, a), secondStage(sni, domains, a), lateLimits(name, after)))
}

// lateTrial reports whether the dry run reads a header of an authorizer. All of it then runs in the second stage, so that no request is counted twice.
func lateTrial(a snapshot.Access) bool {
	return a.Trial != nil && slices.ContainsFunc(slices.Concat(a.Trial.Deny, a.Trial.Allow), a.Awaits)
}

// secondStage returns the filter for the rules that read headers of authorizers, if there are any.
func secondStage(sni string, domains []string, a snapshot.Access) []*corev3.TypedExtensionConfig {
	stat := meter.SecondStage(statName(sni))
	rbac := &rbacfilterv3.RBAC{RulesStatPrefix: stat, TrackPerRuleStats: true}
	if _, after := a.Stages(); !after.Open() {
		rbac.Matcher = permitted(domains, after)
	}
	if lateTrial(a) {
		rbac.ShadowMatcher, rbac.ShadowRulesStatPrefix = permitted(domains, *a.Trial), stat
	}
	if rbac.GetMatcher() == nil && rbac.GetShadowMatcher() == nil {
		return nil
	}
	return []*corev3.TypedExtensionConfig{{Name: "hanse.second_stage", TypedConfig: conf.Pack(rbac)}}
}

// authorizerHeaders returns the headers that clients must not write: rules and the application take them for an authorizer's, or for those that it has seen.
// Claim headers stay, because they no longer have the client's values.
func authorizerHeaders(a snapshot.Access) (out []string) {
	for _, ask := range a.Asks {
		s := ask.Authorizer.Spec
		h := cmp.Or(s.HTTP, &policy.AuthorizerHTTP{})
		out = slices.Concat(out, s.Vouched(), policy.HeaderSpellings(principalHeader)[1:])
		for _, name := range slices.Concat(s.Vouched(), h.AllowedResponseHeaders, h.AllowedHeaders) {
			out = append(out, slices.DeleteFunc(policy.HeaderSpellings(name)[1:], func(other string) bool {
				return slices.ContainsFunc(h.AllowedHeaders, func(seen string) bool { return strings.EqualFold(seen, other) })
			})...)
		}
	}
	if len(a.Asks) > 0 && !slices.Contains(reservedRead(a), principalHeader) {
		out = append(out, principalHeader)
	}
	slices.Sort(out)
	return slices.DeleteFunc(slices.Compact(out), a.SetFromClaim)
}

// reservedRead returns the spellings of Hanse's own headers that rules or limits read. At an authorizer there are none: its clients are the proxies that set them.
func reservedRead(a snapshot.Access) (out []string) {
	if a.OfAuthorizer {
		return nil
	}
	var read []string
	for _, r := range cmp.Or(a.Trial, &a.Guard).Rules() {
		read = append(read, policy.HeadersOf(r.Requests)...)
	}
	for _, s := range a.Limits.Scopes() {
		read = append(read, s.Headers()...)
	}
	for _, name := range read {
		if policy.ReservedHeader(name) {
			out = append(out, policy.HeaderSpellings(name)...)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// ownHeaders returns the filter that removes the client's values of reservedRead, and sets principalHeader from its certificate.
func ownHeaders(a snapshot.Access) []*corev3.TypedExtensionConfig {
	names := reservedRead(a)
	if len(names) == 0 {
		return nil
	}
	f := without(names)
	if slices.Contains(names, principalHeader) {
		f.Mutations.RequestMutations = append(f.Mutations.RequestMutations,
			conf.Appending(conf.SetHeader(principalHeader, peerIdentity))...)
	}
	return []*corev3.TypedExtensionConfig{{Name: "hanse.own_headers", TypedConfig: conf.Pack(f)}}
}

// routesByVouched reports whether a host of an ingress has a route that matches a header which filters set. Envoy picks a route before it runs them.
func routesByVouched(host *snapshot.IngressHost, a snapshot.Access) bool {
	for i := range host.Rules {
		for _, h := range host.Rules[i].Match.Headers {
			if a.SetByAuthorizer(h.Name) || a.SetFromClaim(h.Name) || policy.SetByProxy(h.Name, true) {
				return true
			}
		}
	}
	return false
}

// pickAgain is Lua that makes Envoy pick the route again. It then applies that route's body limit, because
// conf.BufferFilter has seen only the first route.
const pickAgain = `  request:clearRouteCache()
  local most = request:metadata():get("` + conf.MaxBytesKey + `")
  local body = most and request:body()
  if body and body:length() > most then request:respond({[":status"] = "413"}, "Payload Too Large") end
`

func reroute() []*corev3.TypedExtensionConfig {
	return []*corev3.TypedExtensionConfig{conf.RequestScript("hanse.reroute", "", pickAgain)}
}

// rerouteBuffer is the least buffer for such a body. Envoy stops reading when its first buffer fills during an authorizer's check, and resumes only below half the
// new limit.
const rerouteBuffer = 8 << 20

// forReroute prepares the routes of a host for pickAgain.
func forReroute(routes []*routev3.Route) []*routev3.Route {
	for _, r := range routes {
		var buffer bufferv3.BufferPerRoute
		config := r.GetTypedPerFilterConfig()[conf.BufferFilter]
		if config != nil && config.UnmarshalTo(&buffer) == nil {
			most := buffer.GetBuffer().GetMaxRequestBytes().GetValue()
			limit := &structpb.Struct{Fields: map[string]*structpb.Value{
				conf.MaxBytesKey: structpb.NewNumberValue(float64(most)),
			}}
			proto.Merge(r, &routev3.Route{
				RequestBodyBufferLimit: wrapperspb.UInt64(uint64(max(most, rerouteBuffer))),
				// Every Lua filter falls back to the metadata under this name.
				Metadata: &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{conf.LeaveFilter: limit}},
			})
		}
	}
	// Without a first route, Envoy would not run the filters that set the headers.
	return append(routes, conf.DirectResponse(conf.AnyPath(), 404, noRouteText))
}
