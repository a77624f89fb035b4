package learn

import (
	"net/netip"
	"slices"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

// Bypassed returns the hosts that a pod need not capture, and the ranges outside which it need capture nothing; without an extent there are none. Both are
// in the pod's address families.
//
// An extent can be out of date, so a strict pod relies on it only as far as lookUp does on the directory: it captures the whole neighbourhoods of pods
// with sidecars, and without its agent also the unmeshed addresses that it has not used.
func (l *Learner) Bypassed(extent *capture.Extent, podIPs []netip.Addr, connected bool) (hosts map[netip.Addr]bool, ranges []netip.Prefix) {
	foreign := func(a netip.Addr) bool {
		return !slices.ContainsFunc(podIPs, func(pod netip.Addr) bool { return pod.Is4() == a.Is4() })
	}
	hosts = map[netip.Addr]bool{}
	for _, e := range l.hosts {
		if e.Bypassed() && len(hosts) < capture.MaxBypassed && !foreign(e.Address.Addr()) {
			hosts[e.Address.Addr()] = true
		}
	}
	if extent == nil {
		return hosts, nil
	}
	for _, ip := range extent.Unmeshed {
		if (connected || !l.strict) && !foreign(ip) {
			hosts[ip] = true
		}
	}
	return hosts, slices.DeleteFunc(slices.Concat(extent.Ranges, l.neighbourhoods), func(p netip.Prefix) bool { return foreign(p.Addr()) })
}
