package kube

import (
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

// fewPods is the number of pods up to which the extent lists unmeshed ones without a DNS name of their own. Every change of the list goes to every sidecar,
// and those pods come and go; their clients nearly always use a Service.
const fewPods = 1000

// listsAsUnmeshed reports whether a pod's addresses belong in capture.Extent.Unmeshed.
func (x *index) listsAsUnmeshed(p pod) bool {
	return !p.captured && !p.job && (p.named || len(x.pods.held) <= fewPods)
}

// affectsExtent reports whether the extent must be derived again when a pod comes or goes. In a large cluster that takes milliseconds, and most pods only
// leave a range that is no longer needed, which does no harm.
func (x *index) affectsExtent(p pod) bool {
	e := x.mesh.cluster.Extent
	if e == nil || len(x.pods.held) <= fewPods+1 || x.listsAsUnmeshed(p) {
		return true
	}
	return slices.ContainsFunc(parseIPs(strings.Fields(p.addresses)), func(ip netip.Addr) bool {
		return slices.Contains(e.Unmeshed, ip) || !slices.ContainsFunc(e.Ranges, func(r netip.Prefix) bool { return r.Contains(ip) })
	})
}

// settleExtent derives the extent again, if it may have changed since an earlier state.
func (x *index) settleExtent(before capture.Cluster) {
	m := &x.mesh
	if !m.active || !m.extentChanged && m.cluster.Services == before.Services && m.cluster.Forwards == before.Forwards {
		return
	}
	m.extentChanged = false
	var all, named, unnamed []netip.Addr
	for _, s := range x.services.held {
		named = append(named, parseIPs(s.clusterIPs)...)
	}
	for _, p := range x.pods.held {
		ips := parseIPs(strings.Fields(p.addresses))
		switch {
		case !x.listsAsUnmeshed(p):
			all = append(all, ips...)
		case p.named:
			named = append(named, ips...)
		default:
			unnamed = append(unnamed, ips...)
		}
	}
	unmeshed := slices.Concat(m.unclaimed(named), m.unclaimed(unnamed))
	unmeshed = unmeshed[:min(len(unmeshed), capture.MaxBypassed)]
	slices.SortFunc(unmeshed, netip.Addr.Compare)
	is := &capture.Extent{Ranges: x.rangesOf(slices.Concat(all, named, unnamed)), Unmeshed: slices.Compact(unmeshed)}
	if !reflect.DeepEqual(is, m.cluster.Extent) {
		m.cluster.Extent = is
	}
}

// unclaimed returns the addresses for which sidecars do nothing, sorted.
func (m *mesh) unclaimed(list []netip.Addr) []netip.Addr {
	return slices.DeleteFunc(slices.SortedFunc(slices.Values(list), netip.Addr.Compare), func(ip netip.Addr) bool {
		return m.cluster.Addresses.At(capture.Key(ip)) != nil || m.cluster.Forwards.At(capture.Key(ip)) != nil
	})
}

// rangesOf returns the ranges of the forwarded addresses and those of pods and Services. The latter get a whole neighbourhood, so that sidecars seldom have to
// learn of a new range in time. But if nodes have addresses in it too, it is the network of the cloud or data center, which has databases as well.
func (x *index) rangesOf(addresses []netip.Addr) []netip.Prefix {
	shared, found := map[netip.Prefix]bool{}, map[netip.Prefix]bool{}
	for _, n := range x.nodes.held {
		for _, ip := range n.ips {
			shared[capture.Neighbourhood(ip)] = true
		}
	}
	for _, ip := range addresses {
		if near := capture.Neighbourhood(ip); shared[near] {
			found[capture.Block(ip)] = true
		} else {
			found[near] = true
		}
	}
	for key := range x.mesh.cluster.Forwards.All() {
		found[capture.Block(capture.AddressOf(key))] = true
	}
	return slices.SortedFunc(maps.Keys(found), netip.Prefix.Compare)
}
