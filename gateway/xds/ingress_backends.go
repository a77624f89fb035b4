package xds

import (
	"cmp"
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// rulePort adds the clusters of a rule at an ingress. It returns a port with only that rule, and with the settings of its primary backend.
func (b *builder) rulePort(rule snapshot.CallRule, certificate string, c client) *snapshot.ServicePort {
	for _, to := range slices.Concat(rule.Backends, rule.Mirrors, []snapshot.Backend{rule.Login}) {
		if !b.offerBackend(to, c) || to.Protocol == "" && to.TLS == nil && !to.Sticky {
			continue
		}
		u := adaptedUpstream{name: clusterOf(to), sni: to.SNI, from: c.from, clusters: listOf(to.Clusters), protocol: to.Protocol}
		u.sticky = to.Sticky
		if t := to.TLS; t != nil {
			if t.Invalid != "" || t.CA == "" && !t.Unverified && !use(b, systemTrust{}) {
				continue // Without the cluster, its requests fail.
			}
			u.tls, u.unverified = foreignServer{t.Hostname, t.CA, certificate, listOf(t.DNSNames), listOf(t.URIs), ""}, t.Unverified
		}
		use(b, u)
	}
	sp := *cmp.Or(b.port(rule.Primary), &snapshot.ServicePort{})
	sp.Rules, sp.Traffic = []snapshot.CallRule{rule}, annotatedTraffic(sp.Traffic, rule.Ingress)
	return &sp
}

// adaptedUpstream is a further cluster for a backend of an ingress that has a Protocol or TLS, or is Sticky.
type adaptedUpstream struct {
	name, sni string
	from      model.Locality
	clusters  list
	protocol  model.Protocol
	tls       foreignServer
	// unverified accepts any certificate of the backend.
	unverified bool
	sticky     bool
}

func (u adaptedUpstream) build(b *builder) none {
	sp := b.port(u.sni)
	protocol, secured := cmp.Or(u.protocol, sp.Port.Protocol), u.unverified || u.tls != foreignServer{}
	change := func(c *clusterv3.Cluster) {
		if u.sticky {
			byHash(c)
		}
		if protocol.IsHTTP() && (u.protocol != "" || secured) {
			options := conf.ToApplication(protocol)
			if sp.Traffic != nil {
				options.HashPolicy = sessionHash(sp.Traffic.Session)
			}
			c.TypedExtensionProtocolOptions = conf.HTTPOptions(options)
		}
		if secured {
			c.TransportSocket, c.TransportSocketMatches, c.HealthChecks, c.UpstreamBindConfig = u.tls.socket(protocol), nil, nil, nil
		}
		if u.unverified {
			conf.Rewrite(c.GetTransportSocket().GetTypedConfig(), &tlsv3.UpstreamTlsContext{},
				func(t *tlsv3.UpstreamTlsContext) { t.CommonTlsContext.ValidationContextType = nil })
		}
	}
	pick := func(a route.Assignment) route.Assignment {
		if u.clusters != "" {
			a = inClusters(a, u.clusters.items())
		}
		// The application's TLS replaces mTLS, which gateways require.
		return only(a, func(e route.Endpoint) bool { return !secured || !e.Gateway && e.Via != route.ViaTerminated })
	}
	b.offerVariant(clusterVariant{name: u.name, sni: u.sni, from: u.from, change: change, pick: pick})
	return none{}
}
