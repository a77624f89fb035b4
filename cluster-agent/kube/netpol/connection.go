package netpol

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
)

// Peer is one end of a connection. The zero value stands for an unknown address, which only rules without peers match.
type Peer struct {
	address netip.Addr
	// pod has no namespace if the address is outside the pod network.
	pod             Pod
	ports           []corev1.ContainerPort
	ingress, egress filter
}

// filter is the effect of all policies on one direction of a pod's traffic.
type filter struct {
	// policies names those that isolate the pod.
	policies []string
	rules    []rule
}

// Host returns a peer that is not in the pod network, such as a node.
func Host(address netip.Addr) Peer { return Peer{address: address} }

// Peer returns a pod at one of its addresses, given its named ports and the policies of its namespace.
func (p Pod) Peer(address netip.Addr, ports []corev1.ContainerPort, policies []networkingv1.NetworkPolicy) Peer {
	filterOf := func(direction networkingv1.PolicyType) filter {
		names, rules := rulesOf(policies, p, direction)
		return filter{policies: names, rules: rules}
	}
	return Peer{
		address: address,
		pod:     p,
		ports:   ports,
		ingress: filterOf(networkingv1.PolicyTypeIngress),
		egress:  filterOf(networkingv1.PolicyTypeEgress),
	}
}

// Server is a port of a peer.
type Server struct {
	peer *Peer
	port port
}

// Server returns one of the peer's ports.
func (p *Peer) Server(number uint16, udp bool) Server {
	s := Server{peer: p, port: port{number: int32(number), udp: udp}}
	for _, named := range p.ports {
		if named.ContainerPort == s.port.number && named.Protocol == s.port.protocol() {
			s.port.names = append(s.port.names, named.Name)
		}
	}
	return s
}

// AllowsIngress reports whether the server's policies allow a connection. A pod can always reach itself.
func (s Server) AllowsIngress(client *Peer) bool {
	return client.address == s.peer.address || s.peer.ingress.allows(client, s.port)
}

// AllowsEgress reports whether the client's policies allow a connection.
func (p *Peer) AllowsEgress(s Server) bool {
	return p.address == s.peer.address || p.egress.allows(s.peer, s.port)
}

// EgressIsolated reports whether any policy limits the peer's outbound connections.
func (p *Peer) EgressIsolated() bool { return len(p.egress.policies) > 0 }

func (f filter) allows(other *Peer, target port) bool {
	return len(f.policies) == 0 || slices.ContainsFunc(f.rules, func(r rule) bool {
		return r.covers(target) && r.matches(other)
	})
}

func (r rule) matches(p *Peer) bool {
	if len(r.peers) == 0 || p.pod.Namespace != "" && r.names(p.pod) {
		return true
	}
	contains := func(cidr string) bool {
		prefix, err := netip.ParsePrefix(cidr)
		return err == nil && prefix.Contains(p.address)
	}
	return slices.ContainsFunc(r.peers, func(peer networkingv1.NetworkPolicyPeer) bool {
		block := peer.IPBlock
		return block != nil && contains(block.CIDR) && !slices.ContainsFunc(block.Except, contains)
	})
}
