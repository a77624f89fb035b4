package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/treap"
)

// CallRule tells what becomes of those calls to a service port that one match of a route covers, or of its TCP sessions.
type CallRule struct {
	// Kind and Route are the route's kind and name, NAMESPACE/NAME for an object, and Number is the place of its rule, from 1.
	Kind   policy.Kind
	Route  string
	Number uint32
	Match  policy.HTTPRouteMatch
	Rule   policy.HTTPRouteRule
	// Backends belong to Rule.BackendRefs, and Mirrors to those of Rule.Filters that copy calls, in the same order.
	Backends, Mirrors []Backend
	// Rollout is the kind and name of the rollout's route that has set the weights of an object's rule.
	Rollout string
	// Primary is the SNI of the backend whose traffic policies apply to a rule at an ingress: the first one that resolves.
	Primary string
	// Ingress is set for a rule that is made of a Kubernetes Ingress, and Login is the backend of its login proxy.
	Ingress *policy.IngressSettings
	Login   Backend
}

// Backend is a service port to which a rule sends calls.
type Backend struct {
	// SNI is the port's key in Snapshot.Services; empty when calls cannot be sent there.
	SNI string
	// Clusters are those whose endpoints may be used, sorted; none is all.
	Clusters []string
	// Protocol is the one that an ingress speaks to a port that declares none, and TLS is set if it must connect with the application's own TLS.
	Protocol model.Protocol
	TLS      *policy.BackendTLS
	// Sticky is set if the route of an Ingress selects the endpoint by a hash.
	Sticky bool
	// Canary is set for the backend of a canary Ingress.
	Canary bool
}

// Port returns the backend's service and port number; false if it does not resolve.
func (b Backend) Port() (model.ServiceKey, uint16, bool) {
	return model.ServedAs(strings.TrimSuffix(b.SNI, capture.LocalSuffix))
}

// audience is the clients of a port that share a list of rules: those in a namespace with consumer routes, or all others.
type audience struct{ sni, consumer string }

// routeCalls returns the rules of all routes, and what is wrong with them here.
func (b *builder) routeCalls(callable func(model.ServiceKey) []*ServicePort) routingTable {
	objects := b.in.objectInputs()
	r := router{cluster: b.in.Cluster, callable: callable, services: objects.services, sidecars: objects.sidecars, rules: map[audience][]rankedRule{}}
	r.limits = failoverLimits(b.in.Failover)
	out, coverage := routingTable{rules: map[string]*ServicePort{}}, policy.NewCoverage(b.memory.set)
	for _, o := range b.in.Routes.All() {
		out.statuses = append(out.statuses, r.object(o, coverage))
	}
	r.routes(b.in.enforced())
	r.former(b.in)
	r.followRollouts()
	for to, ranked := range r.rules {
		if r.shadowed(ranked); len(ranked) == 0 {
			ranked = r.rules[audience{sni: to.sni}]
		}
		var rules []CallRule
		for _, one := range ranked {
			rules = append(rules, one.CallRule)
		}
		out.put(to, rules)
	}
	out.ingresses = r.ingresses(b.in, b.memory.set, out.statuses)
	for _, s := range out.statuses {
		for _, p := range s.Parents {
			slices.Sort(p.Notes)
		}
	}
	out.problems = model.SortProblems(r.problems)
	return out
}

// former adds the audiences of HTTP ports that have had rules.
func (r *router) former(in *Inputs) {
	r.origin = origin{}
	add := func(ports []*ServicePort, consumer string) {
		for _, sp := range ports {
			if to := (audience{sp.SNI, consumer}); len(r.rules[to]) == 0 {
				r.rules[to] = nil
			}
		}
	}
	for _, p := range in.enforced().Former {
		add(r.selected(p), "")
	}
	if in.Routes != nil {
		for _, p := range in.Routes.Former {
			add(r.selectedByObject(p), p.Consumer)
		}
	}
}

// routes adds the rules of all route documents, and sorts those for each port.
func (r *router) routes(policies *policy.Enforced) {
	add := func(kind policy.Kind, p policy.HTTPRoute) {
		r.origin = origin{kind: kind, name: p.Name, since: policies.Since[model.Ref{Kind: string(kind), Name: p.Name}]}
		r.route(p.Spec)
	}
	for _, p := range policies.HTTPRoutes {
		add(policy.KindHTTPRoute, p)
	}
	for _, p := range policies.GRPCRoutes {
		add(policy.KindGRPCRoute, p.HTTP())
	}
	for _, p := range policies.TCPRoutes {
		add(policy.KindTCPRoute, p.HTTP())
	}
	for _, ranked := range r.rules {
		slices.SortFunc(ranked, rankedRule.compare)
	}
}

