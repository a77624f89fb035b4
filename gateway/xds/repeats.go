package xds

import (
	"slices"
	"strings"

	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	headermutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	upstreamcodecv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/upstream_codec/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"
)

// By default, a GET or HEAD request reaches applications at most twice, because it may be what crashes them. Envoy has one retry limit for all conditions,
// and failover needs several retries of undelivered requests. So the server's Envoy asks for a repeat only if a first attempt breaks, and the client's Envoy
// counts the attempts that got no response at all.

const (
	// brokenRetry is the value of notReachedHeader for a retry whose connection to the application broke. Only retry policies that users set accept it.
	brokenRetry = "again"
	// repeatsKey names the metadata of routes and requests that repeatScript reads.
	repeatsKey = "hanse.repeats"
	// progressHeader passes progressFormat to repeatScript. The byte counts are sums over a request's attempts, and all that Envoy keeps of earlier ones.
	progressHeader = "x-hanse-progress"
	progressFormat = "%UPSTREAM_HEADER_BYTES_SENT% %UPSTREAM_HEADER_BYTES_RECEIVED%"
)

// repeatScript runs before each retry, and ends the request if it may have been delivered twice. A first attempt counts even if it got a response.
// Envoy does not tell it why an attempt failed, so on a route with a per-try timeout it assumes that one.
const repeatScript = `function envoy_on_request(request, timed)
  local sent, received = request:headers():get("` + progressHeader + `"):match("(%d+) (%d+)")
  request:headers():remove("` + progressHeader + `")
  local metadata = request:streamInfo():dynamicMetadata()
  local last = (metadata:get("` + repeatsKey + `") or {}).last or {sent = "0", received = received, deliveries = 0}
  local deliveries = last.deliveries
  if sent ~= last.sent and received == last.received then
    deliveries = deliveries + 1
  end
  if deliveries >= 2 and timed then
    request:respond({[":status"] = "504"}, "hanse: no response within the route's backendRequest timeout, and the request was already repeated once\n")
  elseif deliveries >= 2 then
    request:respond({[":status"] = "503"}, "hanse: the connection was reset before the response, and the request was already repeated once\n")
  end
  metadata:set("` + repeatsKey + `", "last", {sent = sent, received = received, deliveries = deliveries})
end`

// limitRepeats adds the client's or the server's part of the limit to a listener of version 1.minor of Envoy.
func limitRepeats(m *hcmv3.HttpConnectionManager, minor int) {
	stat := m.GetStatPrefix()
	if strings.HasPrefix(stat, egressPrefix) || logName(stat) == sharedLog {
		rewrite(m.HttpFilters[len(m.HttpFilters)-1].GetTypedConfig(), &routerv3.Router{}, func(r *routerv3.Router) {
			r.UpstreamHttpFilters = []*hcmv3.HttpFilter{repeatFilter(minor == 0 || minor >= envoyCurrent), upstreamCodec()}
		})
	}
	if at := slices.IndexFunc(m.GetLocalReplyConfig().GetMappers(), func(r *hcmv3.ResponseMapper) bool { return proto.Equal(r, notReached()) }); at >= 0 {
		later := isRetry()
		later.TreatMissingHeaderAsEmpty = true
		m.LocalReplyConfig.Mappers = slices.Insert(m.LocalReplyConfig.Mappers, at, &hcmv3.ResponseMapper{
			Filter: broken(withHeader(later)), HeadersToAdd: []*corev3.HeaderValueOption{setHeader(notReachedHeader, brokenRetry)},
		})
	}
}

