package conf

import (
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/hanse-mesh/hanse/gateway/reflex"
)

// refusalScript extends throttleScript. It repeats a request's first refusal in its further attempts. It also knows
// when no earlier attempt was delivered, which the server cannot tell, and then allows the repeat of a broken retry.
// For throttling, the first response after refusals is that of a first attempt.
const refusalScript = `
local throttle_request, throttle_response = envoy_on_request, envoy_on_response
local key, refused, not_reached = "` + RepeatsKey + `", "` + reflex.RefusedHeader + `", "` + NotReachedHeader + `"
function envoy_on_request(request)
  local metadata = request:streamInfo():dynamicMetadata()
  local state = metadata:get(key) or {}
  if state.refusal then
    request:headers():replace(refused, state.refusal)
    if not state.last and not state.refusal:find("^` + reflex.CauseProbe + `") then
      local sent, received = request:headers():get("` + ProgressHeader + `"):match("(%d+) (%d+)")
      metadata:set(key, "last", {sent = sent, received = received, deliveries = 0})
    end
  end
  return throttle_request(request)
end
function envoy_on_response(response)
  local headers, metadata = response:headers(), response:streamInfo():dynamicMetadata()
  local state, refusal = metadata:get(key) or {}, headers:get(refused)
  if refusal then
    headers:remove(refused)
    if not state.refusal and headers:get(not_reached) then
      metadata:set(key, "refusal", refusal)
    end
  elseif state.last and state.last.deliveries == 0 and headers:get(not_reached) == "` + BrokenRetry + `" then
    state.last.deliveries = 1
    metadata:set(key, "last", state.last)
    headers:replace(not_reached, "true")
  end
  if state.attempt and not headers:get(not_reached) then
    if state.refusal and not state.responded then
      metadata:set(key, "attempt", {cluster = state.attempt.cluster, retry = false})
    end
    metadata:set(key, "responded", true)
  end
  return throttle_response(response)
end`

// RefusalFilter is RepeatFilter with refusalScript, which also runs for the refusal of a first attempt.
func RefusalFilter(sharedVM bool) *hcmv3.HttpFilter {
	return repeatFilter(RepeatScript+throttleScript+refusalScript, sharedVM, IsRefusal())
}

// IsRefusal matches a response that a gate has marked.
func IsRefusal() *Predicate {
	return Matches("header", &matcherv3.HttpResponseHeaderMatchInput{HeaderName: reflex.RefusedHeader}, ".+")
}
