package netpol

import (
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/api/model"
)

func memberIn(namespace, app string, role Role, address string) Member {
	return Member{
		Pod:       podIn(namespace, app),
		Role:      role,
		Owner:     app,
		Addresses: []netip.Addr{netip.MustParseAddr(address)},
		Ports: []corev1.ContainerPort{
			{Name: "proxies", ContainerPort: agentPort, Protocol: corev1.ProtocolTCP},
			{Name: "http", ContainerPort: 8080, Protocol: corev1.ProtocolTCP},
		},
	}
}

func TestFailoverIsCheckedAtBothEnds(t *testing.T) {
	const (
		egress, ingress   = "policyTypes: [Egress], egress: ", "policyTypes: [Ingress], ingress: "
		outbound, inbound = "for shop/cart cannot fail over", "other clusters cannot fail over to web"
	)
	for spec, want := range map[string]string{
		egress + "[{to: [{namespaceSelector: {}}]}]":                                     outbound,
		egress + "[{to: [{ipBlock: {cidr: 10.0.0.0/8}}]}]":                               outbound,
		egress + "[{to: [{ipBlock: {cidr: 0.0.0.0/0, except: [192.0.2.0/24]}}]}]":        outbound,
		egress + "[{ports: [{port: 7722}]}]":                                             outbound,
		egress + "[{ports: [{port: 443}]}]":                                              "",
		egress + "[{to: [{ipBlock: {cidr: 192.0.2.0/24}}]}]":                             "",
		ingress + "[{from: [{podSelector: {}}]}]":                                        inbound,
		ingress + "[{from: [{ipBlock: {cidr: 192.0.2.0/24}}]}]":                          inbound,
		ingress + "[{ports: [{port: 9090}]}]":                                            inbound,
		ingress + "[{ports: [{port: http}]}]":                                            "",
		ingress + "[{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}]":                            "",
		ingress + "[{from: [{namespaceSelector: {matchLabels: {name: hanse-system}}}]}]": "",
	} {
		var p networkingv1.NetworkPolicy
		if err := yaml.UnmarshalStrict([]byte("{metadata: {namespace: shop}, spec: {"+spec+"}}"), &p); err != nil {
			t.Fatal(err)
		}
		web := memberIn("shop", "web", Sidecar, "10.0.0.1")
		web.Remotes = map[netip.AddrPort][]string{netip.MustParseAddrPort("192.0.2.1:443"): {"shop/cart"}}
		got := Problems(Cluster{
			Policies: []networkingv1.NetworkPolicy{p},
			Members:  []Member{web, memberIn("hanse-system", "gateway", Gateway, "10.0.0.2")},
			Exported: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.1:8080")},
		})
		if want == "" && len(got) == 0 {
			continue
		}
		if want == "" || len(got) != 1 || got[0].Code != model.ProblemFailoverDenied ||
			!strings.Contains(got[0].Text, want) {
			t.Errorf("%s: got %+v, want %q", spec, got, want)
		}
	}
}