// repeatFilter returns the upstream filter that runs repeatScript and throttleScript. With sharedVM, all listeners use one Lua interpreter.
func repeatFilter(sharedVM bool) *hcmv3.HttpFilter {
	script := &luav3.Lua{DefaultSourceCode: inlineString(repeatScript + throttleScript)}
	if sharedVM {
		script.SharedVmId = repeatsKey
	}
	progress := settingHeaders(setHeader(progressHeader, progressFormat), setHeader(throttleHeader, throttleFormat))
	run := composed([]*corev3.TypedExtensionConfig{{Name: "progress", TypedConfig: pack(progress)}, {Name: "limit", TypedConfig: pack(script)}})
	header := func(name, pattern string) *predicate {
		return matches("header", &matcherv3.HttpRequestHeaderMatchInput{HeaderName: name}, pattern)
	}
	retry := &fieldRule{Predicate: anyOf(header(attemptHeader, "[2-9]|1[01]"), header(throttleHeader, "true")), OnMatch: run.GetXdsMatcher().GetOnNoMatch()}
	return httpFilter(repeatsKey, &matchingv3.ExtensionWithMatcher{
		ExtensionConfig: &corev3.TypedExtensionConfig{Name: "composite", TypedConfig: pack(&compositev3.Composite{})},
		XdsMatcher:      firstOf([]*fieldRule{retry}, nil),
	})
}

// refundScript takes an attempt that reached no application off the count of repeatScript.
const refundScript = `
function envoy_on_response(response)
  if response:headers():get("` + notReachedHeader + `") == "true" then
    local metadata = response:streamInfo():dynamicMetadata()
    local last = metadata:get("` + repeatsKey + `").last
    last.deliveries = last.deliveries - 1
    metadata:set("` + repeatsKey + `", "last", last)
  end
end`

// limitCheckRepeats adds the limit to the upstream filters of an authorizer's cluster. Checks have no attemptHeader, and are retried after error responses
// too, so the script sees every attempt, and counts all that were sent.
func limitCheckRepeats(filters []*hcmv3.HttpFilter) []*hcmv3.HttpFilter {
	if len(filters) == 0 {
		filters = append(filters, upstreamCodec())
	}
	return slices.Insert(slices.DeleteFunc(filters, func(f *hcmv3.HttpFilter) bool { return f.GetName() == repeatsKey }), 0,
		httpFilter("progress", settingHeaders(setHeader(progressHeader, "%UPSTREAM_HEADER_BYTES_SENT% 0"))),
		httpFilter("limit", &luav3.Lua{DefaultSourceCode: inlineString(repeatScript + refundScript)}))
}

// settingHeaders returns the HTTP filter that sets some request headers.
func settingHeaders(headers ...*corev3.HeaderValueOption) *headermutationv3.HeaderMutation {
	return &headermutationv3.HeaderMutation{Mutations: &headermutationv3.Mutations{RequestMutations: appending(headers...)}}
}

func upstreamCodec() *hcmv3.HttpFilter {
	return httpFilter("envoy.filters.http.upstream_codec", &upstreamcodecv3.UpstreamCodec{})
}

// broken matches GET and HEAD requests whose connection to the application broke, and that fit further filters.
func broken(further ...*accesslogv3.AccessLogFilter) *accesslogv3.AccessLogFilter {
	filters := append([]*accesslogv3.AccessLogFilter{responseFlags("UC", "UR"), withHeader(safeMethod())}, further...)
	return &accesslogv3.AccessLogFilter{FilterSpecifier: &accesslogv3.AccessLogFilter_AndFilter{AndFilter: &accesslogv3.AndFilter{Filters: filters}}}
}

func isRetry() *routev3.HeaderMatcher {
	m := isExactly(attemptHeader, "1")
	m.InvertMatch = true
	return m
}

// repeatByPolicy exempts a route from the limit, because a user has set its retry policy.
func repeatByPolicy(r *routev3.Route) {
	p := r.GetRoute().GetRetryPolicy()
	if p == nil {
		return
	}
	p.RetriableHeaders = append(p.RetriableHeaders, isExactly(notReachedHeader, brokenRetry))
	throttleRetries(r)
	markRetries(r, "policy")
}

// markRetries sets the value that ends throttleFormat.
func markRetries(r *routev3.Route, value string) {
	if r.Metadata == nil {
		r.Metadata = &corev3.Metadata{FilterMetadata: map[string]*structpb.Struct{}}
	}
	r.Metadata.FilterMetadata[repeatsKey] = textField("limit", value)
}
