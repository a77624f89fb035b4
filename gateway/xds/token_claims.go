package xds

import (
	"fmt"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// claimFunctions is Lua that reads verified claims. claim returns one as text, or nil if a header cannot carry it exactly: an object, a number that Envoy has
// rounded, or text with control characters or outer spaces. Envoy's own claim_to_headers would encode lists, and the scope, in base64.
const claimFunctions = `local function verified(request, provider)
  local claims = (request:streamInfo():dynamicMetadata():get("` + conf.TokenFilter + `") or {})[provider]
  return claims and claims.iss and claims
end
local function scalar(v)
  if type(v) == "boolean" then return tostring(v) end
  if type(v) == "number" and math.abs(v) < 2^53 then return string.format("%.16g", v) end
  if type(v) == "string" and not (v:find("%c") or v:find("^ ") or v:find(" $")) then return v end
  return nil
end
local function claim(v, ...)
  for _, name in ipairs({...}) do
    if type(v) ~= "table" then return nil end
    v = v[name]
  end
  if type(v) ~= "table" then return scalar(v) end
  local entries = {}
  for i, entry in ipairs(v) do
    entry = scalar(entry)
    if not entry then return nil end
    entries[i] = entry:gsub("[%%,]", {["%"] = "%25", [","] = "%2C"})
  end
  return entries[1] and table.concat(entries, ",")
end
`

// setFunction also removes a header, so that of two valid tokens the last one decides all the headers that their providers share.
const setFunction = `local function set(request, name, value)
  if value then request:headers():replace(name, value) else request:headers():remove(name) end
end
`

// claimHeaders returns the filters that replace the client's values of the providers' claim headers with verified claims. The removal is a filter of its own,
// because a request continues after an error in Lua.
func claimHeaders(providers []authz.Provider) []*corev3.TypedExtensionConfig {
	var removed []string
	var body strings.Builder
	for _, p := range providers {
		if len(p.ClaimHeaders) == 0 {
			continue
		}
		fmt.Fprintf(&body, "  do local claims = verified(request, %s) if claims then\n", luaStrings(p.Name))
		for _, h := range p.ClaimHeaders {
			removed = append(removed, policy.HeaderSpellings(h.Header)...)
			fmt.Fprintf(&body, "    set(request, %s, claim(claims, %s))\n", luaStrings(h.Header), luaStrings(h.Path()...))
		}
		body.WriteString("  end end\n")
	}
	if len(removed) == 0 {
		return nil
	}
	return []*corev3.TypedExtensionConfig{
		{Name: "hanse.claims.remove", TypedConfig: conf.Pack(without(removed))},
		conf.RequestScript("hanse.claims", claimFunctions+setFunction, body.String()),
	}
}

// luaStrings returns texts as a list of Lua literals. Go's own escapes for Unicode are not valid there.
func luaStrings(texts ...string) string {
	literals := make([]string, len(texts))
	for i, text := range texts {
		var out strings.Builder
		for _, b := range []byte(text) {
			if b < ' ' || b > '~' || b == '"' || b == '\\' {
				fmt.Fprintf(&out, `\%03d`, b)
			} else {
				out.WriteByte(b)
			}
		}
		literals[i] = `"` + out.String() + `"`
	}
	return strings.Join(literals, ", ")
}
