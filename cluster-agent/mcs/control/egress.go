package control

import (
	"cmp"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
)

const (
	// egressSettle is the time for which a new egress pod is not used while others are ready. In a rollout, the pod
	// that it replaces ends within that time, and both changes are written at once, for every imported service.
	egressSettle = 5 * time.Second
	// egressGrace is the time for which egress pods stay in use when none is ready. A restarted kubelet reports its
	// pods as unready until it has probed them. Afterwards, connections are refused rather than left to time out.
	egressGrace = 30 * time.Second
)

// callees are the egress pods to which imported services lead. The zero value has none. Each IP family has its own,
// because its EndpointSlices change at their own time, and a ready address of one is no substitute in the other.
type callees struct{ ipv4, ipv6 familyCallees }

// next returns the pods to use from now on, and whether that will change with time alone.
func (c *callees) next(all []mcs.Egress, now time.Time) (called []mcs.Egress, waiting bool) {
	byFamily := map[corev1.IPFamily][]mcs.Egress{}
	for _, e := range all {
		byFamily[e.Family()] = append(byFamily[e.Family()], e)
	}
	waiting4 := c.ipv4.update(byFamily[corev1.IPv4Protocol], now)
	waiting6 := c.ipv6.update(byFamily[corev1.IPv6Protocol], now)
	return slices.Concat(c.ipv4.called, c.ipv6.called), waiting4 || waiting6
}

// familyCallees are the callees of one IP family.
type familyCallees struct {
	// called are the pods in use, as they were when they were last ready.
	called []mcs.Egress
	// waitingSince is the time from which other ready pods have been waiting, and unreadySince the time from which no
	// pod has been ready. Each is zero while it does not apply.
	waitingSince, unreadySince time.Time
}

func (c *familyCallees) update(all []mcs.Egress, now time.Time) (waiting bool) {
	ready := slices.DeleteFunc(slices.Clone(all), func(e mcs.Egress) bool { return !e.Ready })
	if len(ready) == 0 {
		return c.keepUnready(all, now)
	}
	c.unreadySince = time.Time{}
	lost := slices.ContainsFunc(c.called, func(e mcs.Egress) bool { return !slices.Contains(ready, e) })
	if !lost && len(c.called) > 0 && len(ready) > len(c.called) {
		c.waitingSince = cmp.Or(c.waitingSince, now)
		if now.Sub(c.waitingSince) < egressSettle {
			return true
		}
	}
	*c = familyCallees{called: ready}
	return false
}

// keepUnready keeps the pods in use for egressGrace, except those that end, and reports whether any is left.
func (c *familyCallees) keepUnready(all []mcs.Egress, now time.Time) bool {
	c.waitingSince = time.Time{}
	c.unreadySince = cmp.Or(c.unreadySince, now)
	c.called = slices.DeleteFunc(c.called, func(called mcs.Egress) bool {
		runs := func(e mcs.Egress) bool { return e.Address == called.Address && !e.Terminating }
		return now.Sub(c.unreadySince) >= egressGrace || !slices.ContainsFunc(all, runs)
	})
	return len(c.called) > 0
}
