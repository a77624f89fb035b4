package kube

import (
	"net/netip"
	"slices"
	"testing"
)

func TestTheExtentCapturesSidecarsAtEverySize(t *testing.T) {
	const stateful, meshed, plain = "10.2.0.1", "10.3.0.1", "10.1.0.1"
	for _, count := range []int{fewPods, fewPods + 1} {
		x := newIndex("eu", "hanse-system")
		x.pods.put(statefulPod("postgres-0", stateful))
		x.pods.put(replica("front", meshed, "1"))
		x.all()
		for ip := netip.MustParseAddr(plain); len(x.pods.held) < count; ip = ip.Next() {
			x.pods.put(replica("front", ip.String(), ""))
		}
		extent := x.next().Capture.Extent
		for address, want := range map[string]bool{meshed: true, stateful: false, plain: count > fewPods} {
			ip := netip.MustParseAddr(address)
			inRange := slices.ContainsFunc(extent.Ranges, func(r netip.Prefix) bool { return r.Contains(ip) })
			if captured := inRange && !slices.Contains(extent.Unmeshed, ip); captured != want {
				t.Errorf("%d pods: %s is captured: %t", count, address, captured)
			}
		}
	}
}
