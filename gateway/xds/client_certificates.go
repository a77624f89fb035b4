package xds

import (
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// clientSecretRef has a timeout, so that a missing certificate fails the connections of its cluster or filter chain, and does not hold up the rest of the configuration.
func clientSecretRef(name string) *tlsv3.SdsSecretConfig {
	ref := secretRef(resource.ClientSecret(name))
	ref.SdsConfig.InitialFetchTimeout = seconds(1)
	return ref
}

// NewClientSecret returns the secret for a client certificate NAMESPACE/NAME, from its chain and key in PEM.
func NewClientSecret(name string, certPEM, keyPEM []byte) *resource.Resource {
	return keySecret(resource.ClientSecret(name), certPEM, keyPEM)
}
