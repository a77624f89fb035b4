package snapshot

import (
	"cmp"
	"fmt"
	"reflect"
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
}

// Backend is a service port to which a rule sends calls.
type Backend struct {
	// SNI is the port's key in Snapshot.Services; empty when calls cannot be sent there.
	SNI string
	// Clusters are those whose endpoints may be used, sorted; none is all.
	Clusters []string
}

// routing is what a Memory keeps of routes.
type routing struct {
	// former is the Enforced.Former that rules were made of.
	former  []policy.ParentReference
	objects objectInputs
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
	former, objects := b.in.enforced().Former, b.in.objectInputs()
	if b.memory.reshaped || !slices.Equal(m.former, former) || m.objects != objects {
		before := m.ports
		m.routingTable = b.routeCalls(b.callable)
		m.ports = make(map[string][2]*ServicePort, len(m.rules))
		for sni, made := range before {
			if was := made[1]; reflect.DeepEqual(m.rules[sni], &ServicePort{Rules: was.Rules, Routed: was.Routed, Consumers: was.Consumers}) {
				m.ports[sni] = made
			}
		}
	}
	m.former, m.objects, b.memory.reshaped = former, objects, false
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
	return in.Routes != nil || len(p.HTTPRoutes)+len(p.GRPCRoutes)+len(p.TCPRoutes)+len(p.Former) > 0
}

// callable returns the ports of a service that can be called here.
func (b *builder) callable(k model.ServiceKey) []*ServicePort {
	if d := b.memory.services[k]; d != nil && d.serviceParts != nil {
		return d.serviceParts.ports
	}
	return nil
}

// reshape notes whether a service has other ports than before: routes and upstreams refer to them.
func (m *Memory) reshape(was, is *serviceParts) {
	var before, after []*ServicePort
	if was != nil {
		before = was.ports
	}
	if is != nil {
		after = is.ports
	}
	if !slices.EqualFunc(before, after, func(x, y *ServicePort) bool {
		return x.Port == y.Port && x.Local == y.Local && x.Vacant == y.Vacant && (x.External == nil) == (y.External == nil)
	}) {
		m.reshaped, m.touched = true, nil
	}
}

// rankedRule is a rule with all that decides which one counts where several cover a call.
type rankedRule struct {
	CallRule
	origin
	// match is the place of the match within its rule.
	match int
	// called is the service whose calls it is about, and port the port.
	called model.ServiceKey
	port   model.Port
}

// origin is the route that a rule comes from.
type origin struct {
	kind policy.Kind
	name string
	// since is the index at which a document was made, or an object's creation time.
	since uint64
	// attachment is nil for a document.
	attachment *attachment
}

// precedence puts objects before documents.
func (o origin) precedence() int {
	if o.attachment != nil {
		return 0
	}
	return 1
}

// audience is the clients of a port that share a list of rules: those in a namespace with consumer routes, or all others.
type audience struct{ sni, consumer string }

