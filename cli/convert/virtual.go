package convert

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// The limits of one HTTPRoute. With this many matches in each rule, it stays within its limit for all of them.
const (
	maxRouteRules  = 16
	maxRuleMatches = 8
)

// router is the translation of a VirtualService for one of its hosts, or for some listeners of an ingress.
type router struct {
	*converter
	of *object
	// parent is the service or the Gateway.
	parent model.ServiceKey
	// part tells the routes of several parents apart.
	part string
	// bindings is empty for a service.
	bindings []*binding
}

func (c *converter) virtualService(o *object) {
	if isDelegate(o) {
		noteOrphan(o)
		return
	}
	atIngress := c.ingressRoutes(o)
	if inMesh := forSidecars(o.spec.get("gateways")) && c.meshRoutes(o); !inMesh && !atIngress {
		o.spec.used = true
		return
	}
	for _, n := range slices.Concat(o.spec.get("http").items(), o.spec.get("tcp").items()) {
		for _, unused := range filter(append(n.get("match").items(), n), func(part *node) bool { return !c.applied[part] && (part == n || c.applied[n]) }) {
			unused.drop(Omitted, "applies to no port or Gateway that is converted")
		}
	}
}

// meshRoutes converts a VirtualService for sidecars, and reports whether that has succeeded for any host.
func (c *converter) meshRoutes(o *object) bool {
	lost := lossOf(o.spec.get("http").items()...)
	// A sidecar's request for a public name goes to the gateway, which has the same routes.
	internal := func(host *node) bool {
		_, known := c.destination(host)
		return known
	}
	if !slices.ContainsFunc(o.spec.get("hosts").items(), internal) && forGateways(o) {
		o.spec.get("hosts").note(Omitted, "has no service, so only ingresses get the routes")
		return false
	}
	if !o.forAllClients() {
		o.spec.note(lost, "exportTo limits it to some clients, but a route would apply to all: write a consumer HTTPRoute for 'kubectl apply'")
		return false
	}
	converted := 0
	for _, host := range o.spec.get("hosts").items() {
		if key, ok := c.resolve(host); !ok {
			host.drop(Omitted, unknownHost+", so sidecars get no route for it", host.text())
		} else if c.claim(host, key) {
			r := router{converter: c, of: o, parent: key}
			if converted++; converted > 1 {
				r.part = key.Namespace + "-" + key.Name
			}
			if e := c.external[host.text()]; e != nil && o.spec.get("http").given() && !slices.ContainsFunc(e.Spec.Ports, func(p policy.ExternalPort) bool { return p.Protocol != "tcp" }) {
				o.spec.get("http").note(lost, "the ExternalService of %s has no HTTP port, so these routes apply to no request", host.text())
			}
			r.httpRoutes(o.spec.get("http"))
			r.tcpRoutes(o.spec.get("tcp"))
			r.noteTLSRoutes(host)
		}
	}
	// Of several VirtualServices for a service, Istio's sidecars use only the oldest.
	superseded := o.created() != "" && slices.ContainsFunc(o.spec.get("hosts").items(), c.resolves)
	if converted == 0 && !superseded {
		o.spec.note(lost, "has no host that can be converted for sidecars")
	}
	return converted > 0
}

func (c *converter) resolves(host *node) bool {
	_, ok := c.resolve(host)
	return ok
}

// forGateways reports whether a VirtualService names a gateway.
func forGateways(o *object) bool {
	return slices.ContainsFunc(o.spec.get("gateways").texts(), func(name string) bool { return name != "mesh" })
}

// gatewayDestinations returns the hosts to which the VirtualServices of gateways send requests or connections.
func (c *converter) gatewayDestinations() (hosts []*node) {
	for _, o := range filter(c.ofKind("VirtualService"), forGateways) {
		for _, route := range slices.Concat(o.spec.get("http").items(), o.spec.get("tcp").items()) {
			for _, to := range route.get("route").items() {
				hosts = append(hosts, to.get("destination", "host"))
			}
		}
	}
	return hosts
}

// takes reports whether a match applies to the router's parent.
func (r router) takes(match *node) bool {
	if len(r.bindings) > 0 {
		return r.bindings[0].takes(match)
	}
	return forSidecars(match.get("gateways"))
}

func forSidecars(gateways *node) bool {
	return len(gateways.texts()) == 0 || slices.Contains(gateways.texts(), "mesh")
}

// noteUndeclared lists a Service's ports whose protocol Istio would detect.
func (v *inventory) noteUndeclared(n *node, effect Effect, key model.ServiceKey) {
	for _, p := range v.portsOf(key) {
		if !p.isHTTP() && !declaresOther.MatchString(cmp.Or(p.AppProtocol, p.Name)) && p.isTCP() {
			n.note(effect, "port %d of Service %s declares no protocol, so it is TCP: set its appProtocol", p.Port, key)
		}
	}
}

// routedPorts returns the ports that need a route each, given those that matches name. Port 0 stands for all.
func (r router) routedPorts(n *node, named []int32, http bool) []int32 {
	if named = distinct(named); len(named) < 2 || named[0] != 0 {
		return named
	}
	known := filter(r.portsOf(r.parent), func(p servicePort) bool { return p.isHTTP() == http })
	if len(known) == 0 {
		n.note(Omitted, "only the ports that matches name get routes: add Service %s to the input", r.parent)
	}
	return distinct(append(named[1:], mapped(known, func(p servicePort) int32 { return p.Port })...))
}

