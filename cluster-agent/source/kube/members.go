package kube

import (
	"cmp"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/netpol"
)

// NetworkMembers returns the pods that have not ended, as package netpol evaluates them, sorted by namespace and name.
func (s *Source) NetworkMembers() []netpol.Member {
	s.mu.Lock()
	members := s.index.networkMembers()
	s.mu.Unlock()
	slices.SortFunc(members, func(a, b netpol.Member) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	return members
}

func (x *index) networkMembers() []netpol.Member {
	out := make([]netpol.Member, 0, len(x.isolation.pods.held))
	for k, p := range x.isolation.pods.held {
		out = append(out, netpol.Member{
			Pod:         x.selectable(k, p),
			Role:        x.roleOf(k, p),
			Name:        k.name,
			Owner:       x.pods.held[k].owner,
			Addresses:   p.addresses,
			Ports:       p.ports,
			HostNetwork: p.hostNetwork,
		})
	}
	return out
}

func (x *index) selectable(k objectKey, p networkPod) netpol.Pod {
	return netpol.Pod{
		Namespace:       k.namespace,
		Labels:          p.labels,
		NamespaceLabels: x.namespaces.held[objectKey{name: k.namespace}].labels,
	}
}

func (x *index) roleOf(k objectKey, network networkPod) netpol.Role {
	p := x.pods.held[k]
	system := slices.Contains(inject.SystemNamespaces, k.namespace)
	component := netpol.Role(strings.TrimPrefix(network.labels["app.kubernetes.io/component"], "namespace-"))
	switch {
	case network.labels["app.kubernetes.io/name"] == "hanse" && (system || component == netpol.Ingress):
		return component
	case p.captured, p.proxied, !system && p.skipped == "" && x.modeOf(k, p).Meshed():
		return netpol.Sidecar
	}
	return netpol.Plain
}
