package xds

import (
	"slices"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	filterstatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/common/set_filter_state/v3"
	callstatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/set_filter_state/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	sessionstatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/set_filter_state/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"

	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

const (
	// callerKey is the name under which an Envoy keeps who calls, for session affinity.
	callerKey = "hanse.caller"
	// ownCallerName is who calls at an Envoy beside a workload: its host, which is the pod in Kubernetes. The address would be the loopback everywhere.
	ownCallerName = "%HOSTNAME%"
)

// ownCaller returns the network filter that notes who calls at an Envoy beside a workload.
func ownCaller() *listenerv3.Filter {
	return conf.NetworkFilter("envoy.filters.network.set_filter_state", &sessionstatev3.Config{
		OnNewConnection: callerIs(ownCallerName),
	})
}

// withCaller has a gateway note who calls from another cluster.
func withCaller(m *hcmv3.HttpConnectionManager) {
	note := conf.HTTPFilter("envoy.filters.http.set_filter_state", &callstatev3.Config{
		OnRequestHeaders: callerIs("%REQ(" + conf.AffinityHeader + ")%"),
	})
	m.HttpFilters = slices.Insert(m.HttpFilters, 0, note)
}

func callerIs(format string) []*filterstatev3.FilterStateValue {
	return []*filterstatev3.FilterStateValue{{
		Key:        &filterstatev3.FilterStateValue_ObjectKey{ObjectKey: callerKey},
		FactoryKey: "envoy.hashable_string",
		Value: &filterstatev3.FilterStateValue_FormatString{FormatString: &corev3.SubstitutionFormatString{
			Format: &corev3.SubstitutionFormatString_TextFormatSource{
				TextFormatSource: conf.InlineString(format),
			},
			OmitEmptyValues: true,
		}},
		SkipIfEmpty: true,
	}}
}

// sessionsByCaller and callsByCaller are the policies by which sessions and calls get their hash from who calls.
func sessionsByCaller() []*typev3.HashPolicy {
	return []*typev3.HashPolicy{{PolicySpecifier: &typev3.HashPolicy_FilterState_{FilterState: &typev3.HashPolicy_FilterState{Key: callerKey}}}}
}

func callsByCaller(routes []*routev3.Route) []*routev3.Route {
	for _, r := range routes {
		if to := r.GetRoute(); to != nil {
			to.HashPolicy = []*routev3.RouteAction_HashPolicy{{
				PolicySpecifier: &routev3.RouteAction_HashPolicy_FilterState_{FilterState: &routev3.RouteAction_HashPolicy_FilterState{Key: callerKey}},
			}}
		}
	}
	return routes
}

func (b *builder) hasLocalSidecars(sp *snapshot.ServicePort) bool {
	return slices.Contains(domainsOf(sp.Identities), b.site().trustDomain)
}

// kubeProxyCanPick reports whether a connection to a port's cluster IP suits every pod that it may reach.
func (b *builder) kubeProxyCanPick(sp *snapshot.ServicePort) bool {
	alike := sp.Marked && !sp.Plain || !b.hasLocalSidecars(sp)
	return alike && sp.Local && sp.ClusterIP.IsValid() && !sp.Fenced && (sp.Traffic == nil || sessionHash(sp.Traffic.Session) == nil)
}

// byKubeProxy replaces the cluster's own pods with the Service's cluster IP. kube-proxy remembers the pod of each client, whereas a hash moves clients when
// pods are added. Each connection of the application gets one of its own, because a pooled one would stay with a pod that is no longer ready.
func byKubeProxy(c *clusterv3.Cluster, sp *snapshot.ServicePort, a route.Assignment) route.Assignment {
	c.ConnectionPoolPerDownstreamConnection, c.PreconnectPolicy = sp.Port.Protocol.IsHTTP(), nil
	// A failed health check of one pod would close the sessions of all.
	c.CloseConnectionsOnHostHealthFailure = false
	for n, p := range a.Priorities {
		local := func(g route.Group) bool { return !g.Endpoints[0].Gateway }
		i := slices.IndexFunc(p.Groups, local)
		if i < 0 {
			continue
		}
		merged, healthy := p.Groups[i], false
		merged.Weight = 0
		for _, g := range p.Groups {
			if local(g) {
				merged.Weight, healthy = merged.Weight+g.Weight, healthy || slices.ContainsFunc(g.Endpoints, func(e route.Endpoint) bool { return e.Healthy })
			}
		}
		if !healthy {
			continue
		}
		merged.Endpoints = []route.Endpoint{{Address: sp.ClusterIP.String(), Port: sp.Port.Number, Healthy: true, Via: merged.Endpoints[0].Via}}
		// With later priorities, the failures of one pod would send clients to another cluster.
		a.Priorities[n].Groups, a.Priorities = append(slices.DeleteFunc(p.Groups, local), merged), a.Priorities[:n+1]
		break
	}
	return a
}
