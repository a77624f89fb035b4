package snapshot

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// adapt marks the ports whose requests may follow results and distances. TCP has no results, and a change of weights would move sessions with affinity.
func (s *service) adapt() {
	for _, c := range s.claims {
		session := c.traffic != nil && c.traffic.Session != nil && *c.traffic.Session != (policy.TrafficSession{})
		c.adaptive = c.port.Protocol.IsHTTP() && !session && !s.affinity && (!c.local || !s.raw.local.Affinity)
	}
}

func (c *claim) flow(k model.ServiceKey, from model.Locality) route.Flow {
	return route.Flow{Service: k, Port: c.port.Number, Ordinary: c.local, From: from}
}

// shifted returns the value of ServicePort.Shifted.
func (b *builder) shifted(k model.ServiceKey, c *claim) map[string]route.Assignment {
	if b.flows == nil {
		b.flows = map[model.ServiceKey][]route.Flow{}
		for flow := range b.in.Shifts {
			b.flows[flow.Service] = append(b.flows[flow.Service], flow)
		}
	}
	if !c.adaptive || len(b.flows[k]) == 0 {
		return nil
	}
	out, local := map[string]route.Assignment{}, localEndpoints(c.own)
	for _, flow := range b.flows[k] {
		if flow.OfAll() != c.flow(k, flow.From) {
			continue
		}
		r := b.request(b.requestFrom(k, flow.From), c, local)
		r.Shift = b.in.Shifts[flow].Shift
		out[flow.Client] = route.Assign(r)
		countSidecars([]LocalAssignment{{Assignment: out[flow.Client]}}, c.remote, b.slots(k, c))
	}
	return out
}

// Options returns a function that lists the places between which a flow may be shifted. It is valid until the memory is used again.
func (m *Memory) Options(in Inputs) func(route.Flow) []route.Option {
	b := m.builder(in)
	b.derive()
	return func(k route.Flow) []route.Option {
		d := m.services[k.Service]
		if d == nil || m.isCanary(k.Service) {
			return nil
		}
		for _, c := range b.settle(d.key, &d.raw).claims {
			if c.adaptive && c.flow(k.Service, k.From) == k {
				return route.Options(b.request(b.requestFrom(k.Service, k.From), c, localEndpoints(c.own)))
			}
		}
		return nil
	}
}

// Canary returns the index of the backend that is the new version in a split, if a rule is one. Agents do not get
// rollouts, so in a route that the user has written it is the smaller of two backends with percentages.
func Canary(rule policy.HTTPRouteRule) (int, bool) {
	b := rule.BackendRefs
	if len(b) != 2 || b[0].Name == b[1].Name || b[0].Share()+b[1].Share() != 100 || b[0].Share()%100 == 0 {
		return 0, false
	}
	if rule.Name != policy.RolloutRule && b[0].Share() < b[1].Share() {
		return 0, true
	}
	return 1, true
}

// isCanary reports whether a service is the Canary of some rule. A shift would hide its failures from its rollout.
func (m *Memory) isCanary(k model.ServiceKey) bool {
	for _, r := range m.set.Routes() {
		for _, rule := range r.Spec.Rules {
			at, ok := Canary(rule)
			if !ok {
				continue
			}
			canary := rule.BackendRefs[at]
			inNamespace := func(p policy.ParentReference) bool { return cmp.Or(canary.Namespace, p.Namespace) == k.Namespace }
			if canary.Name == k.Name && slices.ContainsFunc(r.Spec.ServiceParents(), inNamespace) {
				return true
			}
		}
	}
	return false
}
