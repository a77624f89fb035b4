package snapshot

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// Derivation holds the inputs from which Build derives the endpoints of one service port, for callers in one locality.
type Derivation struct {
	Port model.Port
	// Own are this cluster's workloads that serve the port, by ID.
	Own []model.Workload
	// Request is the argument of route.Assign for this port: its result is the assignment of clients without a shift.
	Request route.Request
	// Flow is its key in Inputs.Shifts, once it has a client.
	Flow route.Flow
	// Affinity is set when all calls from one client address should go to one endpoint.
	Affinity bool
	// External is set for a service outside the federation, which has no endpoints.
	External *policy.ExternalService
}

// Derive returns the inputs from which Build derives a service's ports, for callers in one locality, in the order in which the ports were claimed,
// and the reasons why parts of the service cannot be called. There are no ports when nobody who may do so offers the service. They are those
// of its ordinary name, if it has any, when that is asked for or it has no others.
func Derive(in Inputs, service model.ServiceKey, from model.Locality, ordinary bool) (ports []Derivation, problems []model.SiteProblem) {
	b := new(Memory).builder(in)
	b.gather()
	known := b.memory.services[service]
	if known == nil {
		return nil, nil
	}
	s := b.settle(service, &known.next)
	request := b.requestFrom(service, from)
	local := slices.ContainsFunc(s.claims, func(c *claim) bool { return c.local && (ordinary || s.claims[0].local) })
	for _, c := range s.claims {
		if c.local != local {
			continue
		}
		d := Derivation{Port: c.port, Flow: c.flow(service, from), Request: b.request(request, c, localEndpoints(c.own)), Affinity: s.affinity || local && s.raw.local.Affinity, External: s.external}
		for _, w := range c.own {
			d.Own = append(d.Own, *w.Workload)
		}
		ports = append(ports, d)
	}
	return ports, s.problems
}
