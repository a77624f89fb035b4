package xds

import (
	"regexp"
	"slices"

	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
)

// clientSecret returns the name of the secret for a client's or listener's certificate NAMESPACE/NAME. The agent only refers to it; the proxy supplies it.
func clientSecret(name string) string { return "client-certificate(" + name + ")" }

var clientSecretPattern = regexp.MustCompile(`client-certificate\(([a-z0-9-]+/[a-z0-9.-]+)\)`)

// clientSecretRef has a timeout, so that a missing certificate fails the connections of its cluster or filter chain, and does not hold up the rest of the configuration.
func clientSecretRef(name string) *tlsv3.SdsSecretConfig {
	ref := secretRef(clientSecret(name))
	ref.SdsConfig.InitialFetchTimeout = seconds(1)
	return ref
}

// NewClientSecret returns the secret for a client certificate NAMESPACE/NAME, from its chain and key in PEM.
func NewClientSecret(name string, certPEM, keyPEM []byte) *Resource {
	return keySecret(clientSecret(name), certPEM, keyPEM)
}

// NamedCertificates returns the certificates that clusters and listeners refer to, as NAMESPACE/NAME, sorted. It decodes no resource.
func (r Resources) NamedCertificates() (out []string) {
	for _, c := range slices.Concat(r[ClusterType], r[ListenerType]) {
		out = append(out, certificatesIn(c.Body.GetValue())...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

func certificatesIn(encoded []byte) (out []string) {
	for _, m := range clientSecretPattern.FindAllSubmatch(encoded, -1) {
		out = append(out, string(m[1]))
	}
	return out
}
