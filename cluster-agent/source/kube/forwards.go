package kube

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// externalIPs leaves out load balancers in mode Proxy, which make a new connection without the mark.
func externalIPs(s *corev1.Service) []string {
	out := slices.Clone(s.Spec.ExternalIPs)
	for _, i := range s.Status.LoadBalancer.Ingress {
		if i.IP != "" && (i.IPMode == nil || *i.IPMode == corev1.LoadBalancerIPModeVIP) {
			out = append(out, i.IP)
		}
	}
	return out
}

func nodePorts(s *corev1.Service) (out map[uint16]uint16) {
	for _, p := range s.Spec.Ports {
		if p.NodePort != 0 && transportOf(p.Protocol) == model.ProtocolTCP {
			if out == nil {
				out = map[uint16]uint16{}
			}
			out[portNumber(p.NodePort)] = portNumber(p.Port)
		}
	}
	return out
}

func portNumber(n int32) uint16 { return uint16(n) } //nolint:gosec // The API server has validated it.

// hostPorts returns the TCP host ports of a pod with an injected sidecar.
func hostPorts(p *corev1.Pod) (out []corev1.ContainerPort) {
	if _, injected := p.Labels[capture.LabelSidecar]; !injected {
		return nil
	}
	for _, c := range p.Spec.Containers {
		for _, port := range c.Ports {
			if port.HostPort != 0 && transportOf(port.Protocol) == model.ProtocolTCP {
				out = append(out, port)
			}
		}
	}
	return out
}

// forwarded reports whether other addresses than its cluster IPs lead to the Service.
func (s service) forwarded() bool { return len(s.external)+len(s.nodePorts)+len(s.egressPorts) > 0 }

// forwards collects capture.Cluster.Forwards.
type forwards map[netip.Addr]capture.Forwards

// add forwards a port to the one of some addresses that has the same family. Of two claims the lower wins, so that their order does not matter.
func (f forwards) add(from netip.Addr, port uint16, to []netip.Addr, target uint16) {
	for _, ip := range to {
		if ip.Is4() != from.Is4() {
			continue
		}
		if f[from] == nil {
			f[from] = capture.Forwards{}
		}
		if was, is := f[from][port], netip.AddrPortFrom(ip, target); !was.IsValid() || is.Compare(was) < 0 {
			f[from][port] = is
		}
	}
}

func parseIPs(texts []string) (out []netip.Addr) {
	for _, text := range texts {
		if ip, err := netip.ParseAddr(text); err == nil {
			out = append(out, ip)
		}
	}
	return out
}

// settleForwards derives all forwarded ports again, if some may have changed.
func (x *index) settleForwards() {
	m, f := &x.mesh, forwards{}
	if !m.active || !m.forwardsChanged {
		return
	}
	m.forwardsChanged = false
	for k, s := range x.services.held {
		if !s.derived.IsZero() {
			x.forwardImport(f, s)
		} else if s.forwarded() && m.cluster.Services.At(serviceKey(k).Path()) != nil {
			x.forwardService(f, s)
		}
	}
	for _, p := range x.pods.held {
		x.forwardPod(f, p)
	}
	for _, key := range m.cluster.Forwards.Names() {
		if f[capture.AddressOf(key)] == nil {
			m.cluster.Forwards = m.cluster.Forwards.Without(key)
		}
	}
	for ip, ports := range f {
		if was := m.cluster.Forwards.At(capture.Key(ip)); was == nil || !maps.Equal(*was, ports) {
			m.cluster.Forwards = m.cluster.Forwards.With(capture.Key(ip), &ports)
		}
	}
}

func (x *index) forwardService(f forwards, s service) {
	clusterIPs := parseIPs(s.clusterIPs)
	for _, ip := range parseIPs(s.external) {
		for _, p := range s.ports {
			if p.Protocol.Transport() == model.ProtocolTCP {
				f.add(ip, p.Number, clusterIPs, p.Number)
			}
		}
	}
	for nodePort, port := range s.nodePorts {
		for _, n := range x.nodes.held {
			for _, ip := range n.ips {
				f.add(ip, nodePort, clusterIPs, port)
			}
		}
	}
}

func (x *index) forwardPod(f forwards, p pod) {
	for _, port := range p.hostPorts {
		only, err := netip.ParseAddr(port.HostIP)
		for _, ip := range x.nodes.held[objectKey{name: p.node}].ips {
			if err != nil || only.IsUnspecified() || only == ip {
				f.add(ip, portNumber(port.HostPort), parseIPs(strings.Fields(p.addresses)), portNumber(port.ContainerPort))
			}
		}
	}
}

// forwardImport adds the ports of the egress gateways that stand for an imported service.
func (x *index) forwardImport(f forwards, s service) {
	clusterIPs := parseIPs(s.clusterIPs)
	for _, of := range x.slicesOf(x.systemService(EgressService)) {
		for _, e := range of.endpoints {
			ip, err := netip.ParseAddr(e.address)
			for port, egress := range s.egressPorts {
				if err == nil && !port.UDP {
					f.add(ip, egress, clusterIPs, port.Number)
				}
			}
		}
	}
}
