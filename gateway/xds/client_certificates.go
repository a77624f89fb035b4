package xds

import (
	"regexp"
	"slices"

	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
)

// clientSecret returns the name of the secret for a client certificate NAMESPACE/NAME. The agent only refers to it; the proxy supplies it.
func clientSecret(name string) string { return "client-certificate(" + name + ")" }

var clientSecretPattern = regexp.MustCompile(`client-certificate\(([a-z0-9-]+/[a-z0-9.-]+)\)`)

// clientSecretRef has a timeout, so that a missing certificate fails its cluster's connections, and does not hold up the rest of the configuration.
func clientSecretRef(name string) *tlsv3.SdsSecretConfig {
	ref := secretRef(clientSecret(name))
	ref.SdsConfig.InitialFetchTimeout = seconds(1)
	return ref
}

// NewClientSecret returns the secret for a client certificate NAMESPACE/NAME, from its chain and key in PEM.
func NewClientSecret(name string, certPEM, keyPEM []byte) *Resource {
	return keySecret(clientSecret(name), certPEM, keyPEM)
}

// ClientCertificates returns the client certificates that the clusters refer to, as NAMESPACE/NAME, sorted. It decodes no cluster.
func (r Resources) ClientCertificates() (out []string) {
	for _, c := range r[ClusterType] {
		if m := clientSecretPattern.FindSubmatch(c.Body.GetValue()); m != nil {
			out = append(out, string(m[1]))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
