package snapshot

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// perRequest reports whether clients choose among the sidecars behind a gateway for each request, and returns the port's session affinity. Clients and
// gateways must agree, so the clusters that a policy names do not matter. Only named services count, because each costs filter chains and connections.
func (b *builder) perRequest(k model.ServiceKey, port model.Port) (wanted bool, session *policy.TrafficSession) {
	names := func(t policy.Target) bool {
		t.Clusters = nil
		return port.Protocol.IsHTTP() && slices.Contains(t.Services, k.Name) && t.Selects(b.in.Cluster, k, port)
	}
	for _, p := range about[policy.TrafficPolicy](b, k) {
		if !names(p.Spec.Target) {
			continue
		}
		if s := p.Spec.Session; s != nil && *s != (policy.TrafficSession{}) {
			return true, s
		}
		wanted = wanted || p.Spec.Balance != nil && p.Spec.Balance.PerRequest
	}
	return wanted || slices.ContainsFunc(about[policy.RateLimit](b, k), func(p policy.RateLimit) bool { return names(p.Spec.Target) }), nil
}

// countSidecars sets Group.Sidecars for other clusters.
func countSidecars(assignments []LocalAssignment, remote []route.RemoteCapacity) {
	ready := map[model.ClusterName]uint32{}
	for _, c := range remote {
		if !c.Terminated {
			ready[c.Cluster] += c.Ready
		}
	}
	for _, a := range assignments {
		for _, p := range a.Assignment.Priorities {
			for i, g := range p.Groups {
				if n, ok := ready[g.Cluster]; ok {
					p.Groups[i].Sidecars = max(1, n)
				}
			}
		}
	}
}
