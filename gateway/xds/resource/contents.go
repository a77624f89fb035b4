package resource

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/gateway/meter"
)

// Binds returns the TCP addresses at which an Envoy with these resources accepts connections.
func (r Set) Binds() []netip.AddrPort {
	var out []netip.AddrPort
	add := func(a *corev3.Address) {
		s := a.GetSocketAddress()
		if ip, err := netip.ParseAddr(s.GetAddress()); err == nil && s.GetProtocol() == corev3.SocketAddress_TCP {
			out = append(out, netip.AddrPortFrom(ip, uint16(s.GetPortValue())))
		}
	}
	for _, one := range r[ListenerType] {
		var l listenerv3.Listener
		if one.Body.UnmarshalTo(&l) != nil || l.GetBindToPort() != nil {
			continue
		}
		add(l.GetAddress())
		for _, more := range l.GetAdditionalAddresses() {
			add(more.GetAddress())
		}
	}
	return out
}

// KnowsCallers reports whether a cluster's egress gateway selects namespaces' identities by their pods' addresses.
func (r Set) KnowsCallers() bool {
	return slices.ContainsFunc(r[ClusterType], func(c *Resource) bool {
		return strings.HasPrefix(c.Name, EgressPrefix)
	})
}

// ClusterAt returns the member cluster behind a host of an Envoy cluster; it is empty when that is not known any more.
// It also returns the host, or the gateway if the host is an alias.
func (r Set) ClusterAt(name, host string) (member, target string) {
	at, ok := Index(r[EndpointType], name)
	var a endpointv3.ClusterLoadAssignment
	if !ok || proto.Unmarshal(r[EndpointType][at].Body.GetValue(), &a) != nil {
		return "", host
	}
	for _, group := range a.GetEndpoints() {
		for _, e := range group.GetLbEndpoints() {
			if hostPort(e.GetEndpoint().GetAddress()) == host {
				for _, gateway := range e.GetEndpoint().GetAdditionalAddresses() {
					host = hostPort(gateway.GetAddress())
				}
				cluster, _ := meter.ClusterOf(group.GetLocality().GetZone())
				return string(cluster), host
			}
		}
	}
	return "", host
}

func hostPort(a *corev3.Address) string {
	host := a.GetSocketAddress().GetAddress()
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	return fmt.Sprint(host, ":", a.GetSocketAddress().GetPortValue())
}

// NamedCertificates returns the certificates that clusters and listeners refer to, as NAMESPACE/NAME, sorted. It
// decodes no resource.
func (r Set) NamedCertificates() (out []string) {
	for _, c := range slices.Concat(r[ClusterType], r[ListenerType]) {
		out = append(out, CertificatesIn(c.Body.GetValue())...)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// ClientSecret returns the name of the secret for a client's or listener's certificate NAMESPACE/NAME. The agent only
// refers to it; the proxy supplies it.
func ClientSecret(name string) string { return certificatePrefix + name + ")" }

var clientSecretPattern = regexp.MustCompile(`client-certificate\(([a-z0-9-]+/[a-z0-9.-]+)\)`)

// CertificatesIn returns the certificates that an encoded message refers to, as NAMESPACE/NAME.
func CertificatesIn(encoded []byte) (out []string) {
	for _, m := range clientSecretPattern.FindAllSubmatch(encoded, -1) {
		out = append(out, string(m[1]))
	}
	return out
}
