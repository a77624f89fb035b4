package adapt

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	http11proxyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/http_11_proxy/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"

	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// changeClientTLS changes all TLS contexts of a cluster.
func changeClientTLS(c *clusterv3.Cluster, change func(*tlsv3.CommonTlsContext)) {
	changeSocket(c.GetTransportSocket(), change)
	for _, match := range c.GetTransportSocketMatches() {
		changeSocket(match.GetTransportSocket(), change)
	}
}

// changeSocket changes the TLS context of an upstream socket, also inside the CONNECT to a relay.
func changeSocket(socket *corev3.TransportSocket, change func(*tlsv3.CommonTlsContext)) {
	type connect = http11proxyv3.Http11ProxyUpstreamTransport
	config := socket.GetTypedConfig()
	conf.Rewrite(config, &connect{}, func(c *connect) { changeSocket(c.GetTransportSocket(), change) })
	conf.Rewrite(config, &tlsv3.UpstreamTlsContext{}, func(c *tlsv3.UpstreamTlsContext) {
		change(c.GetCommonTlsContext())
	})
}
