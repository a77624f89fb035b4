package kube

import (
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/netpol"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// networkPod holds the fields of a Pod that decide which connections it may open and accept.
type networkPod struct {
	labels      map[string]string
	addresses   []netip.Addr
	ports       []corev1.ContainerPort
	plainPorts  []uint16
	hostNetwork bool
}

func readNetworkPod(p *corev1.Pod) (networkPod, bool) {
	if p.Spec.HostNetwork {
		return networkPod{labels: p.Labels, hostNetwork: true}, true
	}
	out := networkPod{labels: p.Labels, ports: namedPorts(p)}
	// As in the sidecar, the valid ports of an invalid annotation apply.
	out.plainPorts, _ = capture.ParsePorts(p.Annotations[capture.AnnotationPlainPorts])
	for _, ip := range p.Status.PodIPs {
		if address, err := netip.ParseAddr(ip.IP); err == nil {
			out.addresses = append(out.addresses, address.Unmap())
		}
	}
	return out, p.Status.Phase != corev1.PodSucceeded && p.Status.Phase != corev1.PodFailed
}

// namedPorts returns the container ports that NetworkPolicies can refer to by name.
func namedPorts(p *corev1.Pod) (out []corev1.ContainerPort) {
	for _, c := range slices.Concat(p.Spec.Containers, p.Spec.InitContainers) {
		for _, port := range c.Ports {
			named := corev1.ContainerPort{Name: port.Name, ContainerPort: port.ContainerPort, Protocol: port.Protocol}
			if port.Name != "" && !slices.Contains(out, named) {
				out = append(out, named)
			}
		}
	}
	return out
}

func readNetworkPolicy(p *networkingv1.NetworkPolicy) (networkingv1.NetworkPolicy, bool) {
	meta := metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name}
	return networkingv1.NetworkPolicy{ObjectMeta: meta, Spec: p.Spec}, true
}

// peer is a pod or a node at one of its addresses.
type peer struct {
	netpol.Peer
	// key has no namespace for a node.
	key objectKey
	// strict is set if its sidecar requires mTLS except at plainPorts.
	strict     bool
	plainPorts []uint16
	// ownEgress is set if its namespace has dedicated egress gateways, which give it an identity for mTLS.
	ownEgress bool
}

// peerOf returns the pod with a key, or else a host.
func (x *index) peerOf(k objectKey, address netip.Addr) *peer {
	p, isPod := x.isolation.pods.held[k]
	if !isPod || p.hostNetwork {
		return &peer{Peer: netpol.Host(address), key: k}
	}
	meshed := x.pods.held[k]
	return &peer{
		Peer:       x.selectable(k, p).Peer(address, p.ports, x.isolation.policiesIn[k.namespace]),
		key:        k,
		strict:     meshed.captured && x.modeOf(k, meshed).Strict(),
		plainPorts: p.plainPorts,
		ownEgress:  x.callers[k.namespace] != nil,
	}
}

func (i *isolation) policyChanged(k objectKey, _, is *networkingv1.NetworkPolicy) {
	// Peers refer to the previous list.
	list := slices.DeleteFunc(slices.Clone(i.policiesIn[k.namespace]), func(p networkingv1.NetworkPolicy) bool {
		return p.Name == k.name
	})
	if is != nil {
		list = append(list, *is)
	}
	i.policiesIn[k.namespace] = list
	if len(list) == 0 {
		delete(i.policiesIn, k.namespace)
	}
	i.staleNamespaces[k.namespace] = true
}

// settlePeers updates the peers of changed pods, nodes and namespaces, and returns the affected addresses.
func (x *index) settlePeers() map[netip.Addr]bool {
	i := x.isolation
	if len(i.staleNamespaces) > 0 {
		for k := range i.pods.held {
			if i.staleNamespaces[k.namespace] {
				i.stalePeers[k] = true
			}
		}
	}
	changed := map[netip.Addr]bool{}
	for k := range i.stalePeers {
		for _, address := range i.addresses[k] {
			changed[address] = true
			i.peers[address] = slices.DeleteFunc(i.peers[address], func(p *peer) bool { return p.key == k })
			if len(i.peers[address]) == 0 {
				delete(i.peers, address)
			}
		}
		delete(i.addresses, k)
		for _, address := range slices.Concat(i.pods.held[k].addresses, x.nodes.held[k].ips) {
			changed[address] = true
			i.addresses[k] = append(i.addresses[k], address)
			i.peers[address] = append(i.peers[address], x.peerOf(k, address))
		}
	}
	return changed
}

// peersOf returns what an endpoint leads to. Its address takes precedence over the pod that it names, because a
// manually written EndpointSlice can lead to another namespace.
func (x *index) peersOf(namespace string, e endpoint, address netip.Addr) []*peer {
	if known := x.isolation.peers[address]; len(known) > 0 {
		return known
	}
	k := objectKey{namespace: namespace, name: e.pod}
	if _, exists := x.isolation.pods.held[k]; !exists && e.pod != "" {
		// An EndpointSlice still lists a pod shortly after it has ended.
		return nil
	}
	return []*peer{x.peerOf(k, address)}
}
