package snapshot

import (
	"cmp"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/treap"
)

// routing is a Memory's cache of routes.
type routing struct {
	// former is the Enforced.Former that rules were made of.
	former  []policy.ParentReference
	objects objectInputs
	// proxies is the result of ingressProxies.
	proxies map[model.ServiceKey]uint64
	// limits is the result of failoverLimits.
	limits []policy.FailoverPolicy
	routingTable
	// ports are the service ports with rules, by SNI, and the ones without them from which they were made.
	ports map[string][2]*ServicePort
}

// objectInputs are the inputs, besides the ports, on which the rules and statuses of route objects depend.
type objectInputs struct {
	routes   *policy.RouteObjects
	policies *policy.Enforced
	services treap.Map[*capture.Service]
	sidecars bool
}

func (in Inputs) objectInputs() objectInputs {
	if in.Routes == nil {
		return objectInputs{}
	}
	return objectInputs{in.Routes, in.Policies, in.Capture.Services, in.Capture.Pods.Len() > 0}
}

// routingTable is the outcome of all routes.
type routingTable struct {
	// rules have only the fields Rules, Routed and Consumers. They are keyed by the SNI of the port that they belong to.
	rules     map[string]*ServicePort
	consumers map[string]bool
	statuses  []RouteStatus
	ingresses []*Ingress
	problems  []model.SiteProblem
}

// put stores the rules for an audience.
func (t *routingTable) put(to audience, rules []CallRule) {
	sp := cmp.Or(t.rules[to.sni], &ServicePort{})
	if t.rules[to.sni] = sp; to.consumer == "" {
		sp.Rules, sp.Routed = rules, true
		return
	}
	if sp.Consumers == nil {
		sp.Consumers = map[string][]CallRule{}
	}
	if t.consumers == nil {
		t.consumers = map[string]bool{}
	}
	sp.Consumers[to.consumer], t.consumers[to.consumer] = rules, true
}

// withRules returns service ports with the rules that routes have for them. The rules depend on which ports there are, and not on their endpoints, so
// they are made anew only when one of the former changed.
func (b *builder) withRules(ports []*ServicePort) []*ServicePort {
	m := &b.memory.routing
	if !b.in.hasRoutes() {
		*m = routing{}
		return ports
	}
	former, objects, proxies := b.in.enforced().Former, b.in.objectInputs(), b.in.ingressProxies()
	if limits := failoverLimits(b.in.Failover); !reflect.DeepEqual(limits, m.limits) {
		m.limits = limits
		b.memory.reshaped = true
	}
	if b.memory.reshaped || !slices.Equal(m.former, former) || m.objects != objects || !maps.EqualFunc(m.proxies, proxies, func(_, _ uint64) bool { return true }) {
		before := m.ports
		m.routingTable = b.routeCalls(b.callable)
		m.ports = make(map[string][2]*ServicePort, len(m.rules))
		for sni, made := range before {
			if was := made[1]; reflect.DeepEqual(m.rules[sni], &ServicePort{Rules: was.Rules, Routed: was.Routed, Consumers: was.Consumers}) {
				m.ports[sni] = made
			}
		}
	}
	m.former, m.objects, m.proxies, b.memory.reshaped = former, objects, proxies, false
	b.problems = append(b.problems, m.problems...)
	out := slices.Clone(ports)
	for sni, rules := range m.rules {
		i, there := slices.BinarySearchFunc(out, sni, func(p *ServicePort, sni string) int { return strings.Compare(p.SNI, sni) })
		if !there {
			continue
		}
		made := m.ports[sni]
		if made[0] != out[i] {
			own := *out[i]
			own.Rules, own.Routed, own.Consumers = rules.Rules, rules.Routed, rules.Consumers
			made = [2]*ServicePort{out[i], &own}
			m.ports[sni] = made
		}
		out[i] = made[1]
	}
	return out
}

func (in Inputs) enforced() *policy.Enforced { return cmp.Or(in.Policies, &policy.Enforced{}) }

func (in Inputs) hasRoutes() bool {
	p := in.enforced()
	return in.Routes != nil || len(p.HTTPRoutes)+len(p.GRPCRoutes)+len(p.TCPRoutes)+len(p.Former) > 0 || len(p.Set().Names(policy.KindGateway)) > 0
}

// callable returns the ports of a service that can be called here.
func (b *builder) callable(k model.ServiceKey) []*ServicePort {
	if d := b.memory.services[k]; d != nil && d.serviceParts != nil {
		return d.serviceParts.ports
	}
	return nil
}

// reshape notes whether a service has other ports than before: routes and upstreams refer to them.
func (m *Memory) reshape(d *derived, is *serviceParts) {
	var before, after []*ServicePort
	if d.serviceParts != nil {
		before = d.serviceParts.ports
	}
	if is != nil {
		after = is.ports
	}
	if !slices.EqualFunc(before, after, func(x, y *ServicePort) bool {
		return x.Port == y.Port && x.Local == y.Local && x.Vacant == y.Vacant && x.remote == y.remote &&
			(x.External == nil) == (y.External == nil)
	}) {
		m.reshaped = true
		m.redefine(d.key)
	}
}
