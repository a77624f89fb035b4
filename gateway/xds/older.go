package xds

import (
	"slices"
	"strings"

	mutationrulesv3 "github.com/envoyproxy/go-control-plane/envoy/config/common/mutation_rules/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	endpointv3 "github.com/envoyproxy/go-control-plane/envoy/config/endpoint/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	luav3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/lua/v3"
	callstatev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/set_filter_state/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	tcpproxyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	udpproxyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/udp/udp_proxy/v3"
	headermutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/early_header_mutation/header_mutation/v3"
	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/gateway/meter"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// bootstrap1 is set for an Envoy that was started with version 1 of the bootstrap.
type bootstrap1 bool

func bootstrapOf(w *snapshot.Workload) bootstrap1 { return w.Bootstrap <= 1 }

func (old bootstrap1) listener(r *resource.Resource) *resource.Resource {
	if old {
		return forBootstrap1(r)
	}
	return r
}

func (old bootstrap1) endpoints(r *resource.Resource, clusterVersion string) *resource.Resource {
	if old {
		return endpointsForBootstrap1(r, clusterVersion)
	}
	return r
}

// forBootstrap1 gives a listener the settings of the release that started Envoys with version 1 of the bootstrap. Such an Envoy still has its
// sessions on these listeners, and would end them, after its drain time, if a setting changed. When no Envoy of that release can run any more,
// this file and the golden files of its test go.
func forBootstrap1(r *resource.Resource) *resource.Resource {
	var l listenerv3.Listener
	if proto.Unmarshal(r.Body.GetValue(), &l) != nil {
		return r
	}
	l.DrainType = listenerv3.Listener_DEFAULT
	if l.GetName() != resource.GatewayListener {
		l.PerConnectionBufferLimitBytes = nil
	}
	if l.GetUdpListenerConfig() != nil {
		l.UdpListenerConfig.DownstreamSocketConfig = nil
	}
	for _, f := range l.GetListenerFilters() {
		conf.Rewrite(f.GetTypedConfig(), &udpproxyv3.UdpProxyConfig{}, func(p *udpproxyv3.UdpProxyConfig) {
			p.UpstreamSocketConfig = nil
		})
	}
	for _, chain := range l.GetFilterChains() {
		chain.TransportSocketConnectTimeout = nil
		chain.Filters = slices.DeleteFunc(chain.GetFilters(), notesOwnCaller)
		visitFilters(chain, olderManager, olderSessions)
	}
	return resource.Encode(r.Name, &l)
}

// endpointsForBootstrap1 gives endpoints the localities of that release, in which the zone and the cluster have each other's places. Envoy replaces an
// endpoint whose locality changes, and its connections with it. So such an Envoy cannot tell which cluster serves its calls.
func endpointsForBootstrap1(r *resource.Resource, clusterVersion string) *resource.Resource {
	var a endpointv3.ClusterLoadAssignment
	if proto.Unmarshal(r.Body.GetValue(), &a) != nil {
		return r
	}
	for _, group := range a.GetEndpoints() {
		l := group.GetLocality()
		cluster, _ := meter.ClusterOf(l.GetZone())
		l.Zone, l.SubZone = strings.TrimSuffix(l.GetSubZone(), terminatedSuffix), string(cluster)
	}
	return resource.Encode(r.Name, &a, clusterVersion)
}

// olderSessions takes back that sessions never end for being idle. A time that a traffic policy sets stays.
func olderSessions(p *tcpproxyv3.TcpProxy) {
	if p.GetIdleTimeout().AsDuration() == 0 {
		p.IdleTimeout = nil
	}
	if len(p.GetHashPolicy()) > 0 && p.GetHashPolicy()[0].GetFilterState() != nil {
		p.HashPolicy = nil
	}
}

func notesOwnCaller(f *listenerv3.Filter) bool { return proto.Equal(f, ownCaller()) }

// olderCallers takes back that a service port's callers are known: see affinity.go.
func olderCallers(m *hcmv3.HttpConnectionManager) {
	m.HttpFilters = slices.DeleteFunc(m.GetHttpFilters(), func(f *hcmv3.HttpFilter) bool { return f.GetTypedConfig().MessageIs(&callstatev3.Config{}) })
	for _, e := range m.GetEarlyHeaderMutationExtensions() {
		conf.Rewrite(e.GetTypedConfig(), &headermutationv3.HeaderMutation{}, func(h *headermutationv3.HeaderMutation) {
			h.Mutations = slices.DeleteFunc(h.GetMutations(), func(one *mutationrulesv3.HeaderMutation) bool {
				return one.GetAppend().GetHeader().GetKey() == affinityHeader
			})
		})
	}
	for _, host := range m.GetRouteConfig().GetVirtualHosts() {
		host.RequestHeadersToAdd = nil
		for _, r := range host.GetRoutes() {
			if to := r.GetRoute(); to != nil {
				to.HashPolicy = nil
			}
		}
	}
}

func olderManager(m *hcmv3.HttpConnectionManager) {
	m.CommonHttpProtocolOptions, m.MaxRequestHeadersKb, m.HttpProtocolOptions = nil, nil, nil
	m.Proxy_100Continue, m.StripTrailingHostDot, m.RequestHeadersTimeout = false, false, nil
	m.Http1SafeMaxConnectionDuration = false
	pings := m.GetHttp2ProtocolOptions().GetConnectionKeepalive()
	if pings != nil {
		pings.Interval, pings.Timeout = seconds(30), seconds(10)
	}
	m.Http2ProtocolOptions = &corev3.Http2ProtocolOptions{AllowConnect: true, ConnectionKeepalive: pings}
	m.UpgradeConfigs = slices.DeleteFunc(m.GetUpgradeConfigs(), func(u *hcmv3.HttpConnectionManager_UpgradeConfig) bool {
		return u.GetUpgradeType() != upgrades[0] && u.GetUpgradeType() != connectUDP
	})
	m.HttpFilters = slices.DeleteFunc(m.GetHttpFilters(), func(f *hcmv3.HttpFilter) bool {
		return f.GetName() != clockFilter && f.GetTypedConfig().MessageIs(&luav3.Lua{})
	})
	olderCallers(m)
	if m.GetForwardClientCertDetails() == hcmv3.HttpConnectionManager_SANITIZE_SET {
		m.EarlyHeaderMutationExtensions = nil
	}
	for _, host := range m.GetRouteConfig().GetVirtualHosts() {
		host.RequestBodyBufferLimit = nil
	}
}

// visitFilters unpacks the HTTP connection manager or TCP proxy of a filter chain, and packs it again with the
// visitor's changes.
func visitFilters(
	chain *listenerv3.FilterChain, http func(*hcmv3.HttpConnectionManager), tcp func(*tcpproxyv3.TcpProxy),
) {
	for _, f := range chain.GetFilters() {
		if config := f.GetTypedConfig(); config.MessageIs((*hcmv3.HttpConnectionManager)(nil)) {
			conf.Rewrite(config, &hcmv3.HttpConnectionManager{}, http)
		} else if config.MessageIs((*tcpproxyv3.TcpProxy)(nil)) {
			conf.Rewrite(config, &tcpproxyv3.TcpProxy{}, tcp)
		}
	}
}
