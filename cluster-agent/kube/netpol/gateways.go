package netpol

import (
	"maps"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// GatewaysPolicy is the name of the NetworkPolicies whose egress rules the agent maintains. The chart cannot know the
// addresses of remote gateways, and a rule for their port alone would open HTTPS to the whole internet.
const GatewaysPolicy = "hanse-remote-gateways"

// GatewayRules returns the egress rules that allow exactly some addresses, with one rule for each port.
func GatewayRules(gateways []netip.AddrPort) (rules []networkingv1.NetworkPolicyEgressRule) {
	peers := map[uint16][]networkingv1.NetworkPolicyPeer{}
	for _, g := range gateways {
		block := &networkingv1.IPBlock{CIDR: netip.PrefixFrom(g.Addr(), g.Addr().BitLen()).String()}
		peers[g.Port()] = append(peers[g.Port()], networkingv1.NetworkPolicyPeer{IPBlock: block})
	}
	for _, number := range slices.Sorted(maps.Keys(peers)) {
		p := networkingv1.NetworkPolicyPort{
			Protocol: new(corev1.ProtocolTCP),
			Port:     new(intstr.FromInt32(int32(number))),
		}
		rules = append(rules, networkingv1.NetworkPolicyEgressRule{
			To:    peers[number],
			Ports: []networkingv1.NetworkPolicyPort{p},
		})
	}
	return rules
}
