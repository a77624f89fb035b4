package xds

import (
	"cmp"
	"maps"
	"net/url"
	"slices"
	"strings"

	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	rbacfilterv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// The guards of a Kubernetes Ingress belong to its routes, and those of policies to a whole port. They have filters of their own, so that neither replaces the other.
const spellingsFilter, sourcesFilter, loginFilter = "hanse.host_spellings", "hanse.route_sources", "hanse.route_login"

// loginScript asks a login proxy as nginx does. Envoy's external authorization takes only 200 for an allowed request, but oauth2-proxy sends 202, and it
// cannot turn a 401 into a redirect. All settings come as data, in the filter's context.
const loginScript = `local unsent = {["content-length"] = true, ["transfer-encoding"] = true, connection = true, upgrade = true, expect = true, te = true, ["content-type"] = true}
local function escaped(text) return (text:gsub("[^%w._~-]", function(c) return string.format("%%%02X", c:byte()) end)) end
function envoy_on_request(request)
  local settings, headers = request:filterContext(), request:headers()
  local scheme, host, uri = headers:get("x-forwarded-proto") or "http", headers:get(":authority"), headers:get(":path")
  local values = {scheme = scheme, http_host = host, host = host:gsub(":%d+$", ""), request_uri = uri, escaped_request_uri = escaped(uri)}
  local function variable(open, name, close)
    local value = values[name] or name:match("^http_") and headers:get((name:sub(6):gsub("_", "-"))) or ""
    return open == "" and value .. close or value
  end
  local function expand(text) return (text:gsub("%$({?)([%w_]+)(}?)", variable)) end
  local function expanded(name) return expand(settings:get(name)) end
  local vouched, check, forged = settings:get("headers"), {}, {}
  for name, value in pairs(headers) do
    if vouched[name:gsub("[_.]", "-")] then forged[#forged + 1] = name end
    local ours = name == "proxy" or name:match("^ssl%-client%-") or name:match("^x%-original%-forwarded%-") or
      name == "` + sentPathHeader + `" or name == "` + decodedPathHeader + `"
    if name:match("^[%w-]+$") and not unsent[name] and not ours then
      check[name] = check[name] and check[name] .. (name == "cookie" and "; " or ", ") .. value or value
    end
  end
  local address = request:streamInfo():downstreamRemoteAddress():gsub(":%d+$", ""):gsub("[%[%]]", "")
  check[":method"], check[":authority"], check[":path"] = "GET", expanded("host"), expanded("path")
  check["x-original-url"], check["x-original-method"], check["x-auth-request-redirect"] = scheme .. "://" .. host .. uri, headers:get(":method"), uri
  check["x-original-uri"], check["x-scheme"] = uri, scheme
  check["x-forwarded-host"], check["x-forwarded-for"], check["x-real-ip"] = host, address, address
  values.request_method, values.remote_addr = headers:get(":method"), address
  check[":path"] = expanded("path")
  check["x-original-forwarded-for"], check["x-forwarded-scheme"] = address, scheme
  check["x-sent-from"] = "nginx-ingress-controller"
  if settings:get("verified") then
    local tls = request:streamInfo():downstreamSslConnection()
    check["ssl-client-verify"] = "SUCCESS"
    check["ssl-client-subject-dn"] = tls:subjectPeerCertificate()
    check["ssl-client-issuer-dn"] = tls:issuerPeerCertificate()
  end
  for name, text in pairs(settings:get("sent") or {}) do
    local value = expand(text)
    check[name] = value ~= "" and value or nil
  end
  local signIn = expanded("signIn")
  local answer = request:httpCall(settings:get("cluster"), check, "", {timeout_ms = 10000, send_xff = false, return_duplicate_headers = true})
  local status = tonumber(answer[":status"])
  if status == 401 and signIn ~= "" then
    request:respond({[":status"] = "302", location = signIn, ["set-cookie"] = answer["set-cookie"]}, "")
  elseif status == 401 or status == 403 then
    request:respond({[":status"] = answer[":status"], ["www-authenticate"] = answer["www-authenticate"]}, "hanse: the login proxy denies this request\n")
  elseif status < 200 or status > 299 then
    request:respond({[":status"] = "500"}, "hanse: the login proxy fails with status " .. status .. "\n")
  end
  local function list(value) return type(value) == "table" and value or {value} end
  headers = request:headers() -- Envoy's objects do not outlast a call.
  for _, name in ipairs(forged) do headers:remove(name) end
  for name in pairs(vouched) do
    for _, value in ipairs(list(answer[name])) do headers:add(name, value) end
  end
  request:streamInfo():dynamicMetadata():set("` + loginFilter + `", "login", {cookies = table.concat(list(answer["set-cookie"]), "\n")})
end
function envoy_on_response(response)
  local login = (response:streamInfo():dynamicMetadata():get("` + loginFilter + `") or {}).login
  for cookie in (login and login.cookies or ""):gmatch("[^\n]+") do response:headers():add("set-cookie", cookie) end
end`

// loginPassed follows loginFilter, because Envoy lets a request go on when its script fails.
const loginPassed = "hanse.route_login_passed"

// routeGuardFilters returns the filters that withRouteGuards and reservePaths turn on.
func routeGuardFilters() []*hcmv3.HttpFilter {
	script := func(name, text string) *hcmv3.HttpFilter {
		return conf.HTTPFilter(name, &luav3.Lua{
			DefaultSourceCode: conf.InlineString(text), ClearRouteCache: wrapperspb.Bool(false),
		})
	}
	denying := func(name string) *hcmv3.HttpFilter { return conf.HTTPFilter(name, &rbacfilterv3.RBAC{}) }
	out := []*hcmv3.HttpFilter{
		script(decodingFilter, decodingScript), denying(spellingsFilter), denying(sourcesFilter), routeLimitsFilter(),
	}
	return append(out, script(loginFilter, loginScript), script(loginPassed, `function envoy_on_request(request)
  if not request:streamInfo():dynamicMetadata():get("`+loginFilter+`") then request:respond({[":status"] = "500"}, "hanse: the login proxy could not be asked\n") end
end`))
}

// withRouteGuards applies the guards of an Ingress to a route of one of its rules. Where Envoy could skip them, it closes the route.
func (h ingressHost) withRouteGuards(r *routev3.Route, rule snapshot.CallRule) *routev3.Route {
	s := rule.Ingress
	if !s.Guards() {
		return r
	} else if h.rerouted {
		return conf.DirectResponse(r.GetMatch(), 503,
			"hanse: the access restrictions of this Ingress cannot be enforced: "+
				"move routes that match an authorizer's headers to another host\n")
	}
	filters := map[string]*anypb.Any{}
	if len(s.Allowed)+len(s.Denied)+len(s.Unlimited) > 0 {
		filters[sourcesFilter] = conf.Pack(&rbacfilterv3.RBACPerRoute{Rbac: sourceRules(s)})
	}
	if len(s.Limits) > 0 && r.GetRoute() != nil {
		markLimited(r, rule.Route)
	}
	// Redirects to HTTPS and responses to preflight requests need no login.
	if s.Login != nil && r.GetRoute() != nil {
		settings := loginSettings(s.Login, rule.Login)
		settings.Fields["verified"] = structpb.NewBoolValue(h.verified)
		filters[loginFilter] = conf.Pack(&luav3.LuaPerRoute{FilterContext: settings})
		filters[loginPassed] = enabledFilter
	}
	maps.Copy(filters, r.GetTypedPerFilterConfig())
	r.TypedPerFilterConfig = filters
	return r
}

// sourceRules denies clients by their address, and notes those that rate limits do not count.
func sourceRules(s *policy.IngressSettings) *rbacfilterv3.RBAC {
	out := &rbacfilterv3.RBAC{}
	if len(s.Unlimited) > 0 {
		out = selection(exemptionNotes, authz.Rule{Sources: []authz.Source{{In: s.Unlimited}}})
	}
	if len(s.Allowed)+len(s.Denied) > 0 {
		allowed := decision(sourceMatches(authz.Source{In: s.Allowed, NotIn: s.Denied}), admitted, rbacv3.RBAC_ALLOW)
		out.Matcher = conf.FirstOf([]*conf.FieldRule{allowed}, rbacAction("source-range", rbacv3.RBAC_DENY))
	}
	return out
}

// guardHeaders keeps clients from setting the headers that applications behind ingress-nginx trust.
func (h ingressHost) guardHeaders(host *routev3.VirtualHost) {
	host.RequestHeadersToRemove = slices.Concat([]string{"proxy", "x_scheme"},
		policy.HeaderSpellings("x-original-forwarded-for"), policy.HeaderSpellings("x-original-forwarded-host"))
	host.RequestHeadersToAdd = append(host.RequestHeadersToAdd,
		conf.SetHeader("x-scheme", variableFormats["scheme"]),
		conf.SetHeader("x-forwarded-scheme", variableFormats["scheme"]),
		conf.SetHeader("x-original-forwarded-for", clientAddress))
	if h.forwarded {
		return // The route configuration has the headers of the certificate.
	}
	for i, header := range clientCertificateHeaders() {
		spellings := policy.HeaderSpellings(header.GetHeader().GetKey())
		host.RequestHeadersToRemove = append(host.RequestHeadersToRemove, spellings...)
		if h.verified && i > 0 { // The first one is the whole certificate.
			host.RequestHeadersToAdd = append(host.RequestHeadersToAdd, header)
		}
	}
}

func loginSettings(l *policy.Login, at snapshot.Backend) *structpb.Struct {
	vouched := &structpb.Struct{Fields: map[string]*structpb.Value{}}
	for _, name := range l.Headers {
		vouched.Fields[strings.ToLower(name)] = structpb.NewBoolValue(true)
	}
	out := &structpb.Struct{Fields: map[string]*structpb.Value{"headers": structpb.NewStructValue(vouched)}}
	for name, value := range map[string]string{"cluster": clusterOf(at), "host": l.Host, "path": l.Path, "signIn": l.SignIn} {
		out.Fields[name] = structpb.NewStringValue(value)
	}
	sent := &structpb.Struct{Fields: map[string]*structpb.Value{}}
	for _, h := range l.Sent {
		sent.Fields[h.Name] = structpb.NewStringValue(h.Value)
	}
	out.Fields["sent"] = structpb.NewStructValue(sent)
	if l.Passwords != "" {
		query := url.Values{"file": {l.Passwords}, "realm": {l.Realm}}
		out.Fields["cluster"] = structpb.NewStringValue(resource.PasswordsCluster)
		out.Fields["path"] = structpb.NewStringValue("/?" + query.Encode())
	}
	return out
}

// annotatedTraffic returns a backend's traffic policy with the limits of an Ingress. Both may be nil.
func annotatedTraffic(t *policy.TrafficPolicySpec, s *policy.IngressSettings) *policy.TrafficPolicySpec {
	if s == nil || s.Traffic.Timeouts == nil && s.Traffic.Body == nil {
		return t
	}
	out := *cmp.Or(t, &policy.TrafficPolicySpec{})
	if s.Traffic.Timeouts != nil {
		out.Timeouts = new(*cmp.Or(out.Timeouts, &policy.TrafficTimeouts{}))
		out.Timeouts.Idle = s.Traffic.Timeouts.Idle
	}
	out.Body = cmp.Or(s.Traffic.Body, out.Body)
	return &out
}
