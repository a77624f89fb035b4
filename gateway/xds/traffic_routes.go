package xds

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	faultcommonv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/common/fault/v3"
	bufferv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/buffer/v3"
	faultv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/fault/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// The filters of listeners for calls that traffic policies steer. They are off, and routes turn them on.
const (
	faultFilter = "envoy.filters.http.fault"
	clockFilter = "hanse.fault_clock"
)

// faultHeader marks the requests into which faults may be injected. It does not leave the Envoy.
const faultHeader = "x-hanse-fault"

// faultClock is the Lua filter that compares a fault's end with the Envoy's clock, for each request: it ends also when nobody lives who could tell the
// Envoy so. It also removes a header that the caller has forged.
const faultClock = `function envoy_on_request(request)
  local till = request:filterContext():get("until")
  if till ~= nil and os.time() < till then
    request:headers():replace("` + faultHeader + `", "true")
  else
    request:headers():remove("` + faultHeader + `")
  end
end`

// routed reports whether traffic policies have settings for calls that are a part of the routes.
func routed(sp *snapshot.ServicePort) bool {
	t := sp.Traffic
	if t == nil || !sp.Port.Protocol.IsHTTP() {
		return filtered(sp)
	}
	return filtered(sp) || t.Timeouts != nil && (t.Timeouts.Request != "" || t.Timeouts.Idle != "") ||
		setsRetries(t.Retry)
}

// setsRetries reports whether a policy says what is retried or how often, which a budget alone does not.
func setsRetries(r *policy.TrafficRetry) bool {
	return r != nil && (r.Attempts != nil || r.When != "" || r.PerTry != "")
}

// filtered reports whether routes of a service port need the filters of withSteering.
func filtered(sp *snapshot.ServicePort) bool {
	t := sp.Traffic
	return sp.Port.Protocol.IsHTTP() && (limitsBody(sp) || t != nil && injects(t.Fault) ||
		slices.ContainsFunc(sp.Rules, func(r snapshot.CallRule) bool { return injects(r.Rule.Fault) }))
}

func injects(f *policy.TrafficFault) bool { return f != nil && f.Until != "" }

// limitsBody reports whether bodies of requests are limited. Those of gRPC calls are not: they are streams, and could only be cut off.
func limitsBody(sp *snapshot.ServicePort) bool {
	return sp.Traffic != nil && sp.Traffic.Body != nil && sp.Traffic.Body.MaxBytes > 0 && sp.Port.Protocol != model.ProtocolGRPC
}

// withSteering adds the filters that routes need for faults and for limits of bodies.
func withSteering(m *hcmv3.HttpConnectionManager) *hcmv3.HttpConnectionManager {
	clock := &luav3.Lua{DefaultSourceCode: conf.InlineString(faultClock), ClearRouteCache: wrapperspb.Bool(false)}
	filters := []*hcmv3.HttpFilter{
		conf.HTTPFilter(clockFilter, clock), conf.HTTPFilter(faultFilter, &faultv3.HTTPFault{}),
		conf.HTTPFilter(conf.BufferFilter, &bufferv3.Buffer{MaxRequestBytes: u32(repeatable)}),
	}
	for _, f := range filters {
		f.Disabled = true
	}
	m.HttpFilters = append(filters, m.HttpFilters...)
	return m
}

// ownRoutes reports whether a service port has other routes than all others.
func ownRoutes(sp *snapshot.ServicePort) bool { return len(sp.Rules) > 0 || routed(sp) }

// steerRoutes gives routes to a service port the settings of traffic policies. It changes the routes, but nothing that they share with others. What the
// routes' rule says itself takes precedence.
func steerRoutes(routes []*routev3.Route, sp *snapshot.ServicePort, rule policy.HTTPRouteRule) []*routev3.Route {
	if !routed(sp) {
		return pinRoutes(routes, sp, rule)
	}
	t := cmp.Or(sp.Traffic, &policy.TrafficPolicySpec{})
	var out []*routev3.Route
	for _, r := range routes {
		if to := r.GetRoute(); to != nil {
			if t.Timeouts != nil {
				to.Timeout = duration(t.Timeouts.Request.Length())
				if t.Timeouts.Idle != "" {
					to.IdleTimeout = duration(t.Timeouts.Idle.Length())
				}
			}
			if t.Retry != nil && rule.Retry == nil {
				to.RetryPolicy = retries(t.Retry, to.GetRetryPolicy().GetRetryOn() == conf.RetrySafeOn)
				if setsRetries(t.Retry) {
					repeatByPolicy(r)
				}
			}
			limitTime(r, rule)
			if f := cmp.Or(rule.Fault, t.Fault); injects(f) {
				inject(r, f)
			}
			if limitsBody(sp) {
				out = append(out, tooLarge(r, t.Body.MaxBytes), heldBack(r, t.Body.MaxBytes, mayCarryGRPC(sp)))
			}
		}
		out = append(out, r)
	}
	return pinRoutes(out, sp, rule)
}

// grpcRetryOn has Envoy's conditions for the gRPC statuses that each value of retry.when includes. gRPC requests are POSTs, so they need retry.unsafe.
var grpcRetryOn = map[string]string{policy.RetryGatewayError: ",unavailable", policy.RetryServerError: ",unavailable,internal"}