// router resolves the references of routes.
type router struct {
	cluster  model.ClusterName
	callable func(model.ServiceKey) []*ServicePort
	// services are the cluster's own Services, and sidecars is set if it has pods with an injected sidecar.
	services treap.Map[*capture.Service]
	sidecars bool
	rules    map[audience][]rankedRule
	problems []model.SiteProblem
	// limits is the result of failoverLimits.
	limits []policy.FailoverPolicy
	// splits are the rules of rollouts, by the SNI of their service.
	splits map[string]rankedRule
	// atIngress is set while routes attach to gateways.
	atIngress bool
	gateways  map[gatewayParent]*ingressDraft
	objects   *policy.RouteObjects
	// origin is the present route.
	origin
}

func (r *router) report(code model.ProblemCode, service model.ServiceKey, text string) {
	r.problems = append(r.problems, model.SiteProblem{
		Code: code, Subject: model.PolicySubject(string(r.kind), r.name), Related: model.RecordKey(service), Text: fmt.Sprintf("%s %s: %s", r.kind, r.name, text),
	})
}

func (r *router) problem(service model.ServiceKey, format string, args ...any) {
	r.report(model.ProblemPolicyIneffective, service, fmt.Sprintf(format, args...))
}

// warn reports a problem that is also a note in an object's status.
func (r *router) warn(service model.ServiceKey, format string, args ...any) {
	r.attachment.note(fmt.Sprintf(format, args...))
	r.problem(service, format, args...)
}

// route adds the rules of one route for each port whose calls it is about. Services that cannot be called here need no rules.
func (r *router) route(spec policy.HTTPRouteSpec) {
	done := map[string]bool{}
	for _, parent := range spec.ServiceParents() {
		selected := r.selected(parent)
		for _, sp := range selected {
			if done[sp.SNI] {
				continue
			}
			done[sp.SNI] = true
			for i, rule := range spec.Rules {
				r.rule(i, rule, sp)
			}
		}
		service := parent.Service()
		if ports := PortsOfName(r.callable(service), false); len(ports) > 0 && len(selected) == 0 {
			r.problem(service, "%s matches no %s port in this cluster, so the route has no effect on it: the service has %s", parent, r.protocols(), portNames(portsOf(ports)))
		}
	}
}

// protocols names the protocols whose calls routes of the present kind are about.
func (r *router) protocols() string {
	if r.kind.RoutesConnections() {
		return "TCP"
	}
	return "HTTP or gRPC"
}

// carries reports whether routes of the present kind are about the calls to a port. At an ingress, the kind of route tells the protocol of a TCP port.
func (r *router) carries(p model.Port) bool {
	return policy.ParentReference{}.Selects(r.kind, p) || r.atIngress && p.Protocol.HasSessions()
}

// selected returns the ports that a reference names and that can be called here.
func (r *router) selected(parent policy.ParentReference) []*ServicePort {
	return slices.DeleteFunc(slices.Clone(r.callable(parent.Service())), func(sp *ServicePort) bool {
		return !parent.Selects(r.kind, sp.Port)
	})
}

// share resolves a weighted backend.
func (r *router) share(b policy.HTTPBackendRef, parent *ServicePort) Backend {
	before := r.problems
	out := r.backend(b.Ref(), parent, "its share of the traffic fails")
	if b.Share() == 0 && (r.atIngress || b.Name == parent.Service.Name) {
		r.problems = before // The old version may be stopped once it has no share.
	}
	return out
}

// rule adds a rule for the calls to a port, once for each of its matches.
func (r *router) rule(at int, rule policy.HTTPRouteRule, sp *ServicePort) {
	to := audience{sni: sp.SNI}
	one := r.resolve(at, rule, sp)
	if r.attachment != nil {
		to.consumer = r.attachment.parent.Consumer
		r.checkFailover(one, sp)
	}
	r.rules[to] = append(r.rules[to], r.ranked(one, sp)...)
}

// resolve returns a rule with its backends.
func (r *router) resolve(at int, rule policy.HTTPRouteRule, sp *ServicePort) CallRule {
	one := CallRule{Kind: r.kind, Route: r.name, Number: uint32(at + 1), Rule: rule}
	for _, b := range rule.BackendRefs {
		to := r.share(b, sp)
		if isFlaggerCanary(b, rule) {
			to = r.keptLocal(to, sp)
		}
		one.Backends = append(one.Backends, to)
	}
	r.renamed(rule, sp, one.Backends)
	for _, f := range rule.Filters {
		if f.RequestMirror != nil {
			// No client waits for a copy, so its failover would only load another cluster.
			to := r.backend(f.RequestMirror.BackendRef, sp, "no requests are mirrored")
			one.Mirrors = append(one.Mirrors, r.keptLocal(to, sp))
		}
	}
	return one
}

