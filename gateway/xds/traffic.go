package xds

import (
	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	tcpproxyv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/tcp_proxy/v3"
	upstreamhttpv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/upstreams/http/v3"
	typev3 "github.com/envoyproxy/go-control-plane/envoy/type/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
)

// steerCluster gives a service port's cluster the settings of traffic policies. What has no meaning for the port's protocol is left out; the snapshot
// reports it. A changed cluster makes new connections; calls and sessions under way end on the old ones.
func steerCluster(c *clusterv3.Cluster, sp *snapshot.ServicePort) {
	t := sp.Traffic
	if t == nil || sp.Port.Protocol == model.ProtocolUDP {
		return
	}
	if t.Timeouts != nil && t.Timeouts.Connect != "" {
		c.ConnectTimeout = duration(t.Timeouts.Connect.Length())
	}
	if t.Circuit != nil {
		breaker := c.GetCircuitBreakers().GetThresholds()[0]
		limit(&breaker.MaxConnections, t.Circuit.MaxConnections)
		if sp.Port.Protocol.IsHTTP() {
			limit(&breaker.MaxRequests, t.Circuit.MaxRequests)
			limit(&breaker.MaxPendingRequests, t.Circuit.MaxPending)
		}
	}
	if t.Balance != nil && c.GetLbPolicy() == clusterv3.Cluster_LEAST_REQUEST {
		switch t.Balance.Algorithm {
		case policy.RoundRobin:
			c.LbPolicy = clusterv3.Cluster_ROUND_ROBIN
		case policy.Random:
			c.LbPolicy = clusterv3.Cluster_RANDOM
		}
	}
	if sp.Port.Protocol.IsHTTP() {
		steerCalls(c, t)
	}
}

func limit(to **wrapperspb.UInt32Value, n int32) {
	if n > 0 {
		*to = u32(uint32(n))
	}
}

// steerCalls applies the settings that only HTTP has.
func steerCalls(c *clusterv3.Cluster, t *policy.TrafficPolicySpec) {
	if t.Retry != nil && t.Retry.Budget != nil {
		c.CircuitBreakers.Thresholds[0].RetryBudget = &clusterv3.CircuitBreakers_Thresholds_RetryBudget{
			BudgetPercent: &typev3.Percent{Value: float64(t.Retry.Budget.Percent)}, MinRetryConcurrency: u32(uint32(t.Retry.Budget.Min)),
		}
	}
	if t.Timeouts != nil && t.Timeouts.Request != "" || t.Retry != nil && t.Retry.PerTry != "" {
		// Envoy counts a call that was given up like a connection that was not made. A slow application must not get whole clusters ejected.
		c.OutlierDetection = ejection(sessionFailures)
	}
	session := sessionHash(t.Session)
	if session != nil {
		byHash(c)
	}
	for _, options := range c.GetTypedExtensionProtocolOptions() {
		conf.Rewrite(options, &upstreamhttpv3.HttpProtocolOptions{}, func(o *upstreamhttpv3.HttpProtocolOptions) {
			if t.Balance != nil {
				limit(&o.CommonHttpProtocolOptions.MaxRequestsPerConnection, t.Balance.RequestsPerConnection)
			}
			o.HashPolicy = session
		})
	}
}

// sessionHash returns what the calls of a session have in common; nil without sessions. It is a part of the cluster, so that it counts for every
// listener and comes before the hash of the client's address.
func sessionHash(s *policy.TrafficSession) []*routev3.RouteAction_HashPolicy {
	switch {
	case s == nil:
	case s.Header != "":
		return []*routev3.RouteAction_HashPolicy{{PolicySpecifier: &routev3.RouteAction_HashPolicy_Header_{
			Header: &routev3.RouteAction_HashPolicy_Header{HeaderName: s.Header},
		}}}
	case s.Cookie != nil:
		cookie := &routev3.RouteAction_HashPolicy_Cookie{Name: s.Cookie.Name}
		if s.Cookie.TTL != "" {
			cookie.Ttl, cookie.Path = duration(s.Cookie.TTL.Length()), "/"
		}
		return []*routev3.RouteAction_HashPolicy{{PolicySpecifier: &routev3.RouteAction_HashPolicy_Cookie_{Cookie: cookie}}}
	}
	return nil
}

// divided gives the services among which a TCPRoute divides a port's sessions their shares. It changes the listener, so that open sessions end within a
// minute. The oldest route comes first, and is the only one that counts.
func divided(p *tcpproxyv3.TcpProxy, sp *snapshot.ServicePort) *tcpproxyv3.TcpProxy {
	if len(sp.Rules) == 0 {
		return p
	}
	r, shares := &sp.Rules[0], &tcpproxyv3.TcpProxy_WeightedCluster{}
	for i, b := range r.Rule.BackendRefs {
		if b.Share() > 0 {
			shares.Clusters = append(shares.Clusters, &tcpproxyv3.TcpProxy_WeightedCluster_ClusterWeight{Name: clusterOf(r.Backends[i]), Weight: b.Share()})
		}
	}
	if len(shares.Clusters) == 0 {
		p.ClusterSpecifier = &tcpproxyv3.TcpProxy_Cluster{Cluster: nowhere}
		return p
	}
	p.ClusterSpecifier = &tcpproxyv3.TcpProxy_WeightedClusters{WeightedClusters: shares}
	return p
}

// sessionsTo returns the settings of a listener's TCP sessions to a service port.
func sessionsTo(p *tcpproxyv3.TcpProxy, sp *snapshot.ServicePort) *tcpproxyv3.TcpProxy {
	if sp.External != nil {
		p.BackoffOptions = externalPause()
	}
	if t := sp.Traffic; t != nil && t.TCP != nil && t.TCP.Idle != "" {
		p.IdleTimeout = duration(t.TCP.Idle.Length())
	}
	return p
}
