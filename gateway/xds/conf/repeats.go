package conf

import (
	accesslogv3 "github.com/envoyproxy/go-control-plane/envoy/config/accesslog/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
)

// By default, a GET or HEAD request reaches applications at most twice, because it may be what crashes them. Envoy has
// one retry limit for all conditions, and failover needs several retries of undelivered requests. So the server's Envoy
// asks for a repeat only if a first attempt breaks, and the client's Envoy counts the attempts that got no response at
// all.

const (
	// BrokenRetry is the value of NotReachedHeader for a retry whose connection to the application broke. Only retry
	// policies that users set accept it.
	BrokenRetry = "again"
	// RepeatsKey names the metadata of routes and requests that RepeatScript reads.
	RepeatsKey = "hanse.repeats"
	// ProgressHeader passes progressFormat to RepeatScript. The byte counts are sums over a request's attempts, and all
	// that Envoy keeps of earlier ones.
	ProgressHeader = "x-hanse-progress"
	progressFormat = "%UPSTREAM_HEADER_BYTES_SENT% %UPSTREAM_HEADER_BYTES_RECEIVED%"
	// ThrottleHeader makes RepeatFilter run for a first attempt, which removes it.
	ThrottleHeader = "x-hanse-throttle"
	// throttleFormat is the credit's name, followed by "policy" on routes with a user's retry policy, or else by
	// "timed" on those with a per-try timeout. It replaces the header's value, which a client could forge.
	throttleFormat = "%UPSTREAM_CLUSTER% %METADATA(ROUTE:" + RepeatsKey + ":limit)%"
	// FinalHeader is the only response header by which Envoy skips a retry.
	FinalHeader = "x-envoy-ratelimited"
)

// RepeatScript runs before each retry, and ends the request if it may have been delivered twice. A first attempt counts
// even if it got a response. Envoy does not tell it why an attempt failed, so on a route with a per-try timeout it
// assumes that one.
const RepeatScript = `function envoy_on_request(request, timed)
  local sent, received = request:headers():get("` + ProgressHeader + `"):match("(%d+) (%d+)")
  request:headers():remove("` + ProgressHeader + `")
  local metadata = request:streamInfo():dynamicMetadata()
  local last = (metadata:get("` + RepeatsKey + `") or {}).last or {sent = "0", received = received, deliveries = 0}
  local deliveries = last.deliveries
  if sent ~= last.sent and received == last.received then
    deliveries = deliveries + 1
  end
  if deliveries >= 2 and timed then
    request:respond({[":status"] = "504"}, "hanse: no response within the route's backendRequest timeout, ` +
	`and the request was already repeated once\n")
  elseif deliveries >= 2 then
    request:respond({[":status"] = "503"}, "hanse: the connection was reset before the response, ` +
	`and the request was already repeated once\n")
  end
  metadata:set("` + RepeatsKey + `", "last", {sent = sent, received = received, deliveries = deliveries})
end`

// Retries of error responses multiply along a chain of services, and Envoy's retry budget limits only those in flight.
// So each worker thread keeps a credit for each cluster, which failed retries use up and successes restore. Without
// credit, the error response to a first attempt is final.

// throttleScript extends RepeatScript, so that both need one interpreter. A successful retry pays for ten failed ones,
// and every 50th request is retried anyway, to notice when retries help again.
const throttleScript = `
local limit_repeats, credits = envoy_on_request, {}
function envoy_on_request(request)
  local headers = request:headers()
  local cluster, method = headers:get("` + ThrottleHeader + `"):match("(.*) policy$"), headers:get(":method")
  local timed = headers:get("` + ThrottleHeader + `"):match(" timed$")
  local retry = (headers:get("` + AttemptHeader + `") or "1") ~= "1"
  headers:remove("` + ThrottleHeader + `")
  if cluster then
    request:streamInfo():dynamicMetadata():set("` + RepeatsKey + `", "attempt", {cluster = cluster, retry = retry})
  elseif retry and (method == "GET" or method == "HEAD") then
    return limit_repeats(request, timed)
  end
  headers:remove("` + ProgressHeader + `")
end
function envoy_on_response(response)
  local headers = response:headers()
  local attempt = (response:streamInfo():dynamicMetadata():get("` + RepeatsKey + `") or {}).attempt
  if not attempt or headers:get("` + NotReachedHeader + `") then return end
  local credit, grpc = credits[attempt.cluster] or 4, headers:get("grpc-status")
  if tonumber(headers:get(":status")) < 500 and grpc ~= "13" and grpc ~= "14" then
    credit = credit + (attempt.retry and 10 or 0.5)
  elseif attempt.retry then
    credit = credit - 1
  elseif credit < 1 then
    credit = credit + 0.02
    headers:replace("` + FinalHeader + `", "true")
  end
  credits[attempt.cluster] = math.max(0, math.min(40, credit))
end`

// RepeatFilter returns the upstream filter that runs RepeatScript and throttleScript. With sharedVM, all listeners use
// one Lua interpreter.
func RepeatFilter(sharedVM bool) *hcmv3.HttpFilter {
	return repeatFilter(RepeatScript+throttleScript, sharedVM)
}

// repeatFilter runs a script for retries, for throttled requests, and on further conditions.
func repeatFilter(source string, sharedVM bool, further ...*Predicate) *hcmv3.HttpFilter {
	script := &luav3.Lua{DefaultSourceCode: InlineString(source)}
	if sharedVM {
		script.SharedVmId = RepeatsKey
	}
	progress := SettingHeaders(SetHeader(ProgressHeader, progressFormat), SetHeader(ThrottleHeader, throttleFormat))
	run := Composed([]*corev3.TypedExtensionConfig{
		{Name: "progress", TypedConfig: Pack(progress)}, {Name: "limit", TypedConfig: Pack(script)},
	})
	header := func(name, pattern string) *Predicate {
		return Matches("header", &matcherv3.HttpRequestHeaderMatchInput{HeaderName: name}, pattern)
	}
	conditions := []*Predicate{header(AttemptHeader, "[2-9]|1[01]"), header(ThrottleHeader, "true")}
	retry := &FieldRule{
		Predicate: AnyOf(append(conditions, further...)...),
		OnMatch:   run.GetXdsMatcher().GetOnNoMatch(),
	}
	return HTTPFilter(RepeatsKey, &matchingv3.ExtensionWithMatcher{
		ExtensionConfig: &corev3.TypedExtensionConfig{Name: "composite", TypedConfig: Pack(&compositev3.Composite{})},
		XdsMatcher:      FirstOf([]*FieldRule{retry}, nil),
	})
}

// NotReached adds NotReachedHeader to error responses for "no connection to the application" (UF) and "no application"
// (UH). When a connection broke later (UC, UR), the application may have acted: then only GET and HEAD may be repeated.
func NotReached() *hcmv3.ResponseMapper {
	return &hcmv3.ResponseMapper{
		Filter:       AnyFilter(ResponseFlags("UF", "UH"), Broken()),
		HeadersToAdd: []*corev3.HeaderValueOption{SetHeader(NotReachedHeader, "true")},
	}
}

// Broken matches GET and HEAD requests whose connection to the application broke, and that fit further filters.
func Broken(further ...*accesslogv3.AccessLogFilter) *accesslogv3.AccessLogFilter {
	filters := []*accesslogv3.AccessLogFilter{ResponseFlags("UC", "UR"), WithHeader(SafeMethod())}
	return AllFilters(append(filters, further...)...)
}