func (r router) parents(port int32) []policy.ParentReference {
	if len(r.bindings) > 0 {
		return mapped(r.bindings, func(b *binding) policy.ParentReference { return b.in.parent(b.listener) })
	}
	return []policy.ParentReference{{Kind: policy.RefService, Namespace: r.parent.Namespace, Name: r.parent.Name, Port: port}}
}

func (r router) routeName(port int32, i int) string {
	if port == 0 {
		return r.of.policyName(r.part, ordinal(i))
	}
	return r.of.policyName(r.part, fmt.Sprint(port), ordinal(i))
}

func (r router) httpRoutes(list *node) {
	entries := slices.Concat(mapped(list.items(), r.entries)...)
	for _, port := range r.routedPorts(list, mapped(entries, func(e entry) int32 { return e.port }), true) {
		r.noteUndeclared(list, r.lossAsTCP(entries, port), r.parent)
		r.writeRoutes(list, port, nil, inOrder(filter(entries, func(e entry) bool { return e.port == 0 || e.port == port })))
	}
}

// lossAsTCP returns the effect of undeclared protocols on the routes for a port. They do not apply to a TCP port,
// which matters if they do more than forward requests to the service.
func (r router) lossAsTCP(entries []entry, port int32) Effect {
	routed := func(p servicePort) bool { return p.isHTTP() && cmp.Or(port, p.Port) == p.Port }
	elsewhere := func(b policy.HTTPBackendRef) bool {
		return b.Name != r.parent.Name || b.Namespace != "" || len(b.Filters) > 0
	}
	acts := func(e entry) bool {
		return e.action.Responds() || len(e.action.Filters) > 0 || slices.ContainsFunc(e.action.BackendRefs, elsewhere)
	}
	if slices.ContainsFunc(r.portsOf(r.parent), routed) || !slices.ContainsFunc(entries, acts) {
		return Differs
	}
	return lossOf(r.of.spec.get("http").items()...)
}

// noteTLSRoutes lists the TLS routes that send a sidecar's connections elsewhere than to the host that they are for.
func (r router) noteTLSRoutes(host *node) {
	elsewhere := func(to *node) bool {
		key, _ := r.resolve(to.get("destination", "host"))
		return key != r.parent || to.get("destination", "subset").given()
	}
	applies := func(m *node) bool {
		return r.takes(m) && (r.external[host.text()] == nil ||
			len(model.CommonHosts(host.text(), m.get("sniHosts").texts())) > 0)
	}
	for _, n := range r.of.spec.get("tls").items() {
		switch {
		case !slices.ContainsFunc(matchesOf(n), applies):
		case slices.ContainsFunc(n.get("route").items(), elsewhere), changesPort(n):
			n.drop(Broken, "sidecars have no TLS routes, so connections go to %s itself", host.text())
		default:
			n.drop(Omitted, "is not needed: connections go to %s anyway", host.text())
		}
	}
}

// changesPort reports whether a route's matches and destinations name different ports.
func changesPort(route *node) bool {
	ports := mapped(matchesOf(route), func(m *node) int32 { return m.get("port").integer() })
	return slices.ContainsFunc(route.get("route").items(), func(to *node) bool {
		port := portNumber(to.get("destination"))
		return port != 0 && slices.ContainsFunc(ports, func(p int32) bool { return p != 0 && p != port })
	})
}

func (r router) writeRoutes(list *node, port int32, hostnames []string, entries []entry) {
	for i, chunk := range slices.Collect(slices.Chunk(rulesOf(entries), maxRouteRules)) {
		if r.routeName(port, i) < r.routeName(port, max(0, i-1)) {
			list.note(Differs, "becomes several routes, whose names decide between equally specific matches: use a shorter name without dots")
		}
		spec := policy.HTTPRouteSpec{ParentRefs: r.parents(port), Hostnames: hostnames, Rules: chunk}
		r.emit(list, lossOf(list.items()...), policy.DocumentOf(policy.HTTPRoute{Name: r.routeName(port, i), Labels: r.of.labels(), Spec: spec}))
	}
}

// rulesOf joins consecutive entries with the same action.
func rulesOf(entries []entry) (out []policy.HTTPRouteRule) {
	for i, e := range entries {
		matches := unlessZero(e.match)
		if last := len(out) - 1; i > 0 && matches != nil && len(out[last].Matches) < maxRuleMatches && reflect.DeepEqual(e.action, entries[i-1].action) {
			out[last].Matches = append(out[last].Matches, e.match)
			continue
		}
		e.action.Matches = matches
		out = append(out, e.action)
	}
	return out
}

func (r router) tcpRoutes(list *node) {
	var ports []int32
	var rules []*node
	for _, n := range list.items() {
		for _, m := range filter(matchesOf(n), r.takes) {
			r.applied[n] = true
			if port := m.get("port").integer(); r.expressible(m, Broken) {
				ports, rules = append(ports, port), append(rules, n)
			}
		}
	}
	for _, port := range r.routedPorts(list, ports, false) {
		n := rules[slices.IndexFunc(ports, func(p int32) bool { return p == 0 || p == port })]
		spec := policy.TCPRouteSpec{ParentRefs: r.parents(port), Rules: r.tcpRules(n)}
		route := policy.TCPRoute{Name: r.routeName(port, 0), Labels: r.of.labels(), Spec: spec}
		r.emit(n, Broken, policy.DocumentOf(route))
	}
}

func (r router) tcpRules(route *node) []policy.TCPRouteRule {
	return []policy.TCPRouteRule{{BackendRefs: mapped(r.backends(route.get("route")), func(b policy.HTTPBackendRef) policy.TCPBackendRef {
		return policy.TCPBackendRef{Namespace: b.Namespace, Name: b.Name, Port: b.Port, Weight: b.Weight}
	})}}
}