// ranked returns a rule once for each of its matches.
func (r *router) ranked(one CallRule, sp *ServicePort) (out []rankedRule) {
	matches := one.Rule.Matches
	if len(matches) == 0 {
		matches = []policy.HTTPRouteMatch{{}}
	}
	for i, m := range matches {
		one.Match = m
		out = append(out, rankedRule{one, r.origin, i, sp.Service, sp.Port})
	}
	return out
}

// renamed notes a new Host for calls that leave the federation: there it is always the server's own.
func (r *router) renamed(rule policy.HTTPRouteRule, parent *ServicePort, to []Backend) {
	f := rule.Filter(policy.FilterRewrite)
	if (f == nil || f.URLRewrite.Hostname == "") && policy.SetHost(rule.Filters) == "" {
		return
	}
	for i, b := range rule.BackendRefs {
		service := model.ServiceKey{Namespace: cmp.Or(b.Namespace, parent.Service.Namespace), Name: b.Name}
		if slices.ContainsFunc(r.callable(service), func(sp *ServicePort) bool { return sp.SNI == to[i].SNI && sp.External != nil }) {
			r.problem(service, "backend %s is outside the federation, so urlRewrite.hostname is ignored and Host is the server's own name: set tls.serverName of the ExternalService instead, or remove the hostname", service)
		}
	}
}

// backend finds the service port that a reference names; otherwise tells what that leads to.
func (r *router) backend(ref policy.BackendReference, parent *ServicePort, otherwise string) Backend {
	if r.attachment != nil {
		return r.objectBackend(ref, parent, otherwise)
	}
	service := model.ServiceKey{Namespace: cmp.Or(ref.Namespace, parent.Service.Namespace), Name: ref.Name}
	number := uint16(cmp.Or(ref.Port, int32(parent.Port.Number)))
	ports := PortsOfName(r.served(r.callable(service)), parent.Local || r.originatesTLS(service, number))
	for _, sp := range ports {
		if (sp.Port.Number == number || number == 0 && len(ports) == 1) && r.carries(sp.Port) {
			if sp.External != nil && len(ref.Clusters) > 0 {
				r.problem(service, "backend %s is outside the federation and not served by any cluster, so %s: remove its 'clusters' field", service, otherwise)
				return Backend{}
			}
			clusters := slices.Sorted(slices.Values(ref.Clusters))
			return Backend{SNI: sp.SNI, Clusters: slices.Compact(clusters)}
		}
	}
	switch {
	case len(ports) == 0:
		r.problem(service, "backend %s is not reachable from cluster %s, so %s: is it registered, and exported to this cluster?", service, r.cluster, otherwise)
	case number == 0:
		r.problem(service, "backend %s needs the number of its %s port, so %s: it has %s", service, r.protocols(), otherwise, portNames(portsOf(ports)))
	default:
		r.problem(service, "backend %s has no %s port %d, so %s: specify one of %s", service, r.protocols(), number, otherwise, portNames(portsOf(ports)))
	}
	return Backend{}
}

func portsOf(list []*ServicePort) []model.Port {
	out := make([]model.Port, len(list))
	for i, p := range list {
		out[i] = p.Port
	}
	return out
}

// Rules returns what routes do with the calls to a service port, in the order in which the rules are tried, and what is wrong with them.
// local selects the Service's ordinary name, and namespace is the client's.
func Rules(in Inputs, service model.ServiceKey, port model.Port, local bool, namespace string) ([]CallRule, []model.SiteProblem) {
	if !in.hasRoutes() {
		return nil, nil
	}
	b := new(Memory).builder(in)
	b.gather()
	table := b.routeCalls(func(k model.ServiceKey) []*ServicePort {
		d := b.memory.services[k]
		if d == nil {
			return nil
		}
		var out []*ServicePort
		s := b.settle(k, &d.next)
		for _, c := range s.claims {
			out = append(out, &ServicePort{
				Service: k, Port: c.port, SNI: c.sni(k), Local: c.local, Vacant: c.vacant, External: s.external,
				remote: c.local && s.raw.local.Failover && len(s.imports) > 0,
			})
		}
		return out
	})
	sni := sniOf(service, port)
	if local {
		sni = LocalSNI(service, port.Number)
	}
	own := cmp.Or(table.rules[sni], &ServicePort{}).From(namespace).Rules
	problems := slices.DeleteFunc(table.problems, func(p model.SiteProblem) bool {
		return !slices.ContainsFunc(own, func(r CallRule) bool { return p.Subject == model.PolicySubject(string(r.Kind), r.Route) })
	})
	return own, problems
}

// sniOf returns the server name by which callers reach a port.
func sniOf(k model.ServiceKey, p model.Port) string {
	if isUDP(p) {
		return model.TerminatedSNI(k, p)
	}
	return model.PassthroughSNI(k, p.Number)
}
