package xds

import (
	"fmt"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	ratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/ratelimit/v3"
	metadatav3 "github.com/envoyproxy/go-control-plane/envoy/type/metadata/v3"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// keyFilter names the filter that computes the keys of buckets, and the dynamic metadata that has them by the IDs of their scopes.
const keyFilter = "hanse.limit_keys"

// keyFunctions is Lua that computes those keys. A value that applications read in different ways has none, or each spelling would get a new bucket. A long one
// is shortened with a hash, because Envoy keeps the key of every bucket. No pattern backtracks, because clients choose the input.
const keyFunctions = `local function header(request, name, others)
  local headers = request:headers()
  for _, other in ipairs(others) do
    if headers:get(other) then return nil end
  end
  return headers:getNumValues(name) == 1 and headers:get(name)
end
local function unescape(hex) return string.char(tonumber(hex, 16)) end
local function path(request)
  local text = request:headers():get(":path"):match("^[^?#]*"):gsub("%%(%x%x)", unescape)
  if text:find("^/[/\\]") or text:find("%%%x%x") or text:find("[%c?#\\]") then return nil end
  local segments = {}
  for segment in text:lower():gmatch("[^/]+") do
    segment = segment:match("^[^;]*"):gsub(" ", "")
    if segment == ".." then return nil end
    if segment ~= "" and segment ~= "." then segments[#segments + 1] = segment end
  end
  if text:find(";") and request:headers():get(":path"):find("%%2[fF]") then return nil end
  return "/" .. table.concat(segments, "/")
end
local function key(request, id, value)
  if not value or value == "" then return end
  if #value > 128 or value:find("[^ -~]") then
    local hash = 0
    for i = 1, #value do hash = (hash * 257 + value:byte(i)) % 17592186044399 end
    value = string.format("%s\t%.0f", value:sub(1, 112):gsub("[^ -~]", "?"), hash)
  end
  request:streamInfo():dynamicMetadata():set("` + keyFilter + `", id, "=" .. value)
end
`

// scopeFilters returns the filters that note in dynamic metadata which limits count a request, and under which keys. They reject nothing.
func scopeFilters(l snapshot.Limits) (out []*corev3.TypedExtensionConfig) {
	var keys strings.Builder
	for _, s := range l.Scopes() {
		if s.Rule != nil {
			out = append(out, &corev3.TypedExtensionConfig{
				Name: "scope/" + s.ID, TypedConfig: conf.Pack(selection(scopeNotes(s), *s.Rule)),
			})
		}
		if s.Key != nil {
			fmt.Fprintf(&keys, "  key(request, %s, %s)\n", luaStrings(s.ID), keyExpression(s.Key))
		}
	}
	if keys.Len() > 0 {
		out = append(out, conf.RequestScript(keyFilter, claimFunctions+keyFunctions, keys.String()))
	}
	return out
}

func scopeNotes(s *authz.Scope) string { return "limit_" + s.ID + "_" }

func keyExpression(k *policy.LimitKey) string {
	switch {
	case k.Claim != nil:
		return fmt.Sprintf("claim(verified(request, %s), %s)", luaStrings(k.Claim.Provider), luaStrings(k.Claim.Path()...))
	case k.Path:
		return "path(request)"
	case strings.EqualFold(k.Header, "host"):
		// Servers ignore the case of a host name, its final dot and the port.
		return `request:headers():get(":authority"):lower():match("^[^:]*"):gsub("%.$", "")`
	}
	names := policy.HeaderSpellings(k.Header)
	return fmt.Sprintf("header(request, %s, {%s})", luaStrings(names[0]), luaStrings(names[1:]...))
}

// scopeEntries returns the parts of a limit's descriptor that read the notes of scopeFilters. A request without notes is counted, in a shared bucket.
func scopeEntries(s *authz.Scope) (actions []*routev3.RateLimit_Action, entries []*ratelimitv3.RateLimitDescriptor_Entry) {
	add := func(entry *ratelimitv3.RateLimitDescriptor_Entry, filter, note, otherwise string) {
		actions = append(actions, noteAction(entry.GetKey(), filter, note, otherwise))
		entries = append(entries, entry)
	}
	if s.Rule != nil {
		add(&ratelimitv3.RateLimitDescriptor_Entry{Key: "match", Value: matched}, conf.RBACFilter,
			scopeNotes(s)+selectionNote, matched)
	}
	if s.Key != nil {
		add(&ratelimitv3.RateLimitDescriptor_Entry{Key: "key"}, keyFilter, s.ID, "shared")
	}
	return actions, entries
}

// noteAction returns the action that makes a descriptor's entry of a note in a filter's metadata.
func noteAction(key, filter, note, otherwise string) *routev3.RateLimit_Action {
	segment := &metadatav3.MetadataKey_PathSegment{Segment: &metadatav3.MetadataKey_PathSegment_Key{Key: note}}
	at := &metadatav3.MetadataKey{Key: filter, Path: []*metadatav3.MetadataKey_PathSegment{segment}}
	return &routev3.RateLimit_Action{ActionSpecifier: &routev3.RateLimit_Action_Metadata{
		Metadata: &routev3.RateLimit_Action_MetaData{DescriptorKey: key, MetadataKey: at, DefaultValue: otherwise},
	}}
}
