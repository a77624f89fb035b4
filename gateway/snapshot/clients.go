package snapshot

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// ServersOf returns the key, in Snapshot.Withdrawn, of the clients' listeners for a service port. Its number changes when their connections may lead to a server
// that is no longer trusted.
func ServersOf(sni string) Listener { return Listener("servers/" + sni) }

// IngressServers is ServersOf for a port of a Gateway.
func IngressServers(gateway model.ServiceKey, port int32) Listener {
	return Listener(fmt.Sprint("ingress/", gateway.Path(), "/", port))
}

const (
	// AnyServers is ServersOf for a listener that reaches all HTTP ports, and UDPServers for one that reaches all UDP ports.
	AnyServers Listener = "servers"
	UDPServers Listener = "udp-servers"
	// PodServers is ServersOf for connections to addresses within the cluster.
	PodServers Listener = "pod-servers"
)

// clients tells to which servers the connections at clients' listeners may lead.
type clients struct {
	services  []*ServicePort
	ingresses []*Ingress
	// former has the SPIFFE IDs that a listener has reached earlier, sorted. A server may leave its service before its revocation arrives.
	former map[Listener][]string
}

// routes visits each listener with an empty SNI, and then with that of each port to which it leads.
func (c clients) routes(visit func(e Listener, sni string)) {
	backends := func(e Listener, rules []CallRule) {
		for _, r := range rules {
			for _, b := range r.Backends {
				visit(e, b.SNI)
			}
		}
	}
	visit(AnyServers, "")
	visit(UDPServers, "")
	for _, sp := range c.services {
		e := ServersOf(sp.SNI)
		visit(e, "")
		visit(e, sp.SNI)
		backends(e, sp.Rules)
		for _, rules := range sp.Consumers {
			backends(e, rules)
		}
		if sp.Port.Protocol.IsHTTP() {
			visit(AnyServers, sp.SNI)
		} else if sp.Port.Protocol == model.ProtocolUDP {
			visit(UDPServers, sp.SNI)
		}
	}
	for _, in := range c.ingresses {
		for _, l := range in.Listeners {
			e := IngressServers(in.Gateway.Key, l.Port)
			visit(e, "")
			for _, h := range l.Hosts {
				backends(e, h.Rules)
			}
		}
	}
}

// next returns the clients of a snapshot.
func (c clients) next(s *Snapshot) clients {
	next, gone := clients{s.Services, s.Ingresses, c.former}, departed(c.services, s.Services)
	if len(gone) == 0 {
		return next
	}
	next.former = map[Listener][]string{}
	c.routes(func(e Listener, sni string) {
		ids := gone[sni]
		if sni == "" {
			ids = c.former[e]
		}
		if len(ids) > 0 {
			next.former[e] = append(next.former[e], ids...)
		}
	})
	for e, ids := range next.former {
		slices.Sort(ids)
		next.former[e] = slices.Clone(slices.Compact(ids))
	}
	return next
}

// departed returns the SPIFFE IDs that each port has lost, by its SNI. Both lists are sorted.
func departed(before, after []*ServicePort) map[string][]string {
	out := map[string][]string{}
	for _, was := range before {
		for len(after) > 0 && after[0] != was && after[0].SNI < was.SNI {
			after = after[1:]
		}
		if len(after) > 0 && after[0] == was {
			after = after[1:]
			continue
		}
		var left []string
		if len(after) > 0 && after[0].SNI == was.SNI {
			left = after[0].servers()
		}
		if ids := slices.DeleteFunc(was.servers(), func(id string) bool { return slices.Contains(left, id) }); len(ids) > 0 {
			out[was.SNI] = ids
		}
	}
	return out
}

// renumbered returns the numbers of all listeners, with a new one for each that may be connected to a server of a lost trust domain or a revoked SPIFFE ID.
func (c clients) renumbered(was map[Listener]uint64, s *Snapshot, lost, revoked map[string]bool) map[Listener]uint64 {
	distrusted := func(id string) bool { return revoked[id] || lost[policy.TrustDomainOf(id)] }
	out, ports := map[Listener]uint64{}, map[string]bool{}
	for _, sp := range c.services {
		ports[sp.SNI] = slices.ContainsFunc(sp.servers(), distrusted)
	}
	number := func(e Listener, anew bool) {
		if out[e] = max(out[e], was[e]); anew {
			out[e] = max(s.Index, was[e]+1)
		}
	}
	c.routes(func(e Listener, sni string) {
		number(e, ports[sni] || sni == "" && slices.ContainsFunc(c.former[e], distrusted))
	})
	local := func(id string) bool { return policy.TrustDomainOf(id) == s.TrustDomain }
	number(PodServers, lost[s.TrustDomain] || slices.ContainsFunc(slices.Collect(maps.Keys(revoked)), local))
	maps.DeleteFunc(out, func(_ Listener, n uint64) bool { return n == 0 })
	return out
}

// servers returns the SPIFFE IDs that clients accept, in a new slice.
func (s *ServicePort) servers() []string {
	if s.External != nil {
		return []string{s.External.Spec.SPIFFEID()}
	}
	return slices.Concat(s.Identities, s.Terminators)
}
