package conf

import (
	mutationrulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	mutationfilterv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/header_mutation/v3"
	headermutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/early_header_mutation/header_mutation/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
)

const (
	// NotReachedHeader marks an error response of the server's Envoy to a request that never reached the application,
	// or that may reach it twice: the client's Envoy then retries elsewhere. It never leaves the mesh, and an
	// application cannot set it.
	NotReachedHeader = "x-hanse-not-reached"
	// AttemptHeader is the number of a request's attempt, from 1, which the client's Envoy sets.
	AttemptHeader = "x-envoy-attempt-count"
	// PortHeader carries the SNI of the service port that a request to an egress gateway is for. The listener
	// overwrites it, whatever the client has sent, and the route by which the request leaves the cluster removes it.
	PortHeader = "x-hanse-port"
	// AffinityHeader names the client of a service with session affinity to another cluster's gateway, whose connection
	// is the egress gateway's. It decides nothing else, as clients could forge it. Gateways and sidecars remove it.
	AffinityHeader = "x-hanse-affinity"
	// IdentityHeader tells an application the client's identity. Envoy replaces it in each request.
	IdentityHeader = "x-forwarded-client-cert"
)

// SetHeader replaces a header. The value may have Envoy's variables; if it turns out empty, nothing is set.
func SetHeader(name, format string) *corev3.HeaderValueOption {
	return &corev3.HeaderValueOption{
		Header:       &corev3.HeaderValue{Key: name, Value: format},
		AppendAction: corev3.HeaderValueOption_OVERWRITE_IF_EXISTS_OR_ADD,
	}
}

// AddHeader is like SetHeader, but keeps present values.
func AddHeader(name, format string) *corev3.HeaderValueOption {
	return &corev3.HeaderValueOption{Header: &corev3.HeaderValue{Key: name, Value: format}}
}

// Appending returns the mutations that add or set some headers.
func Appending(headers ...*corev3.HeaderValueOption) (out []*mutationrulesv3.HeaderMutation) {
	for _, h := range headers {
		out = append(out, &mutationrulesv3.HeaderMutation{Action: &mutationrulesv3.HeaderMutation_Append{Append: h}})
	}
	return out
}

// SettingHeaders returns the HTTP filter that sets some request headers.
func SettingHeaders(headers ...*corev3.HeaderValueOption) *mutationfilterv3.HeaderMutation {
	return &mutationfilterv3.HeaderMutation{
		Mutations: &mutationfilterv3.Mutations{RequestMutations: Appending(headers...)},
	}
}

// EarlyMutation returns the extension that changes request headers before routing.
func EarlyMutation(m *headermutationv3.HeaderMutation) *corev3.TypedExtensionConfig {
	return &corev3.TypedExtensionConfig{Name: "envoy.http.early_header_mutation.header_mutation", TypedConfig: Pack(m)}
}

// IsExactly matches a header with one value.
func IsExactly(header, value string) *routev3.HeaderMatcher {
	return &routev3.HeaderMatcher{Name: header, HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{
		StringMatch: &matcherv3.StringMatcher{MatchPattern: &matcherv3.StringMatcher_Exact{Exact: value}},
	}}
}

// SafeMethod matches the methods that may reach an application twice.
func SafeMethod() *routev3.HeaderMatcher {
	return &routev3.HeaderMatcher{
		Name: ":method",
		HeaderMatchSpecifier: &routev3.HeaderMatcher_StringMatch{StringMatch: &matcherv3.StringMatcher{
			MatchPattern: &matcherv3.StringMatcher_SafeRegex{SafeRegex: &matcherv3.RegexMatcher{Regex: "GET|HEAD"}},
		}},
	}
}
