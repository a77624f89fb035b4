package convert

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// maxHostnames is the limit of a route's host names.
const maxHostnames = 16

// binding is a VirtualService at one listener.
type binding struct {
	in *ingress
	server
	// hosts are the names that both have, and gateways the Istio Gateways of the servers.
	hosts    []string
	gateways []model.ServiceKey
	// numbers are the servers' ports, as matches name them.
	numbers []int32
	// entries are set once its HTTP routes are converted.
	entries []entry
}

// gatewayKey returns the Gateway that an entry of gateways names.
func gatewayKey(n *node) model.ServiceKey {
	namespace, name, qualified := strings.Cut(n.text(), "/")
	if !qualified {
		name, namespace, _ = strings.Cut(strings.TrimSuffix(n.text(), ".svc.cluster.local"), ".")
	}
	return model.ServiceKey{Namespace: cmp.Or(strings.Trim(namespace, "."), n.of.namespace), Name: name}
}

// ingressRoutes converts a VirtualService for its Gateways, and reports whether it has any there.
func (c *converter) ingressRoutes(o *object) bool {
	var bindings []*binding
	for _, ref := range filter(o.spec.get("gateways").items(), func(n *node) bool { return n.text() != "mesh" }) {
		bindings = c.bind(bindings, ref)
	}
	groups := map[string][]*binding{}
	var order []string
	for _, b := range bindings {
		// Listeners share their routes if they have the same hosts and matches.
		key := fmt.Sprint(b.in.Path(), b.hosts, b.protocol == policy.ListenerTCP, b.protocol == policy.ListenerTLS, mapped(allMatches(o), b.takes))
		if b.protocol == policy.ListenerTLS {
			key += b.listener
		}
		if groups[key] = append(groups[key], b); len(groups[key]) == 1 {
			order = append(order, key)
		}
	}
	for i, key := range order {
		r := router{converter: c, of: o, parent: groups[key][0].in.ServiceKey, part: strings.TrimSuffix("ingress-"+ordinal(i), "-"), bindings: groups[key]}
		if p := r.bindings[0].protocol; p == policy.ListenerHTTP || p == policy.ListenerHTTPS {
			r.ingressHTTPRoutes(o.spec.get("http"))
		} else {
			r.connectionRoutes()
		}
	}
	return len(bindings) > 0
}

func allMatches(o *object) []*node {
	return slices.Concat(mapped(slices.Concat(o.spec.get("http").items(), o.spec.get("tcp").items(), o.spec.get("tls").items()), matchesOf)...)
}

// bind adds the bindings for an entry of a VirtualService's gateways.
func (c *converter) bind(bindings []*binding, ref *node) []*binding {
	key := gatewayKey(ref)
	ingresses := filter(c.ingresses, func(in *ingress) bool {
		return slices.ContainsFunc(in.sources, func(g *object) bool { return g.key() == key })
	})
	if len(ingresses) == 0 {
		ref.drop(Omitted, "Gateway %s is not converted: if it is an ingress, add it to the input", key.Path())
	}
	bound, hidden := false, 0
	for _, in := range ingresses {
		if !ref.of.exportedTo(in.Namespace) {
			ref.drop(Omitted, "exportTo hides the VirtualService from the gateway's pods in namespace %s", in.Namespace)
			hidden++
			continue
		}
		for _, s := range filter(in.servers, func(s server) bool {
			return s.of.key() == key && (s.namespace == policy.Any || s.namespace == ref.of.namespace)
		}) {
			hosts := model.CommonHosts(s.host, hostsOf(ref.of))
			bound = bound || len(hosts) > 0
			bindings = in.bind(bindings, s, in.withoutLost(ref, s, filter(hosts, func(host string) bool { return !in.redirects(ref.of, s.port, host) })))
		}
	}
	if !bound && hidden < len(ingresses) {
		ref.drop(Omitted, "no converted server of Gateway %s has one of the hosts for this namespace", key.Path())
	}
	return bindings
}

// bind adds some hosts to the binding for a server's listener.
func (in *ingress) bind(bindings []*binding, s server, hosts []string) []*binding {
	if len(hosts) == 0 {
		return bindings
	}
	i := slices.IndexFunc(bindings, func(b *binding) bool { return b.in == in && b.listener == s.listener })
	if i < 0 {
		i, bindings = len(bindings), append(bindings, &binding{in: in, server: s})
	}
	b := bindings[i]
	// Where a Gateway's servers share a listener, Istio builds the routes for the first one's number.
	if b.hosts = distinct(append(b.hosts, hosts...)); !slices.Contains(b.gateways, s.of.key()) {
		b.gateways, b.numbers = append(b.gateways, s.of.key()), append(b.numbers, s.number)
	}
	return bindings
}

func hostsOf(o *object) []string { return mapped(o.spec.get("hosts").texts(), strings.ToLower) }

// redirects reports whether a VirtualService's host is redirected to HTTPS. In Istio one server that does so suffices, whatever others have the host.
func (in *ingress) redirects(o *object, port int32, host string) bool {
	gateways := mapped(o.spec.get("gateways").items(), gatewayKey)
	return slices.ContainsFunc(in.servers, func(s server) bool {
		return s.redirects && s.port == port && (s.host == host || slices.Contains(gateways, s.of.key()) && slices.Contains(model.CommonHosts(s.host, hostsOf(o)), host))
	})
}

