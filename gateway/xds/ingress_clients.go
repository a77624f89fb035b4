package xds

import (
	"net/netip"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	mutationrulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	networkrbacv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/rbac/v3"
	headermutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/early_header_mutation/header_mutation/v3"
	xffv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/original_ip_detection/xff/v3"
	networkinputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	ipmatcherv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/input_matchers/ip/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/trust/authz"
)

const (
	// clientAddress is the address of an ingress's client, as far as trusted load balancers state it.
	clientAddress = "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%"
	// reservedHeaders are removed from all requests, and forwardingHeaders unless a trusted load balancer sends them. CGI and WSGI applications cannot tell
	// an underscore from a hyphen. Envoy removes conf.IdentityHeader itself.
	reservedHeaders   = `x[-_](envoy|hanse)[-_].*|x[-_]real[-_]ip|x_forwarded.*|x-forwarded.*_.*`
	forwardingHeaders = `x-forwarded-.*|forwarded`
	forwardedFor      = "x-forwarded-for"
	// bareLastAddress is X-Forwarded-For without a port or an IPv4 mapping in its last entry. Some load balancers write these, and Envoy would not match
	// such a client by its address.
	bareLastAddress = `%CEL(re.extract(request.headers['x-forwarded-for'], r'^(\C*[ ,])?(?:(?:::ffff:)?([\d.]+)|\[([\w:]+)\])(?::\d+)?$', r'\1\2\3'))%`
)

// byPeer completes a filter chain with its last filter, and adds a copy for the connections of trusted load balancers.
func byPeer(chain *listenerv3.FilterChain, clients policy.GatewayClients, last func(trusted bool) *listenerv3.Filter) []*listenerv3.FilterChain {
	out := []*listenerv3.FilterChain{chain}
	if ranges := policy.AddressRanges(clients.TrustedAddresses); len(ranges) > 0 {
		trusted := proto.CloneOf(chain)
		trusted.Name += "|trusted"
		trusted.FilterChainMatch.DirectSourcePrefixRanges, trusted.Filters = cidrRanges(ranges), []*listenerv3.Filter{last(true)}
		out = append(out, trusted)
	}
	if clients.ProxyProtocol {
		chain.Filters = ownAddressOnly()
	}
	chain.Filters = append(chain.Filters, last(false))
	return out
}

// ownAddressOnly returns the filters that close a connection whose PROXY header states another address. Envoy's listener filter accepts one from any peer.
func ownAddressOnly() []*listenerv3.Filter {
	genuine := conf.Matches("envoy.matching.inputs.filter_state",
		&networkinputsv3.FilterStateInput{Key: "hanse.genuine"}, "true")
	return []*listenerv3.Filter{
		setText("hanse.peer", "%DOWNSTREAM_DIRECT_REMOTE_ADDRESS%"),
		setText("hanse.genuine", "%CEL(filter_state['hanse.peer'] == bytes(source.address))%"),
		conf.NetworkFilter("envoy.filters.network.rbac", &networkrbacv3.RBAC{
			StatPrefix: "proxy_protocol",
			Matcher: conf.FirstOf([]*conf.FieldRule{decision(genuine, admitted, rbacv3.RBAC_ALLOW)},
				rbacAction("untrusted-proxy-header", rbacv3.RBAC_DENY)),
		}),
	}
}

// facingClients takes a client's address and scheme from its connection.
func facingClients(m *hcmv3.HttpConnectionManager, encrypted bool) {
	scheme := &corev3.SchemeHeaderTransformation_SchemeToOverwrite{SchemeToOverwrite: "http"}
	if encrypted {
		scheme.SchemeToOverwrite = "https"
	}
	m.UseRemoteAddress, m.SchemeHeaderTransformation = wrapperspb.Bool(true), &corev3.SchemeHeaderTransformation{Transformation: scheme}
	m.EarlyHeaderMutationExtensions = withoutHeaders(reservedHeaders + "|" + forwardingHeaders)
}

// behindBalancer takes a client's scheme from X-Forwarded-Proto, and its address from the last entry of X-Forwarded-For that is no load balancer's.
func behindBalancer(m *hcmv3.HttpConnectionManager, clients policy.GatewayClients) {
	trusted := &xffv3.XffConfig{XffTrustedCidrs: &xffv3.XffTrustedCidrs{Cidrs: cidrRanges(policy.AddressRanges(clients.TrustedAddresses))}}
	m.OriginalIpDetectionExtensions = []*corev3.TypedExtensionConfig{{
		Name: "envoy.http.original_ip_detection.xff", TypedConfig: conf.Pack(trusted),
	}}
	bare := conf.EarlyMutation(&headermutationv3.HeaderMutation{
		Mutations: conf.Appending(conf.SetHeader(forwardedFor, bareLastAddress)),
	})
	m.EarlyHeaderMutationExtensions = append(withoutHeaders(reservedHeaders), bare)
}

func withoutHeaders(pattern string) []*corev3.TypedExtensionConfig {
	names := &mutationrulesv3.HeaderMutation_RemoveOnMatch{KeyMatcher: valueIs(policy.HTTPValueMatch{Type: policy.MatchRegularExpression, Value: pattern})}
	return []*corev3.TypedExtensionConfig{conf.EarlyMutation(&headermutationv3.HeaderMutation{
		Mutations: []*mutationrulesv3.HeaderMutation{{Action: &mutationrulesv3.HeaderMutation_RemoveOnMatch_{RemoveOnMatch: names}}},
	})}
}

// addressHeaders returns the headers that tell backends and authorizers the client's address.
func addressHeaders() []*corev3.HeaderValueOption {
	return []*corev3.HeaderValueOption{
		conf.SetHeader(forwardedFor, clientAddress), conf.SetHeader("x-real-ip", clientAddress),
	}
}

func cidrRanges(list []netip.Prefix) (out []*corev3.CidrRange) {
	for _, p := range list {
		out = append(out, &corev3.CidrRange{AddressPrefix: p.Addr().String(), PrefixLen: u32(uint32(p.Bits()))})
	}
	return out
}

// sourceMatches matches the requests whose clientAddress fits a pattern.
func sourceMatches(s authz.Source) *conf.Predicate {
	within := func(ranges []netip.Prefix) *conf.Predicate {
		p := always()
		p.GetSinglePredicate().Matcher = &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{CustomMatch: &xdscorev3.TypedExtensionConfig{
			Name:        "envoy.matching.matchers.ip",
			TypedConfig: conf.Pack(&ipmatcherv3.Ip{CidrRanges: cidrRanges(ranges), StatPrefix: "client_address"}),
		}}
		return p
	}
	var parts []*conf.Predicate
	if len(s.In) > 0 {
		parts = append(parts, within(s.In))
	}
	if len(s.NotIn) > 0 {
		parts = append(parts, conf.Not(within(s.NotIn)))
	}
	return all(parts...)
}
