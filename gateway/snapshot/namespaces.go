package snapshot

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// namespaces returns the namespaces whose calls have an identity of their own. One without an egress gateway is among them all the same: its calls
// must not go out under another identity.
func (b *builder) namespaces() []*NamespaceEgress {
	var out []*NamespaceEgress
	for _, name := range slices.Sorted(maps.Keys(b.in.Callers)) {
		n := &NamespaceEgress{Namespace: name, Callers: b.in.Callers[name], Endpoints: egressEndpoints(b.in.Workloads, name)}
		out = append(out, n)
	}
	return out
}

// egressEndpoints returns the addresses at which the cluster's egress gateways reach those of a namespace. Those that are not ready, or drain, are
// left out while another one is ready.
func egressEndpoints(workloads []model.Workload, namespace string) []route.Endpoint {
	var ready, others []route.Endpoint
	for i := range workloads {
		w := &workloads[i]
		if w.Egress == nil || w.Egress.Namespace != namespace {
			continue
		}
		e := route.Endpoint{Address: w.Address, Port: w.InboundPort, Weight: 1, Healthy: w.Available()}
		if e.Healthy {
			ready = append(ready, e)
		} else {
			others = append(others, e)
		}
	}
	if len(ready) == 0 {
		return onceEach(others)
	}
	return onceEach(ready)
}
