package site

import (
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// routedNames returns snapshot.RoutedNames as if this cluster exported them to itself, so that they keep their ServiceImports. c.mu is held.
func (c *Core) routedNames(offered []mcs.Remote, families []string) (out []mcs.Remote) {
	ports := map[model.ServiceKey][]model.Port{}
	for _, e := range c.facts.offers() {
		ports[e.Service] = append(ports[e.Service], e.Ports...)
	}
	for _, r := range offered {
		ports[r.Export.Service] = append(ports[r.Export.Service], r.Export.Ports...)
	}
	self := c.own()
	for k, own := range snapshot.RoutedNames(c.policies.Set(), func(k model.ServiceKey) []model.Port { return ports[k] }) {
		record := model.ServiceRecord{Service: k, Ports: own}
		out = append(out, mcs.Remote{Cluster: self.Name, Export: exportOrStandIn(record, self, families), StandIn: true, External: true})
	}
	return out
}

// routeEnds returns the parts of routes on which routedBy and routedNames depend, so that a step of a rollout does not recompute all imports.
func routeEnds(p *policy.Enforced) (out []any) {
	for kind, route := range p.Set().Routes() {
		parents := route.Spec.ServiceParents()
		if len(parents) == 0 {
			continue
		}
		out = append(out, kind, parents)
		for _, rule := range route.Spec.Rules {
			for _, b := range rule.BackendRefs {
				out = append(out, b.Ref())
			}
		}
	}
	return out
}
