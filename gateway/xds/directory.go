package xds

import (
	"bytes"
	"compress/flate"
	"encoding/json"
	"io"
	"iter"
	"net/netip"
	"strconv"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// A capturing proxy gets three tables, as resources that its Envoy never asks for (see observedCalls). The destinations table has the agent's decision for each
// address that the application has connected to. The directory has a TCP route to every service, for first connections while no agent is reachable.
// The extent tells a pod which addresses it need not capture.
const (
	destinationsTable = "destinations"
	extentTable       = "extent"
	directoryPrefix   = "directory|"
	tableKey          = "hanse.table"
	// maxTable bounds a table after decompression, in bytes.
	maxTable = 64 << 20
	// directoryEndpoints is the number of endpoints in an entry of the directory.
	directoryEndpoints = 3
)

// DirectoryEntry is the route of connections to one address. Without Listener and Closed, they are forwarded as TCP, in mTLS if there is a ServerName.
type DirectoryEntry struct {
	Address netip.AddrPort `json:"address"`
	// Service is set in the directory.
	Service model.ServiceKey `json:"service,omitzero"`
	// Host is set if the entry holds for every port of the address.
	Host bool `json:"host,omitempty"`
	// Except are the ports of a host that have entries of their own, sorted.
	Except []uint16 `json:"except,omitempty"`
	// Stat is the name of its connections in statistics, if they count for a Service.
	Stat string `json:"stat,omitempty"`
	// Downgraded is set if plain text may reach pods with a sidecar. A strict pod does not use such an entry of the directory.
	Downgraded bool `json:"downgraded,omitempty"`
	// Listener is set if the agent has sent a listener for the address. Routes names its route configuration, if that is a resource.
	Listener bool   `json:"listener,omitempty"`
	Routes   string `json:"routes,omitempty"`
	Closed   bool   `json:"closed,omitempty"`
	// Identities are the SPIFFE IDs that the server may have, and Trust is the secret that verifies them.
	ServerName string   `json:"serverName,omitempty"`
	Identities []string `json:"identities,omitempty"`
	Trust      string   `json:"trust,omitempty"`
	// Endpoints, unless there are none, are connected to in place of Address.
	Endpoints []netip.AddrPort `json:"endpoints,omitempty"`
}

// Bypassed reports whether the mesh does nothing for any port of the address.
func (e DirectoryEntry) Bypassed() bool {
	return e.Host && !e.Closed && e.ServerName == "" && len(e.Except) == 0
}

// Table is a list of entries, with the settings of the proxy that it is for.
type Table struct {
	// Strict is set if the proxy's pod is in strict mode.
	Strict bool `json:"strict,omitempty"`
	// Neighbourhoods are the ranges with captured pods; only a strict pod gets them.
	Neighbourhoods []netip.Prefix `json:"neighbourhoods,omitempty"`
	// Servers is the number of snapshot.PodServers.
	Servers uint64 `json:"servers,omitempty"`
	// Detect is that of capture.Pod.
	Detect  []uint16         `json:"detect,omitempty"`
	Entries []DirectoryEntry `json:"entries"`
	Extent  *capture.Extent  `json:"extent,omitempty"`
	Relays  *RelayTable      `json:"relays,omitempty"`
	Proxied []netip.AddrPort `json:"proxied,omitempty"`
}

// addTable adds a table. It is compressed, because every proxy keeps the whole directory in memory.
func (b *builder) addTable(name string, t Table) {
	var body bytes.Buffer
	// None of this can fail: the level is valid, the data is plain, and the writer is memory.
	if b.graph.compressor == nil {
		b.graph.compressor, _ = flate.NewWriter(nil, flate.BestSpeed)
	}
	w := b.graph.compressor
	w.Reset(&body)
	_ = json.NewEncoder(w).Encode(t)
	_ = w.Close()
	table := &anypb.Any{TypeUrl: typePrefix + tableKey, Value: body.Bytes()}
	b.add(RouteType, resource(name, &routev3.RouteConfiguration{Name: name, Metadata: &corev3.Metadata{TypedFilterMetadata: map[string]*anypb.Any{tableKey: table}}}))
}

// ReadTable decodes a table; one that is nil or damaged is empty.
func ReadTable(r *Resource) (t Table) {
	var c routev3.RouteConfiguration
	if r == nil || proto.Unmarshal(r.Body.GetValue(), &c) != nil {
		return t
	}
	text := flate.NewReader(bytes.NewReader(c.GetMetadata().GetTypedFilterMetadata()[tableKey].GetValue()))
	if json.NewDecoder(io.LimitReader(text, maxTable)).Decode(&t) != nil {
		return Table{}
	}
	return t
}

// Destinations returns the destinations table, for ReadTable; nil if the agent has not sent one.
func (r Resources) Destinations() *Resource { return Layers{r}.Find(RouteType, destinationsTable) }

// Extent returns the extent table, for ReadTable; nil if the agent has not sent one.
func (r Resources) Extent() *Resource { return Layers{r}.Find(RouteType, extentTable) }

// Directory yields the entries of all services.
func (r Resources) Directory() iter.Seq[DirectoryEntry] {
	return func(yield func(DirectoryEntry) bool) {
		for _, shard := range r[RouteType] {
			if !strings.HasPrefix(shard.Name, directoryPrefix) {
				continue
			}
			for _, e := range ReadTable(shard).Entries {
				if !yield(e) {
					return
				}
			}
		}
	}
}

// DirectoryVersion changes whenever the directory does, and costs no decoding.
func (r Resources) DirectoryVersion() string {
	var out strings.Builder
	for _, shard := range r[RouteType] {
		if strings.HasPrefix(shard.Name, directoryPrefix) {
			out.WriteString(shard.Version)
		}
	}
	return out.String()
}

// DirectoryAt returns the entries of the directory for the ports of one address.
func (r Resources) DirectoryAt(ip netip.Addr) (out []DirectoryEntry) {
	for _, e := range ReadTable(Layers{r}.Find(RouteType, shardName(capture.Key(ip)[0]))).Entries {
		if e.Address.Addr() == ip {
			out = append(out, e)
		}
	}
	return out
}

func shardName(shard byte) string { return directoryPrefix + strconv.Itoa(int(shard)) }

// directory holds the directory for the pods of a cluster, or for VMs, with the secrets that it names.
type directory struct {
	pod  bool
	from model.Locality
}

func (d directory) build(b *builder) none {
	for shard := range byte(capture.Shards) {
		use(b, directoryShard{d, shard})
	}
	return none{}
}

type directoryShard struct {
	directory
	shard byte
}

func (s directoryShard) build(b *builder) none {
	var t Table
	for _, a := range use(b, shardInput{s.pod, s.shard}) {
		for _, port := range a.Ports {
			// Pods reach the other addresses through kube-proxy, as they do those that the directory does not have.
			if e := use(b, directoryEntry{s.directory, netip.AddrPortFrom(a.IP, port), keyAt(a, port)}); e.Closed || e.Downgraded || e.ServerName != "" || len(e.Endpoints) > 0 {
				t.Entries = append(t.Entries, e)
			}
		}
	}
	if len(t.Entries) > 0 {
		b.addTable(shardName(s.shard), t)
	}
	return none{}
}

// keyAt returns the key in Snapshot.Services of a port of a service's address.
func keyAt(a *capture.Address, port uint16) string {
	if a.Federated {
		return model.PassthroughSNI(a.Service, port)
	}
	return snapshot.LocalSNI(a.Service, port)
}

// directoryEntry returns the entry of one service port. It lists no pods, which change too often: kube-proxy picks them.
type directoryEntry struct {
	directory
	at  netip.AddrPort
	sni string
}

func (d directoryEntry) build(b *builder) DirectoryEntry {
	sp := use(b, endpointsInput{d.sni})
	if sp == nil {
		return DirectoryEntry{Address: d.at}
	}
	local, _ := sp.For(d.from)
	e, best := DirectoryEntry{Address: d.at, Service: sp.Service}, nearest(local.Assignment)
	switch {
	case d.pod && sp.ClusterIP.IsValid() && (len(best) == 0 || !best[0].Gateway):
		return b.throughKubeProxy(e, sp)
	case len(best) == 0:
		// So are services outside the federation, whose clients only the agent can authorize.
		e.Closed = true
		return e
	}
	for _, one := range best {
		if ip, err := netip.ParseAddr(one.Address); err == nil {
			e.Endpoints = append(e.Endpoints, netip.AddrPortFrom(ip, one.Port))
		}
	}
	switch best[0].Via {
	case route.ViaEnvoy:
		return b.secured(e, sp.ServerName(), sp.Identities)
	case route.ViaTerminated:
		return b.secured(e, model.TerminatedSNI(sp.Service, sp.Port), sp.Terminators)
	case route.ViaPlain:
	}
	return e
}

// throughKubeProxy completes an entry that leads to a Service's cluster IP: in mTLS if all its pods accept marked connections.
func (b *builder) throughKubeProxy(e DirectoryEntry, sp *snapshot.ServicePort) DirectoryEntry {
	if !sp.Local {
		e.Endpoints = []netip.AddrPort{netip.AddrPortFrom(sp.ClusterIP, sp.Port.Number)}
		sp = b.port(sp.SNI + capture.LocalSuffix)
	}
	if sp == nil || !sp.Marked || sp.Plain {
		// Plain text would pass no fence.
		e.Closed = sp != nil && sp.Fenced
		e.Downgraded = sp != nil && (sp.NoPods || b.hasLocalSidecars(sp))
		return e
	}
	return b.secured(e, sp.ServerName(), sp.Identities)
}

// secured completes an entry for mTLS. One whose servers cannot be verified is closed.
func (b *builder) secured(e DirectoryEntry, serverName string, identities []string) DirectoryEntry {
	e.ServerName, e.Identities, e.Trust = serverName, identities, b.trustIn(identities)
	e.Closed = e.Trust == ""
	return e
}

// nearest returns a few of the best endpoints of an assignment, all of one kind.
func nearest(a route.Assignment) (out []route.Endpoint) {
	if len(a.Priorities) == 0 {
		return nil
	}
	for _, g := range a.Priorities[0].Groups {
		for _, e := range g.Endpoints {
			if e.Relayed {
				continue // An entry cannot ask for CONNECT, and the relay's address alone leads to the relay's own cluster.
			}
			if len(out) == 0 || len(out) < directoryEndpoints && e.Via == out[0].Via && e.Gateway == out[0].Gateway {
				out = append(out, e)
			}
		}
	}
	return out
}
