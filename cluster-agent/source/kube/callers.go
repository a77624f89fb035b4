package kube

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/hanse-mesh/hanse/internal/kubeclient"
)

// caller holds the addresses, separated by spaces, of a pod in a namespace that has egress gateways of its own.
type caller string

// readCaller leaves out pods that have ended, whose addresses others may have by now, and those that share their node's. One that is being
// deleted goes on calling until it has ended.
func readCaller(p *corev1.Pod) (caller, bool) {
	if p.Spec.HostNetwork || p.Status.Phase == corev1.PodSucceeded || p.Status.Phase == corev1.PodFailed {
		return "", false
	}
	var out []string
	for _, ip := range p.Status.PodIPs {
		out = append(out, ip.IP)
	}
	return caller(strings.Join(out, " ")), len(out) > 0
}

// podsOf begins the names of the kinds that callerKinds returns.
const podsOf = "pods in namespace "

// callerKinds returns the pods of each namespace that has egress gateways of its own, as kinds to watch. Nothing waits for those that the
// agent may not see: the right to see them ends with their namespace.
func (s *Source) callerKinds() []kind {
	var out []kind
	for _, namespace := range slices.Sorted(maps.Keys(s.index.callers)) {
		pods := kubeclient.SourceOf(&corev1.Pod{}, s.cfg.Client.CoreV1().Pods(namespace))
		out = append(out, kind{resource: podsOf + namespace, source: pods, held: s.index.callers[namespace], optional: true, lapsing: true})
	}
	return out
}

// SeesCallers reports whether the API server answers the watches of callers' pods, so that their addresses are the present ones.
func (s *Source) SeesCallers() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for r, t := range s.troubles {
		if strings.HasPrefix(r.resource, podsOf) && !t.settled {
			return false
		}
	}
	return len(s.unseen) == 0
}

// callerAddresses returns the addresses of each namespace's pods, sorted; nil when no namespace has egress gateways of its own.
func (x *index) callerAddresses() map[string][]netip.Addr {
	if len(x.callers) == 0 {
		return nil
	}
	out := make(map[string][]netip.Addr, len(x.callers))
	for namespace, pods := range x.callers {
		list := make([]netip.Addr, 0, len(pods.held))
		for _, c := range pods.held {
			for _, text := range strings.Fields(string(c)) {
				if ip, err := netip.ParseAddr(text); err == nil {
					list = append(list, ip.Unmap())
				}
			}
		}
		slices.SortFunc(list, netip.Addr.Compare)
		out[namespace] = slices.Compact(list)
	}
	return out
}

// stripPod keeps what readCaller, readSidecar, readPod and readNetworkPod read.
func stripPod(p *corev1.Pod) {
	spec := sidecarSpec(p)
	spec.HostNetwork, spec.ServiceAccountName, spec.Subdomain = p.Spec.HostNetwork, p.Spec.ServiceAccountName, p.Spec.Subdomain
	if ports := hostPorts(p); ports != nil {
		spec.NodeName, spec.Containers = p.Spec.NodeName, append(spec.Containers, corev1.Container{Ports: ports})
	}
	if ports := namedPorts(p); ports != nil {
		spec.Containers = append(spec.Containers, corev1.Container{Ports: ports})
	}
	ready := slices.ContainsFunc(p.Status.Conditions, isReady)
	p.ObjectMeta = podMeta(p)
	p.Spec, p.Status = spec, corev1.PodStatus{Phase: p.Status.Phase, PodIPs: p.Status.PodIPs, StartTime: p.Status.StartTime}
	if ready {
		p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}
}
