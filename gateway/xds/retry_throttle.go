package xds

import (
	"slices"
	"strings"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
)

// Retries of error responses multiply along a chain of services, and Envoy's retry budget limits only those in flight. So each worker thread keeps a credit for
// each cluster, which failed retries use up and successes restore. Without credit, the error response to a first attempt is final.

const (
	// throttleHeader makes repeatFilter run for a first attempt, which removes it.
	throttleHeader = "x-hanse-throttle"
	// throttleFormat is the credit's name, followed by "policy" on routes with a user's retry policy, or else by "timed" on those with a per-try timeout.
	// It replaces the header's value, which a client could forge.
	throttleFormat = "%UPSTREAM_CLUSTER% %METADATA(ROUTE:" + repeatsKey + ":limit)%"
	// finalHeader is the only response header by which Envoy skips a retry.
	finalHeader = "x-envoy-ratelimited"
)

// throttleScript extends repeatScript, so that both need one interpreter. A successful retry pays for ten failed ones, and every 50th request is retried anyway,
// to notice when retries help again.
const throttleScript = `
local limit_repeats, credits = envoy_on_request, {}
function envoy_on_request(request)
  local headers = request:headers()
  local cluster, method = headers:get("` + throttleHeader + `"):match("(.*) policy$"), headers:get(":method")
  local timed = headers:get("` + throttleHeader + `"):match(" timed$")
  local retry = (headers:get("` + attemptHeader + `") or "1") ~= "1"
  headers:remove("` + throttleHeader + `")
  if cluster then
    request:streamInfo():dynamicMetadata():set("` + repeatsKey + `", "attempt", {cluster = cluster, retry = retry})
  elseif retry and (method == "GET" or method == "HEAD") then
    return limit_repeats(request, timed)
  end
  headers:remove("` + progressHeader + `")
end
function envoy_on_response(response)
  local headers = response:headers()
  local attempt = (response:streamInfo():dynamicMetadata():get("` + repeatsKey + `") or {}).attempt
  if not attempt or headers:get("` + notReachedHeader + `") then return end
  local credit, grpc = credits[attempt.cluster] or 4, headers:get("grpc-status")
  if tonumber(headers:get(":status")) < 500 and grpc ~= "13" and grpc ~= "14" then
    credit = credit + (attempt.retry and 10 or 0.5)
  elseif attempt.retry then
    credit = credit - 1
  elseif credit < 1 then
    credit = credit + 0.02
    headers:replace("` + finalHeader + `", "true")
  end
  credits[attempt.cluster] = math.max(0, math.min(40, credit))
end`

// throttleRetries applies the credit to a route that retries error responses. Such a response shows that the path works, so the first retry stays in the
// same priority, unless it is the only one, or may follow a timeout, which would meet the same hung workload again.
func throttleRetries(r *routev3.Route) {
	p := r.GetRoute().GetRetryPolicy()
	if !strings.HasPrefix(p.GetRetryOn(), retrySafeOn+",") {
		return
	}
	if p.GetNumRetries().GetValue() > 1 && p.GetPerTryTimeout() == nil {
		p.RetryPriority = nextPriorityAfter(2)
	}
	r.RequestHeadersToAdd = append(slices.Clip(r.RequestHeadersToAdd), setHeader(throttleHeader, "true"))
	r.ResponseHeadersToRemove = append(slices.Clip(r.ResponseHeadersToRemove), finalHeader)
}
