package xds

import (
	"net/netip"
	"slices"
	"strings"

	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// learnedUpstreams adds the directory of a capturing proxy, and the resources for each address that its application has connected to. An Envoy's memory so
// follows what its application calls, not the size of the federation.
func learnedUpstreams(b *builder, w *snapshot.Workload, c client) {
	if w.Capture == nil {
		return
	}
	var t Table
	pod := w.CapturesPod()
	if pod {
		p := use(b, podInput{w.ID})
		t.Strict = p != nil && p.Strict
	}
	for _, to := range w.Capture.Destinations {
		// A declared upstream may have a virtual address.
		if b.listeners[address{host: to.Addr().String(), port: to.Port()}] == "" {
			t.Entries = append(t.Entries, b.entryFor(w, destination{to, pod, c}))
		}
	}
	b.addTable(destinationsTable, t)
	share(b, directory{pod, c.from})
}

// destination holds the resources for connections to one address, and returns its entry.
type destination struct {
	to  netip.AddrPort
	pod bool
	client
}

func (d destination) build(b *builder) DirectoryEntry {
	switch a := use(b, addressInput{d.pod, capture.Key(d.to.Addr())}); {
	case a == nil:
		return Unknown(d.to)
	case !a.Service.IsZero():
		return d.service(b, a)
	default:
		e := DirectoryEntry{Address: d.to, Host: true}
		if a.Dedicated {
			e.Endpoints = []netip.AddrPort{netip.AddrPortFrom(a.IP, capture.TLSPort)}
		}
		return b.secured(e, portText(d.to.Port()), []string{model.WorkloadID(b.site().trustDomain, a.Namespace, a.ServiceAccount)})
	}
}

// Unknown returns the entry for an address of neither a service nor a captured pod, whose connections pass through. Loopback is closed: a virtual address
// without a service would reach a local server, and the capture port itself.
func Unknown(to netip.AddrPort) DirectoryEntry {
	return DirectoryEntry{Address: to, Host: true, Closed: to.Addr().IsLoopback()}
}

// service adds the listener for a port of a service's address. It is that of a declared upstream, but binds nothing: the capture listener hands it its
// connections. If the port cannot be offered, the listener closes them.
func (d destination) service(b *builder, a *capture.Address) DirectoryEntry {
	e, name, at := DirectoryEntry{Address: d.to, Listener: true}, ListenerFor(d.to), address{host: a.IP.String(), port: d.to.Port()}
	listener := outboundListener(name, at)
	switch sp := b.port(keyAt(a, at.port)).From(d.consumer); {
	case sp == nil || !slices.Contains(a.Ports, at.port):
	case a.NodeLocal:
		b.add(ClusterType, resource(name, b.throughKubeProxy(DirectoryEntry{Address: d.to}, sp).cluster(name)))
		listener = outboundListener(name, at, tcpProxy(passStat, name))
	case b.offer(sp, d.client):
		b.offerBackends(sp, d.client)
		if listener = callListener(name, at, sp); sp.Port.Protocol.IsHTTP() && (sp.Routed || routed(sp)) {
			e.Routes = sp.SNI
			use(b, upstreamRoutes{sp.SNI, d.consumer})
		}
	}
	body := listener.Body
	body.Value = slices.Clone(body.GetValue())
	extend(body, &listenerv3.Listener{BindToPort: wrapperspb.Bool(false), StatPrefix: listenerStat(d.to)})
	b.add(ListenerType, packed(name, body))
	return e
}

// ListenerFor returns the name of the listener for a destination.
func ListenerFor(to netip.AddrPort) string { return "to|" + to.String() }

func listenerStat(to netip.AddrPort) string {
	return "learned_" + strings.NewReplacer(".", "_", ":", "_", "[", "", "]", "").Replace(to.String())
}

// UseFilter is the regular expression of the statistics that Use reads.
const UseFilter = `^listener\.learned_[0-9a-f_]+\.downstream_cx_(total|active)$`

// Use returns the number of connections that the listener for a destination has accepted, and whether one is open.
func Use(stats map[string]uint64, to netip.AddrPort) (total uint64, open bool) {
	prefix := "listener." + listenerStat(to) + ".downstream_cx_"
	return stats[prefix+"total"], stats[prefix+"active"] > 0
}
