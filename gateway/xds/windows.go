package xds

import (
	"cmp"
	"slices"
	"strings"
	"time"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	tlsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/transport_sockets/tls/v3"
	upstreamhttpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/meter"
)

// Envoy's HTTP/2 windows are fixed for a connection, and it buffers up to two of them for a stream whose reader is slow. The agent configures the wide
// windows that a distant transfer needs. The proxy narrows them wherever they gain nothing, and while slow readers fill its memory.

const (
	// narrowWindow lets a sidecar of 256 MiB hold 200 slow readers, and a stream carry over 100 MB/s at a round trip of 1 ms.
	narrowWindow = 256 << 10
	// wideShare is the number of wide windows that the memory limit must hold. Downloads that start together get theirs before the proxy can react. At
	// 256 MiB it gives 6.4 MiB. Half of a window is in flight, which is about what a default Linux sender allows without a proxy.
	wideShare = 40
	// narrowProtocol is the further ALPN protocol by which a client asks the server's Envoy for a narrow window, which also sizes its response buffer.
	narrowProtocol = "hanse-narrow"
	// resizeDelay is the time by which windows follow their endpoints. A new size replaces the cluster, which must not disturb a failover.
	resizeDelay = 10 * time.Second
	// widePercent is the share of distant requests from which narrow windows become wide. A trial of another cluster is smaller, and replaces nothing.
	widePercent = 10
	// congestionHold is the time for which windows stay narrow after slow readers were last seen.
	congestionHold = 2 * time.Minute
)

// Windows sizes the HTTP/2 windows of one Envoy's clusters. It is not safe for concurrent use.
type Windows struct {
	// Cluster and Region are where the Envoy runs.
	Cluster model.ClusterName
	Region  string
	// Memory is its limit in bytes; 0 if unknown.
	Memory uint64

	clusters map[string]*window
}

// window is the state of one cluster.
type window struct {
	// cluster and endpoints are the agent's resources. narrowCluster is nil if the cluster has no window to narrow.
	cluster, endpoints             *Resource
	narrowCluster, narrowEndpoints *Resource
	// wideCluster is the cluster with the largest window that the memory allows.
	wideCluster *Resource
	stat        string
	// far is true if requests go to another cluster or region; located once that is known.
	far, located bool
	// wide follows far at resizeAt.
	wide     bool
	resizeAt time.Time
	// congestedAt is when slow readers were last seen; zero after congestionHold.
	congestedAt time.Time
}

func (w *window) narrow() bool { return w.narrowCluster != nil && (!w.wide || !w.congestedAt.IsZero()) }

func (ws *Windows) widest() uint32 {
	return uint32(min(downloadWindow, max(narrowWindow, cmp.Or(ws.Memory/wideShare, downloadWindow))))
}

// Apply replaces the lists of clusters and endpoints in a complete set.
func (ws *Windows) Apply(set Resources) {
	clusters, endpoints, known := slices.Clone(set[ClusterType]), slices.Clone(set[EndpointType]), ws.clusters
	ws.clusters = make(map[string]*window, len(clusters))
	for _, r := range clusters {
		w := known[r.Name]
		if w == nil {
			w = &window{}
		}
		if ws.clusters[r.Name] = w; w.cluster != r {
			w.setCluster(r, ws.widest())
		}
	}
	for i, r := range endpoints {
		w := ws.clusters[r.Name]
		if w == nil || w.narrowCluster == nil {
			continue
		}
		if w.endpoints != r {
			// Envoy warms a changed cluster until it receives its endpoints again.
			w.endpoints, w.narrowEndpoints = r, packed(r.Name, r.Body, r.Version, narrowProtocol)
			ws.locate(w)
		}
		if w.narrow() {
			endpoints[i] = w.narrowEndpoints
		}
	}
	for i, r := range clusters {
		if w := ws.clusters[r.Name]; w.narrow() {
			clusters[i] = w.narrowCluster
		} else {
			clusters[i] = w.wideCluster
		}
	}
	set[ClusterType], set[EndpointType] = clusters, endpoints
}

