package xds

import (
	"maps"
	"net/netip"
	"slices"

	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	networkinputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/network/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

const (
	// deniedName names no filter chain and no cluster, so Envoy closes the connection or drops the datagram.
	deniedName   = "denied"
	isolatedText = "hanse: denied by the egress gateway: " +
		"a NetworkPolicy or strict mode does not allow this client to reach the service in its own cluster\n"
)

// clientsOf returns the sets that a client of an egress port must be in: that of the port itself, and those of the
// backends and mirrors of its routes.
func (b *builder) clientsOf(sp *snapshot.ServicePort) (sets []capture.Clients) {
	add := func(to *snapshot.ServicePort) {
		c := b.directClients(to)
		if c.Restricted() && !slices.ContainsFunc(sets, c.Equal) {
			sets = append(sets, c)
		}
	}
	add(sp)
	for _, backend := range b.backendsOf(sp.Rules) {
		add(backend)
	}
	// Consumer routes apply only to the pods of a namespace with dedicated egress gateways.
	for _, consumer := range slices.Sorted(maps.Keys(sp.Consumers)) {
		for _, backend := range b.backendsOf(sp.Consumers[consumer]) {
			c := b.directClients(backend)
			if denied := slices.DeleteFunc(b.callersIn(consumer), c.Allows); len(denied) > 0 {
				sets = append(sets, capture.Clients{Except: denied})
			}
		}
	}
	return sets
}

// directClients returns the clients that could connect to a port's local endpoints without a gateway.
func (b *builder) directClients(sp *snapshot.ServicePort) capture.Clients {
	if sp.ImportOnly {
		return capture.Clients{}
	}
	return use(b, isolationInput{service: sp.Service})[capture.SocketOf(sp.Port)]
}

func (b *builder) backendsOf(rules []snapshot.CallRule) (out []*snapshot.ServicePort) {
	for i := range rules {
		for _, to := range slices.Concat(rules[i].Backends, rules[i].Mirrors) {
			if backend := b.port(to.SNI); backend != nil {
				out = append(out, backend)
			}
		}
	}
	return out
}

// callersIn returns a copy of the addresses that use a namespace's dedicated egress gateways.
func (b *builder) callersIn(namespace string) []netip.Addr {
	for _, n := range use(b, namespacesInput{}) {
		if n.Namespace == namespace {
			return slices.Clone(n.Callers)
		}
	}
	return nil
}

// deniedConnections returns the rules that apply an action to the clients that may not use a TCP or UDP port.
func deniedConnections(sets []capture.Clients, deny *conf.OnMatch) (rules []*conf.FieldRule) {
	for _, c := range sets {
		rules = append(rules, &conf.FieldRule{Predicate: outsideOf(c, &networkinputsv3.SourceIPInput{}), OnMatch: deny})
	}
	return rules
}

// deniedRequests returns the rules for all HTTP ports of an egress gateway. Ports with the same clients share one.
type deniedRequests struct{}

func (deniedRequests) build(b *builder) (rules []*conf.FieldRule) {
	var sets []capture.Clients
	ports := map[int][]*conf.Predicate{}
	for _, sni := range use(b, portsInput{}) {
		sp := b.port(sni)
		if sp.EgressPort == 0 || !sp.Port.Protocol.IsHTTP() {
			continue
		}
		for _, c := range b.clientsOf(sp) {
			i := slices.IndexFunc(sets, c.Equal)
			if i < 0 {
				i = len(sets)
				sets = append(sets, c)
			}
			ports[i] = append(ports[i], forPort(sni))
		}
	}
	deny := conf.RouteList([]*routev3.Route{conf.DirectResponse(conf.AnyPath(), 403, isolatedText)})
	for i, c := range sets {
		denied := outsideOf(c, &matcherv3.HttpRequestHeaderMatchInput{HeaderName: callerHeader})
		rules = append(rules, &conf.FieldRule{Predicate: all(conf.AnyOf(ports[i]...), denied), OnMatch: deny})
	}
	return rules
}

func forPort(sni string) *conf.Predicate {
	input := &matcherv3.HttpRequestHeaderMatchInput{HeaderName: conf.PortHeader}
	exact := &xdsmatcherv3.StringMatcher{MatchPattern: &xdsmatcherv3.StringMatcher_Exact{Exact: sni}}
	return conf.InputMatches("port", input, exact)
}

// outsideOf matches if the address that an input provides is not in a set.
func outsideOf(c capture.Clients, address proto.Message) *conf.Predicate {
	if len(c.Except) == 0 {
		// Envoy rejects an empty list. No client has this address.
		c.Except = []netip.Addr{netip.IPv6Unspecified()}
	}
	listed := conf.AddressIn(address, conf.Among(c.Except))
	if c.DefaultDeny {
		return conf.Not(listed)
	}
	return listed
}

// isolatingMatcher is matcher with rules that deny clients first. It repeats them below the top-level list, because
// proxies remove that list: see adapt.Facts.ClusterIdentity.
func (h handOver) isolatingMatcher(
	denied []*conf.FieldRule, address proto.Message, others *conf.OnMatch, of func(cluster string) *conf.OnMatch,
) *xdsmatcherv3.Matcher {
	others = firstMatch(denied, others)
	if len(h.callers) == 0 {
		return conf.FirstOf(nil, others)
	}
	handedOver := h.matcher(address, others, of).GetMatcherList().GetMatchers()
	return conf.FirstOf(slices.Concat(denied, handedOver), others)
}
