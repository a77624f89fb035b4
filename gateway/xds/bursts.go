package xds

import (
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// A burst of connections takes an Envoy that is short of CPU many seconds. The timeouts that detect a dead peer must
// not take that queue for a fault.

// mayQueue reports whether the connections to a TCP port can wait in a busy server's backlog, instead of timing out
// after connectTimeout. More attempts would not do: each timeout fails all connections that wait for the same host.
// remote is the result of remoteClusters.
//
// A hung sidecar in this cluster fails its health check, which makes the waiting connections retry elsewhere. Only the
// short timeout finds a lost pod without a sidecar, or gets a connection from one gateway to the next in time.
func mayQueue(sp *snapshot.ServicePort, a route.Assignment, remote int) bool {
	if remote == 0 {
		return !sp.Plain
	}
	gateways := map[address]bool{}
	for _, p := range a.Priorities {
		for _, g := range p.Groups {
			for _, e := range g.Endpoints {
				gateways[address{host: e.Address, port: e.Port}] = true
			}
		}
	}
	return remote == 1 && len(gateways) == 1
}
