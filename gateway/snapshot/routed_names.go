package snapshot

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// RoutedNames returns the ports of the names that exist only as parents of routes, such as a service whose old version was stopped. They are derived from the
// backends' ports, not remembered, so that a new or restarted agent has them too. offered returns the ports of a real service.
func RoutedNames(policies policy.Set, offered func(model.ServiceKey) []model.Port) map[model.ServiceKey][]model.Port {
	out := map[model.ServiceKey][]model.Port{}
	for kind, route := range policies.Routes() {
		for _, parent := range route.Spec.ServiceParents() {
			name := parent.Service()
			if len(offered(name)) > 0 {
				continue
			}
			for _, p := range backendPorts(route.Spec, parent, offered) {
				if !parent.Selects(kind, p) || slices.ContainsFunc(out[name], p.SameSocket) {
					continue
				}
				if slices.ContainsFunc(out[name], func(o model.Port) bool { return o.Name == p.Name }) {
					p.Name = ""
				}
				out[name] = append(out[name], p)
			}
		}
	}
	return out
}

// backendPorts returns the ports of all backends. A port that the route maps has the parent's number and name.
func backendPorts(route policy.HTTPRouteSpec, parent policy.ParentReference, offered func(model.ServiceKey) []model.Port) (out []model.Port) {
	for _, rule := range route.Rules {
		for _, b := range rule.BackendRefs {
			number := cmp.Or(b.Port, parent.Port)
			for _, p := range offered(model.ServiceKey{Namespace: cmp.Or(b.Namespace, parent.Namespace), Name: b.Name}) {
				switch number {
				case 0:
					out = append(out, p)
				case int32(p.Number):
					p.Number, p.Name = uint16(cmp.Or(parent.Port, number)), cmp.Or(parent.SectionName, p.Name)
					out = append(out, p)
				}
			}
		}
	}
	return out
}

// gatherRouted adds RoutedNames to the inputs. It must follow all other sources.
func (b *builder) gatherRouted() {
	offered := func(k model.ServiceKey) []model.Port {
		if d := b.memory.services[k]; d != nil {
			return d.next.ports()
		}
		return nil
	}
	for k, ports := range RoutedNames(b.memory.set, offered) {
		b.next(k).routed = ports
	}
}

// ports returns the ports that anybody declares for the service's federated name, in an order that does not depend on the inputs'.
func (r *raw) ports() (out []model.Port) {
	add := func(w *model.Workload) {
		for _, p := range w.Ports {
			if serves(w) && !slices.Contains(out, p.Port) {
				out = append(out, p.Port)
			}
		}
	}
	for _, w := range r.own {
		add(w)
	}
	for i := range r.pods {
		add(&r.pods[i])
	}
	if r.export != nil {
		out = append(out, r.export.Ports...)
	}
	for _, imp := range r.imports {
		out = append(out, imp.Record.Ports...)
	}
	if r.external != nil {
		for _, p := range r.external.Spec.Ports {
			out = append(out, p.Port())
		}
	}
	slices.SortFunc(out, func(x, y model.Port) int {
		return cmp.Or(cmp.Compare(x.Number, y.Number), cmp.Compare(x.Protocol, y.Protocol), cmp.Compare(x.Name, y.Name), cmp.Compare(x.AppProtocol, y.AppProtocol))
	})
	return out
}

// claimRouted gives one of RoutedNames its ports.
func (b *builder) claimRouted(s *service) {
	if len(s.claims) > 0 {
		return
	}
	for _, p := range s.raw.routed {
		if c := b.claimPort(s, &s.claims, p, claimant{}); c != nil {
			c.vacant = true
		}
	}
}

// served returns the ports that can be backends. An ingress follows the rollout of a name whose own workloads are gone.
func (r *router) served(ports []*ServicePort) []*ServicePort {
	return slices.DeleteFunc(slices.Clone(ports), func(sp *ServicePort) bool { return sp.Vacant && (!r.atIngress || r.splits[sp.SNI].Route == "") })
}