// routeCalls returns the rules of all routes, and what is wrong with them here.
func (b *builder) routeCalls(callable func(model.ServiceKey) []*ServicePort) routingTable {
	objects := b.in.objectInputs()
	r := router{cluster: b.in.Cluster, callable: callable, services: objects.services, sidecars: objects.sidecars, rules: map[audience][]rankedRule{}}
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

// shadowed notes rules that never count because another route covers the same calls and comes first.
func (r *router) shadowed(ranked []rankedRule) {
	for rule, by := range covered(ranked) {
		if by.Route == rule.Route && by.Kind == rule.Kind {
			continue
		}
		why := "the older route"
		if by.precedence() < rule.precedence() {
			why = "a Kubernetes object of cluster " + string(r.cluster)
		}
		r.origin = rule.origin
		r.warn(rule.called, "its rule %d never applies to requests for %s: %s %s matches the same requests and takes precedence as %s; "+
			"delete one of them, or change their matches", rule.Number, rule.called, by.Kind, by.Route, why)
	}
}

// compare orders rules as Gateway API says: the more specific match first, then the older route, then its name, then the place in the route. Gateway
// API leaves regular expressions open; they come after exact paths. For equal matches, an object comes before a document of any age.
func (r rankedRule) compare(o rankedRule) int {
	kind, length := rank(r.Match)
	otherKind, otherLength := rank(o.Match)
	return cmp.Or(
		cmp.Compare(kind, otherKind),
		cmp.Compare(otherLength, length),
		cmp.Compare(min(1, len(o.Match.Method)), min(1, len(r.Match.Method))),
		cmp.Compare(len(o.Match.Headers), len(r.Match.Headers)),
		cmp.Compare(len(o.Match.QueryParams), len(r.Match.QueryParams)),
		cmp.Compare(r.precedence(), o.precedence()),
		cmp.Compare(r.since, o.since),
		strings.Compare(r.Route, o.Route),
		strings.Compare(string(r.Kind), string(o.Kind)),
		cmp.Compare(r.Number, o.Number),
		cmp.Compare(r.match, o.match),
	)
}

// rank returns the place of a match by its kind, and how long it is among those of one kind.
func rank(m policy.HTTPRouteMatch) (kind, length int) {
	name, path := m.PathMatch()
	switch name {
	case policy.MatchExact:
		return 0, len(path)
	case policy.MatchRegularExpression:
		return 1, len(path)
	case policy.MatchPathPrefix:
		if path != "/" {
			return 2, len(path)
		}
		return 4, 0
	}
	// A gRPC method comes after all services, and before what covers everything.
	return 3, len(path)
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
	for _, parent := range spec.ParentRefs {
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
	if r.kind == policy.KindTCPRoute {
		return "TCP"
	}
	return "HTTP or gRPC"
}

// carries reports whether routes of the present kind are about the calls to a port.
func (r *router) carries(p model.Port) bool {
	return policy.ParentReference{}.Selects(r.kind, p)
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
	if b.Share() == 0 && b.Name == parent.Service.Name {
		r.problems = before // The old version may be stopped once it has no share.
	}
	return out
}

// rule adds a rule for the calls to a port, once for each of its matches.
func (r *router) rule(at int, rule policy.HTTPRouteRule, sp *ServicePort) {
	one := CallRule{Kind: r.kind, Route: r.name, Number: uint32(at + 1), Rule: rule}
	for _, b := range rule.BackendRefs {
		one.Backends = append(one.Backends, r.share(b, sp))
	}
	r.renamed(rule, sp, one.Backends)
	for _, f := range rule.Filters {
		if f.RequestMirror != nil {
			one.Mirrors = append(one.Mirrors, r.backend(f.RequestMirror.BackendRef, sp, "no requests are mirrored"))
		}
	}
	matches := rule.Matches
	if len(matches) == 0 {
		matches = []policy.HTTPRouteMatch{{}}
	}
	to := audience{sni: sp.SNI}
	if r.attachment != nil {
		to.consumer = r.attachment.parent.Consumer
	}
	for i, m := range matches {
		one.Match = m
		r.rules[to] = append(r.rules[to], rankedRule{one, r.origin, i, sp.Service, sp.Port})
	}
}

// renamed notes a new Host for calls that leave the federation: there it is always the server's own.
func (r *router) renamed(rule policy.HTTPRouteRule, parent *ServicePort, to []Backend) {
	f := rule.Filter(policy.FilterRewrite)
	if f == nil || f.URLRewrite.Hostname == "" {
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
	ports := PortsOfName(served(r.callable(service)), parent.Local)
	for _, sp := range ports {
		if sp.Port.Number == number && r.carries(sp.Port) {
			if sp.External != nil && len(ref.Clusters) > 0 {
				r.problem(service, "backend %s is outside the federation and not served by any cluster, so %s: remove its 'clusters' field", service, otherwise)
				return Backend{}
			}
			clusters := slices.Sorted(slices.Values(ref.Clusters))
			return Backend{SNI: sp.SNI, Clusters: slices.Compact(clusters)}
		}
	}
	if len(ports) == 0 {
		r.problem(service, "backend %s is not reachable from cluster %s, so %s: is it registered, and exported to this cluster?", service, r.cluster, otherwise)
	} else {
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
			out = append(out, &ServicePort{Service: k, Port: c.port, SNI: c.sni(k), Local: c.local, Vacant: c.vacant, External: s.external})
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
