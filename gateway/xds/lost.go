package xds

import (
	"slices"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"

	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// A service port is lost when its only endpoints are gateways that the agent's probes do not reach. Calls would try one after the other until each
// connection has timed out. But the agent may be the only one that does not reach them. So each Envoy of a caller then checks the gateways itself, and uses
// those that answer; while none does, calls fail at once.

// lostSlack extends the timeouts of a lost port. They are short for the sake of failover, but a lost port has no other
// endpoints, and gateways that are only overloaded should go on serving it. Envoy applies no other change of clusters
// until the first checks have ended, which rules out a much longer time.
const lostSlack = 2 * time.Second

// lost reports whether probes reach none of the endpoints.
func lost(a route.Assignment) bool {
	for _, p := range a.Priorities {
		for _, g := range p.Groups {
			if slices.ContainsFunc(g.Endpoints, func(e route.Endpoint) bool { return !e.Unreached }) {
				return false
			}
		}
	}
	return len(a.Priorities) > 0
}

// ifLost returns the kinds for endpoints that may be lost, or without an alternative. The checks accept the gateways of all clusters.
func (b *builder) ifLost(k kinds, sp *snapshot.ServicePort, a route.Assignment) kinds {
	remote := remoteClusters(sp, a, b.site().cluster)
	k.patient, k.distant = patient(sp, remote), remote > 1
	k.alone = alone(sp, a)
	k.queues = mayQueue(sp, a, remote)
	k.slack = slackOf(a)
	k.maxStreams = k.streamsFor(sp, b.site().trustDomain)
	if k.lost = lost(a); k.lost {
		k.slack += lostSlack
		k.check = b.trustIn(slices.Concat(sp.Identities, sp.Terminators))
	}
	return k
}

// hopeful leaves the judgement of all endpoints to Envoy's own checks.
func hopeful(a route.Assignment) {
	for _, p := range a.Priorities {
		for _, g := range p.Groups {
			for i := range g.Endpoints {
				g.Endpoints[i].Healthy = true
			}
		}
	}
}

// onlyChecked has a cluster use only the endpoints that pass its health checks. Without the panic threshold, calls fail when there are none.
func onlyChecked(c *clusterv3.Cluster, sp *snapshot.ServicePort, k kinds) {
	if len(c.GetHealthChecks()) == 0 {
		checked(c, sp.ServerName(), k.check)
	}
	c.CommonLbConfig.HealthyPanicThreshold = &typev3.Percent{}
}