// takes reports whether a match applies at the listener.
func (b *binding) takes(match *node) bool {
	gateways := match.get("gateways").items()
	named := func(n *node) bool { return n.text() != "mesh" && slices.Contains(b.gateways, gatewayKey(n)) }
	return slices.Contains(b.numbers, cmp.Or(match.get("port").integer(), b.number)) && (len(gateways) == 0 || len(filter(gateways, named)) > 0)
}

// hostnameLists returns the host names of the routes that together have some hosts.
func hostnameLists(hosts []string) [][]string {
	names := filter(distinct(hosts), func(host string) bool { return host != policy.Any })
	lists := slices.Collect(slices.Chunk(names, maxHostnames))
	if slices.Contains(hosts, policy.Any) {
		lists = slices.Insert(lists, 0, nil)
	}
	return lists
}

func (r router) ingressHTTPRoutes(list *node) {
	entries := slices.Concat(mapped(list.items(), r.entries)...)
	for i := range entries {
		entries[i].port = 0 // The binding has the only port that is left.
	}
	entries = inOrder(entries)
	for i, hostnames := range hostnameLists(r.bindings[0].hosts) {
		own := r
		own.part = strings.TrimSuffix(r.part+"-"+strings.Repeat("h", i), "-")
		own.writeRoutes(list, 0, hostnames, entries)
	}
	for _, b := range r.bindings {
		b.entries = entries
		wider := func(s server) bool {
			return s.redirects && s.port == b.port && slices.ContainsFunc(b.hosts, func(host string) bool { return model.CoversHost(s.host, host) })
		}
		if slices.ContainsFunc(b.in.servers, wider) && !slices.ContainsFunc(entries, entry.takesAll) {
			list.note(Differs, "requests that match no route get the redirect to HTTPS of a wildcard server instead of 404")
		}
		for _, earlier := range filter(r.bound, func(o *binding) bool { return o.in == b.in && o.port == b.port }) {
			noteMerged(earlier, b)
			noteFallback(earlier, b)
			noteFallback(b, earlier)
		}
	}
	r.bound = append(r.bound, r.bindings...)
}

func (e entry) takesAll() bool { return unlessZero(e.match) == nil }

// noteMerged lists the matches of two VirtualServices for one host that compete. Istio orders them by the objects' age, and a catch-all last.
func noteMerged(earlier, b *binding) {
	if earlier.listener != b.listener || !slices.ContainsFunc(b.hosts, func(host string) bool { return slices.Contains(earlier.hosts, host) }) {
		return
	}
	for _, e := range b.entries {
		for _, o := range filter(earlier.entries, func(o entry) bool { return o.of != e.of && e.takesAll() == o.takesAll() && e.overlaps(o) }) {
			effect := Differs
			if e.guards || o.guards {
				effect = Looser
			}
			e.note(effect, "competes with a match of %s, and the more specific one wins instead of the older: merge the two", o.of)
		}
	}
}

// noteFallback lists a host whose unmatched requests get 404 in Istio, but here the routes of a wildcard.
func noteFallback(narrow, wide *binding) {
	if narrow.listener != wide.listener || len(wide.entries) == 0 || len(narrow.entries) == 0 || slices.ContainsFunc(narrow.entries, entry.takesAll) {
		return
	}
	for _, host := range narrow.hosts {
		if !slices.Contains(wide.hosts, host) && slices.ContainsFunc(wide.hosts, func(w string) bool { return model.CoversHost(w, host) }) {
			narrow.entries[0].of.spec.get("hosts").note(Looser, "requests for %s that match no route go to those of %s instead of getting 404: add a last route without a match", host, wide.entries[0].of)
		}
	}
}

// connectionRoutes converts the routes for a TCP or TLS listener. The first one for a server name takes its connections.
func (r router) connectionRoutes() {
	b, list, taken := r.bindings[0], r.of.spec.get("tcp"), []string{}
	if b.protocol == policy.ListenerTLS && cmp.Or(b.get("tls", "mode").text(), "PASSTHROUGH") == "PASSTHROUGH" {
		list = r.of.spec.get("tls")
	}
	for _, n := range list.items() {
		for _, m := range filter(matchesOf(n), r.takes) {
			hosts := slices.Concat(mapped(b.hosts, func(host string) []string { return model.CommonHosts(host, m.get("sniHosts").texts()) })...)
			hosts = filter(hosts, func(host string) bool { return !slices.Contains(taken, host) })
			if r.applied[n] = true; !r.expressible(m, Omitted) || len(hosts) == 0 {
				continue
			}
			name, rules := r.of.policyName(r.part, ordinal(len(taken))), r.tcpRules(n)
			if taken = append(taken, hosts...); b.protocol == policy.ListenerTCP {
				r.emit(n, Omitted, policy.DocumentOf(policy.TCPRoute{Name: name, Labels: r.of.labels(), Spec: policy.TCPRouteSpec{ParentRefs: r.parents(0), Rules: rules}}))
				return
			}
			if slices.Contains(hosts, policy.Any) {
				hosts = nil
			}
			spec := policy.TLSRouteSpec{ParentRefs: r.parents(0), Hostnames: distinct(hosts), Rules: rules}
			r.emit(n, Omitted, policy.DocumentOf(policy.TLSRoute{Name: name, Labels: r.of.labels(), Spec: spec}))
		}
	}
}
