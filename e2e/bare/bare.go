// Package bare owns the baseline of the benchmarks: the configuration of two Envoys with one route each and mTLS between them, and of one with failover.
package bare

import (
	"crypto/x509"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/internal/fixture"
)

// bareConfig is the least that an Envoy needs to proxy HTTP: one listener, one route and one cluster. Its arguments are the address, the endpoints, and further
// fields of the filter chain, the cluster and the route.
const bareConfig = `static_resources:
  listeners:
  - address: %s
    filter_chains:
    - filters:
      - name: http
        typed_config:
          "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
          stat_prefix: http
          route_config: {virtual_hosts: [{name: all, domains: ["*"], routes: [{match: {prefix: /}, route: {cluster: next%[5]s}}]}]}
          http_filters: [{name: router, typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router}}]
      %[3]s
  clusters:
  - name: next
    load_assignment: {cluster_name: next, endpoints: [%[2]s]}
    %[4]s
`

// The bare Envoys use HTTP/2 and mutual TLS between them, as Hanse's do.
const (
	bareTLS = `transport_socket: {name: tls, typed_config: {"@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.%s,
        common_tls_context: {alpn_protocols: [h2], tls_params: {tls_maximum_protocol_version: TLSv1_3}, validation_context: {trusted_ca: {filename: %[2]q}},
        tls_certificates: [{certificate_chain: {filename: %[2]q}, private_key: {filename: %[2]q}}]}}}`
	bareHTTP2 = `
    typed_extension_protocol_options: {envoy.extensions.upstreams.http.v3.HttpProtocolOptions: {
      "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions, explicit_http_config: {http2_protocol_options: {}}}}`
)

// Client returns the configuration of the Envoy that accepts plain HTTP at listen and forwards it to the other one.
func Client(listen, server, credentials string) string {
	return fmt.Sprintf(bareConfig, socket(listen), endpoint(server, 0), "", fmt.Sprintf(bareTLS, "UpstreamTlsContext", credentials)+bareHTTP2, "")
}

// Server returns the configuration of the Envoy that accepts mTLS at listen and forwards requests to the application.
func Server(listen, application, credentials string) string {
	return fmt.Sprintf(bareConfig, socket(listen), endpoint(application, 0), fmt.Sprintf(bareTLS, "DownstreamTlsContext, require_client_certificate: true", credentials), "", "")
}

// The settings of Istio's task "Locality failover", with Istio's default retries and without panic mode. The task leaves the limit of ejected hosts at 10 %,
// with which a small service could not leave a region; here there is none.
const (
	ejection = `outlier_detection: {consecutive_5xx: 1, interval: 1s, base_ejection_time: 60s,
      max_ejection_percent: 100, enforcing_success_rate: 0, successful_active_health_check_uneject_host: false}
    common_lb_config: {healthy_panic_threshold: {value: 0}}`
	retries = `, retry_policy: {retry_on: "connect-failure,refused-stream,unavailable,cancelled", num_retries: 2}`
	// Istio turns off Envoy's timeout of 15 s.
	noTimeout = ", timeout: 0s"
	// readiness stands in for the control plane, which removes unready endpoints.
	readiness = `
    health_checks: [{interval: 1s, no_traffic_interval: 1s, timeout: 5s,
      healthy_threshold: 1, unhealthy_threshold: 1, %s}]`
)

// Failover returns the configuration of one Envoy that forwards requests to applications, by their priorities.
func Failover(listen string, priorities map[string]int, grpc bool) string {
	var endpoints []string
	// Envoy allows no gaps between priorities.
	used := slices.Compact(slices.Sorted(maps.Values(priorities)))
	for address, priority := range priorities {
		endpoints = append(endpoints, endpoint(address, slices.Index(used, priority)))
	}
	cluster := ejection
	if grpc {
		cluster += fmt.Sprintf(readiness, "grpc_health_check: {}") + bareHTTP2
	} else {
		cluster += fmt.Sprintf(readiness, "http_health_check: {path: /healthz}")
	}
	return fmt.Sprintf(bareConfig, socket(listen), strings.Join(endpoints, ", "), "", cluster, retries+noTimeout)
}

func endpoint(address string, priority int) string {
	return fmt.Sprintf("{priority: %d, lb_endpoints: [{endpoint: {address: %s}}]}", priority, socket(address))
}

func socket(address string) string {
	host, port, _ := net.SplitHostPort(address)
	return fmt.Sprintf("{socket_address: {address: %s, port_value: %s}}", host, port)
}

// Credentials returns a self-signed certificate and its key, for one file that both Envoys read.
func Credentials() []byte {
	root := fixture.Root("bare")
	root.KeyUsage |= x509.KeyUsageDigitalSignature
	return slices.Concat(fixture.SelfSigned(root).PEM())
}