// retries returns the retry policy of a route. safe tells that its calls may reach an application twice.
func retries(r *policy.TrafficRetry, safe bool) *routev3.RetryPolicy {
	if r.Attempts != nil && *r.Attempts == 0 {
		return nil
	}
	on := conf.RetryOn
	if safe || r.Unsafe {
		on = conf.RetrySafeOn
		switch r.When {
		case policy.RetryGatewayError:
			on += ",gateway-error"
		case policy.RetryServerError:
			on += ",5xx"
		}
		if r.Unsafe {
			on += grpcRetryOn[r.When]
		}
	}
	p := conf.RetryPolicy(on)
	if r.Attempts != nil {
		p.NumRetries = u32(uint32(*r.Attempts))
	}
	if r.PerTry != "" && (safe || r.Unsafe) {
		p.PerTryTimeout = duration(r.PerTry.Length())
	}
	return p
}

// inject adds faults to a route.
func inject(r *routev3.Route, f *policy.TrafficFault) {
	// The text was checked when it was written.
	until, _ := time.Parse(time.RFC3339, f.Until)
	fault := &faultv3.HTTPFault{Headers: []*routev3.HeaderMatcher{conf.IsExactly(faultHeader, "true")}}
	if a := f.Abort; a != nil {
		fault.Abort = &faultv3.FaultAbort{ErrorType: &faultv3.FaultAbort_HttpStatus{HttpStatus: uint32(a.Status)}, Percentage: percent(a.Percent)}
	}
	if d := f.Delay; d != nil {
		fault.Delay = &faultcommonv3.FaultDelay{
			FaultDelaySecifier: &faultcommonv3.FaultDelay_FixedDelay{FixedDelay: duration(d.Duration.Length())}, Percentage: percent(d.Percent),
		}
	}
	clock := &luav3.LuaPerRoute{FilterContext: &structpb.Struct{Fields: map[string]*structpb.Value{"until": structpb.NewNumberValue(float64(until.Unix()))}}}
	turnOn(r, clockFilter, clock)
	turnOn(r, faultFilter, fault)
	r.RequestHeadersToRemove = append(r.GetRequestHeadersToRemove(), faultHeader)
}

func percent(n int32) *typev3.FractionalPercent {
	return &typev3.FractionalPercent{Numerator: uint32(n), Denominator: typev3.FractionalPercent_HUNDRED}
}

// turnOn turns a filter on for a route.
func turnOn(r *routev3.Route, filter string, config proto.Message) {
	if r.TypedPerFilterConfig == nil {
		r.TypedPerFilterConfig = map[string]*anypb.Any{}
	}
	r.TypedPerFilterConfig[filter] = conf.Pack(config)
}

func isAbsent(header string) *routev3.HeaderMatcher {
	return &routev3.HeaderMatcher{Name: header, HeaderMatchSpecifier: &routev3.HeaderMatcher_PresentMatch{PresentMatch: false}}
}

// tooLarge returns the route for those requests of another one that say themselves that they are too large.
func tooLarge(r *routev3.Route, most int32) *routev3.Route {
	match := proto.CloneOf(r.GetMatch())
	match.Headers = append(match.Headers, &routev3.HeaderMatcher{Name: "content-length", HeaderMatchSpecifier: &routev3.HeaderMatcher_RangeMatch{
		RangeMatch: &typev3.Int64Range{Start: int64(most) + 1, End: math.MaxInt64},
	}})
	text := fmt.Sprintf("hanse: a traffic policy allows request bodies of %d bytes\n", most)
	out := conf.DirectResponse(match, 413, text)
	// Without the CORS headers, a browser hides the status from its script.
	out.ResponseHeadersToAdd = slices.Clip(r.GetResponseHeadersToAdd())
	return out
}

// mayCarryGRPC is false for the rule of an Ingress whose backend is not declared to speak gRPC or HTTP/2.
func mayCarryGRPC(sp *snapshot.ServicePort) bool {
	plain := func(r snapshot.CallRule) bool { return r.Ingress != nil && r.Kind != policy.KindGRPCRoute }
	return sp.Port.Protocol != model.ProtocolHTTP || !slices.ContainsFunc(sp.Rules, plain)
}

// heldBack returns the route for those requests of another one whose length is unknown, except gRPC streams and
// upgrades. See conf.BufferFilter.
func heldBack(r *routev3.Route, most int32, grpc bool) *routev3.Route {
	held := proto.CloneOf(r)
	held.Match.Headers = append(held.Match.Headers, isAbsent("content-length"), isAbsent("upgrade"))
	if grpc {
		held.Match.Headers = append(held.Match.Headers, &routev3.HeaderMatcher{
			Name: "content-type", InvertMatch: true, TreatMissingHeaderAsEmpty: true,
			HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{StringMatch: &matcherv3.StringMatcher{
				MatchPattern: &matcherv3.StringMatcher_Prefix{Prefix: "application/grpc"},
			}},
		})
	}
	limit := &bufferv3.BufferPerRoute_Buffer{Buffer: &bufferv3.Buffer{MaxRequestBytes: u32(uint32(most))}}
	turnOn(held, conf.BufferFilter, &bufferv3.BufferPerRoute{Override: limit})
	return held
}
