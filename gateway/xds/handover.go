package xds

import (
	"net/netip"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	ipv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/input_matchers/ip/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// everybody is the name of the filter chain for callers whose namespace has no egress of its own.
const everybody = "everybody"

// handOver lists the workloads whose calls the cluster's egress gateways forward to an egress gateway of their namespace.
type handOver struct {
	callers []callers
}

// callers are the workloads of one such namespace.
type callers struct {
	// cluster is the Envoy cluster of the namespace's egress gateways.
	cluster string
	// addresses is the matcher of the workloads' IP addresses.
	addresses *xdscorev3.TypedExtensionConfig
}

// handOverCallers returns the workloads that use an egress gateway of their namespace.
type handOverCallers struct{}

func (handOverCallers) build(b *builder) (out handOver) {
	for _, n := range use(b, namespacesInput{}) {
		if len(n.Callers) > 0 {
			out.callers = append(out.callers, callers{resource.EgressPrefix + n.Namespace, among(n.Callers)})
		}
	}
	return out
}

// handOverClusters holds the clusters of the egress gateways of those namespaces.
type handOverClusters struct{}

func (handOverClusters) build(b *builder) none {
	for _, n := range use(b, namespacesInput{}) {
		if len(n.Callers) > 0 {
			b.handOverTo(n)
		}
	}
	return none{}
}

// handOverTo adds the cluster of a namespace's egress gateways. It has no endpoints when they could not be verified.
func (b *builder) handOverTo(n *snapshot.NamespaceEgress) {
	name, s := resource.EgressPrefix+n.Namespace, b.site()
	c := remoteCluster(name, sessionFailures, connectTimeout)
	c.AltStatName = namespacePrefix + n.Namespace
	c.TypedExtensionProtocolOptions = httpOptions(calls(pinged(pingPatience)))
	var endpoints []route.Endpoint
	if trust, ok := b.trustOf([]string{s.trustDomain}); ok {
		c.TransportSocket = clientTLS(s.egressSNI(), []string{model.WorkloadID(s.trustDomain, n.Namespace, model.EgressServiceAccount)}, trust, "h2")
		checked(c, s.envoySNI(), trust)
		endpoints = n.Endpoints
	}
	cluster := resource.Encode(name, c)
	b.add(resource.ClusterType, cluster)
	b.add(resource.EndpointType, siteEndpoints(cluster, endpoints))
}

// matcher returns the rule that picks an action by the caller's address, which the input address provides: of(cluster) for workloads of a namespace
// with egress gateways, others for all other callers.
func (h handOver) matcher(
	address proto.Message, others *conf.OnMatch, of func(cluster string) *conf.OnMatch,
) *xdsmatcherv3.Matcher {
	input := &xdscorev3.TypedExtensionConfig{Name: "address", TypedConfig: conf.Pack(address)}
	list := &xdsmatcherv3.Matcher_MatcherList{}
	for _, c := range h.callers {
		one := &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate{
			Input: input, Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{CustomMatch: c.addresses},
		}
		list.Matchers = append(list.Matchers, &xdsmatcherv3.Matcher_MatcherList_FieldMatcher{
			Predicate: &xdsmatcherv3.Matcher_MatcherList_Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_{SinglePredicate: one}},
			OnMatch:   of(c.cluster),
		})
	}
	return &xdsmatcherv3.Matcher{MatcherType: &xdsmatcherv3.Matcher_MatcherList_{MatcherList: list}, OnNoMatch: others}
}

func among(list []netip.Addr) *xdscorev3.TypedExtensionConfig {
	ranges := make([]*corev3.CidrRange, len(list))
	for i, a := range list {
		ranges[i] = &corev3.CidrRange{AddressPrefix: a.String(), PrefixLen: u32(uint32(a.BitLen()))}
	}
	return &xdscorev3.TypedExtensionConfig{
		Name: "envoy.matching.matchers.ip", TypedConfig: conf.Pack(&ipv3.Ip{StatPrefix: "callers", CidrRanges: ranges}),
	}
}

func chainNamed(name string) *conf.OnMatch {
	return conf.Action(&xdscorev3.TypedExtensionConfig{Name: "chain", TypedConfig: conf.Pack(wrapperspb.String(name))})
}

// askFor returns the filter that sets the SNI of the connection to the next Envoy to a service port's, in place of the cluster's SNI for calls.
func askFor(sni string) *listenerv3.Filter {
	return setState("envoy.network.upstream_server_name", sni)
}