// Advance applies the changes that are due, and reports whether Apply has a new result. slow has the clusters whose slow readers fill the memory, by their
// names in statistics.
func (ws *Windows) Advance(now time.Time, slow map[string]bool) (changed bool) {
	for _, w := range ws.clusters {
		before := w.narrow()
		switch {
		case w.wide == w.far:
			w.resizeAt = time.Time{}
		case w.resizeAt.IsZero():
			w.resizeAt = now.Add(resizeDelay)
		case !now.Before(w.resizeAt):
			w.wide, w.resizeAt = w.far, time.Time{}
		}
		if slow[w.stat] {
			w.congestedAt = now
		} else if now.Sub(w.congestedAt) >= congestionHold {
			w.congestedAt = time.Time{}
		}
		changed = changed || w.narrow() != before
	}
	return changed
}

// AnyFar reports whether some cluster needs wide windows, so that slow readers matter.
func (ws *Windows) AnyFar() bool {
	for _, w := range ws.clusters {
		if w.far {
			return true
		}
	}
	return false
}

// locate finds out whether the first priority with healthy endpoints has distant ones. Without healthy endpoints, it changes nothing.
func (ws *Windows) locate(w *window) {
	var a endpointv3.ClusterLoadAssignment
	if w.endpoints.Body.UnmarshalTo(&a) != nil {
		return
	}
	healthy := func(e *endpointv3.LbEndpoint) bool { return e.GetHealthStatus() == corev3.HealthStatus_HEALTHY }
	groups := slices.DeleteFunc(a.GetEndpoints(), func(g *endpointv3.LocalityLbEndpoints) bool { return !slices.ContainsFunc(g.GetLbEndpoints(), healthy) })
	if len(groups) == 0 {
		return
	}
	var all, distant uint32
	for _, g := range groups {
		if g.GetPriority() != groups[0].GetPriority() {
			break
		}
		cluster, named := meter.ClusterOf(g.GetLocality().GetZone())
		region, weight := g.GetLocality().GetRegion(), max(1, g.GetLoadBalancingWeight().GetValue())
		if all += weight; named && (cluster != ws.Cluster || region != ws.Region && region != "" && ws.Region != "") {
			distant += weight
		}
	}
	w.far = distant > 0 && (w.far || !w.located || 100*distant >= widePercent*all)
	if !w.located {
		w.wide, w.located = w.far, true
	}
}

// setCluster takes a new version of the cluster. That of an authorizer is never narrowed, because replacing it resets the checks in flight.
func (w *window) setCluster(r *Resource, widest uint32) {
	var c clusterv3.Cluster
	w.cluster, w.wideCluster, w.narrowCluster = r, r, nil
	if strings.HasPrefix(r.Name, AuthorizerPrefix) || r.Body.UnmarshalTo(&c) != nil || !sizeStreams(&c, widest) {
		return
	}
	if widest < downloadWindow {
		w.wideCluster = resource(r.Name, &c, r.Version)
	}
	sizeStreams(&c, narrowWindow)
	if w.stat = c.GetAltStatName(); c.GetType() != clusterv3.Cluster_EDS && w.stat != "" {
		w.far, w.wide = true, true // An external service, whose distance is unknown.
	} else {
		askForNarrow(c.GetTransportSocket())
		for _, match := range c.GetTransportSocketMatches() {
			askForNarrow(match.GetTransportSocket())
		}
	}
	w.narrowCluster = resource(r.Name, &c, r.Version)
}

// sizeStreams sets a cluster's stream window, and reports whether it has one. The connection's window stays, so that slow readers do not block others.
func sizeStreams(c *clusterv3.Cluster, size uint32) (found bool) {
	for _, options := range c.GetTypedExtensionProtocolOptions() {
		rewrite(options, &upstreamhttpv3.HttpProtocolOptions{}, func(o *upstreamhttpv3.HttpProtocolOptions) {
			if h2 := cmp.Or(o.GetExplicitHttpConfig().GetHttp2ProtocolOptions(), o.GetAutoConfig().GetHttp2ProtocolOptions(),
				o.GetUseDownstreamProtocolConfig().GetHttp2ProtocolOptions()); h2 != nil {
				h2.InitialStreamWindowSize, found = u32(size), true
			}
		})
	}
	return found
}

func askForNarrow(socket *corev3.TransportSocket) {
	insideConnect(socket, askForNarrow)
	rewrite(socket.GetTypedConfig(), &tlsv3.UpstreamTlsContext{}, func(c *tlsv3.UpstreamTlsContext) {
		if common := c.GetCommonTlsContext(); slices.Contains(common.GetAlpnProtocols(), "h2") {
			common.AlpnProtocols = append(common.AlpnProtocols, narrowProtocol)
		}
	})
}
