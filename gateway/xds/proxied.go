package xds

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"net/netip"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// The agent lists the gateways that its probes reach only through an HTTP proxy. Each proxy replaces their addresses with ports of its own on the loopback
// interface, and connects those through its own HTTP proxy. Envoy's CONNECT would save that hop, but it takes neither credentials nor a host name, and is
// already in use where the gateway is behind a relay.

const proxiedTable = "proxied"

// proxiedInput is Snapshot.Proxied.
type proxiedInput struct{}

func (proxiedInput) build(b *builder) []netip.AddrPort { return b.graph.snapshot.Proxied }

// proxiedList is the table with those addresses, if there are any.
type proxiedList struct{}

func (proxiedList) build(b *builder) none {
	if list := use(b, proxiedInput{}); len(list) > 0 {
		b.addTable(proxiedTable, Table{Proxied: list})
	}
	return none{}
}

func proxiedGateways(b *builder, _ *snapshot.Workload, _ client) { use(b, proxiedList{}) }

// Proxied replaces the addresses of proxied gateways for one Envoy. It is not safe for concurrent use.
type Proxied struct {
	// Forward gets those that the Envoy has as endpoints, and returns a local address for each address that is to be replaced.
	Forward func(wanted []netip.AddrPort) map[netip.AddrPort]netip.AddrPort

	local map[netip.AddrPort]netip.AddrPort
	// known has an entry for each of the agent's endpoint resources.
	known map[*Resource]*proxiedEndpoints
}

type proxiedEndpoints struct {
	dialed map[netip.AddrPort]bool
	// replaced is the result for the present local addresses; nil until it is made.
	replaced *Resource
}

// Apply replaces the list of endpoints in a complete set. p may be nil.
func (p *Proxied) Apply(set Resources) {
	table := Layers{set}.Find(RouteType, proxiedTable)
	if p == nil || table == nil && p.known == nil {
		return
	}
	known := make(map[*Resource]*proxiedEndpoints, len(p.known))
	for _, r := range set[EndpointType] {
		if known[r] = p.known[r]; known[r] == nil {
			known[r] = &proxiedEndpoints{dialed: dialedBy(r)}
		}
	}
	local := p.Forward(slices.DeleteFunc(ReadTable(table).Proxied, func(a netip.AddrPort) bool {
		return !slices.ContainsFunc(set[EndpointType], func(r *Resource) bool { return known[r].dialed[a] })
	}))
	same := maps.Equal(local, p.local)
	set[EndpointType] = rewritten(set[EndpointType], func(r *Resource) *Resource {
		if !same || known[r].replaced == nil {
			known[r].replaced = withLocalAddresses(r, local)
		}
		return known[r].replaced
	})
	if p.local, p.known = local, known; table == nil && len(local) == 0 {
		p.known = nil
	}
}

func dialedBy(r *Resource) map[netip.AddrPort]bool {
	out := map[netip.AddrPort]bool{}
	changeAddresses(r, func(a netip.AddrPort) netip.AddrPort {
		out[a] = true
		return netip.AddrPort{}
	})
	return out
}

func withLocalAddresses(r *Resource, local map[netip.AddrPort]netip.AddrPort) *Resource {
	return changeAddresses(r, func(a netip.AddrPort) netip.AddrPort { return local[a] })
}

// changeAddresses replaces each address of an endpoint resource for which to returns a valid one. It returns r if there is none.
func changeAddresses(r *Resource, to func(netip.AddrPort) netip.AddrPort) *Resource {
	var a endpointv3.ClusterLoadAssignment
	if r.Body.UnmarshalTo(&a) != nil {
		return r
	}
	changed := false
	for _, g := range a.GetEndpoints() {
		for _, e := range g.GetLbEndpoints() {
			changed = changeEndpoint(e, to) || changed
		}
	}
	if !changed {
		return r
	}
	return resource(r.Name, &a, r.Version)
}

func changeEndpoint(e *endpointv3.LbEndpoint, to func(netip.AddrPort) netip.AddrPort) bool {
	var last netip.AddrPort
	change := func(a *corev3.Address) {
		s := a.GetSocketAddress()
		ip, _ := netip.ParseAddr(s.GetAddress())
		if next := to(netip.AddrPortFrom(ip, uint16(s.GetPortValue()))); next.IsValid() { //nolint:gosec // It is a port.
			a.Address, last = address{host: next.Addr().String(), port: next.Port()}.proto().GetAddress(), next
		}
	}
	at := e.GetEndpoint()
	if change(at.GetAddress()); last.IsValid() {
		return true
	}
	for _, further := range at.GetAdditionalAddresses() {
		change(further.GetAddress())
	}
	change(at.GetHealthCheckConfig().GetAddress())
	if relay := e.GetMetadata().GetTypedFilterMetadata()[proxyAddressKey]; relay != nil {
		rewrite(relay, &corev3.Address{}, change)
	}
	if last.IsValid() {
		// The first address is an alias, by which Envoy would take the endpoint for unchanged.
		first := at.GetAddress().GetSocketAddress()
		sum := sha256.Sum256(fmt.Append(nil, first.GetAddress(), " ", last))
		first.Address = netip.AddrFrom4([4]byte{237, sum[0], sum[1], sum[2]}).String()
	}
	return last.IsValid()
}
