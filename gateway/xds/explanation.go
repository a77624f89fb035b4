package xds

import (
	"fmt"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// explainRejection is a Lua filter that replaces "RBAC: access denied" with the reason, where the caller could not guess it from the policies. It decides
// nothing. A mapper of local replies could do the same, but only as part of the listener, whose change would end the streams of running Envoys.
var explainRejection = fmt.Sprintf(`local reasons = {[%q] = %q, [%q] = %q, [%q] = %q}
function envoy_on_response(response)
  local headers = response:headers()
  local grpc = headers:get("grpc-status") == "7"
  if not grpc and headers:get(":status") ~= "403" then return end
  local rbac = response:streamInfo():dynamicMetadata():get(%q)
  local reason
  for key, decision in pairs(rbac or {}) do
    if key:find("enforced_effective_policy_id$") then reason = reason or reasons[decision:match("^[^/]*")] end
  end
  if not reason then return end
  if grpc then
    headers:replace("grpc-message", reason)
    return
  end
  headers:replace("content-length", #reason + 1)
  local body = response:body()
  if body then body:setBytes(reason .. "\n") end
end`,
	model.ReasonAmbiguousPath, "hanse: "+model.ReasonText(model.ReasonAmbiguousPath)+
		", and an authorization policy depends on how it is read: send it without dot segments, repeated slashes, parameters or needless escapes, and in the usual letter case",
	model.ReasonAmbiguousRequest, "hanse: "+model.ReasonText(model.ReasonAmbiguousRequest)+", and an authorization policy denies one of its readings",
	model.ReasonUnverifiableToken, "hanse: "+model.ReasonText(model.ReasonUnverifiableToken),
	conf.RBACFilter)

// explanation returns the filter with explainRejection if the guard can reject a request for one of its reasons.
func explanation(g authz.Guard) []*corev3.TypedExtensionConfig {
	if !slices.ContainsFunc(g.Rules(), func(r authz.Rule) bool { return len(r.Requests) > 0 }) &&
		!slices.ContainsFunc(g.Providers, func(p authz.Provider) bool { return p.Keys == "" }) {
		return nil
	}
	return []*corev3.TypedExtensionConfig{{
		Name:        "hanse.explanation",
		TypedConfig: conf.Pack(&luav3.Lua{DefaultSourceCode: conf.InlineString(explainRejection)}),
	}}
}
