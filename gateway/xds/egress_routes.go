package xds

import (
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	headermutationv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/http/early_header_mutation/header_mutation/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

const (
	// callerHeader carries the client's address, and is set and removed together with conf.PortHeader.
	callerHeader = "x-hanse-caller"
	// callerAddress is the address of the connection: x-forwarded-for is written by the caller, and cannot be trusted.
	callerAddress = "%DOWNSTREAM_DIRECT_REMOTE_ADDRESS_WITHOUT_PORT%"
)

// labelled returns the mutation that writes conf.PortHeader and callerHeader, by which egressConfig routes calls, and
// conf.AffinityHeader.
func labelled(sp *snapshot.ServicePort) []*corev3.TypedExtensionConfig {
	m := &headermutationv3.HeaderMutation{
		Mutations: conf.Appending(conf.SetHeader(conf.PortHeader, sp.SNI), conf.SetHeader(callerHeader, callerAddress)),
	}
	if sp.Affinity {
		m.Mutations = append(m.Mutations, conf.Appending(conf.SetHeader(conf.AffinityHeader, callerAddress))...)
	}
	return []*corev3.TypedExtensionConfig{conf.EarlyMutation(m)}
}

// egressConfig returns the routes of all HTTP ports, which go by conf.PortHeader. The caller's namespace is looked up
// for every call: a pod that comes or goes changes this one resource and no connection, and calls are routed by what is
// known of the pod now, even on a connection that is older.
func egressConfig(own handOver, denied []*conf.FieldRule, services []*snapshot.ServicePort) *resource.Resource {
	host := egressHost()
	if len(own.callers)+len(denied) == 0 {
		routePorts(host, services, true)
	} else {
		caller := &matcherv3.HttpRequestHeaderMatchInput{HeaderName: callerHeader}
		handedOver := func(to string) *conf.OnMatch { return conf.RouteList(conf.DefaultRoutes(to)) }
		host.Matcher = own.isolatingMatcher(denied, caller, portsMatched(services, true), handedOver)
	}
	return resource.Encode(resource.EgressRoutes, &routev3.RouteConfiguration{
		Name: resource.EgressRoutes, VirtualHosts: []*routev3.VirtualHost{host},
	})
}

// handedOverConfig returns the routes for calls that the cluster's egress gateways hand over to a namespace's. Their connections do not tell which
// pod calls, but conf.AffinityHeader does.
func handedOverConfig(services []*snapshot.ServicePort) *resource.Resource {
	host := egressHost()
	routePorts(host, services, false)
	return resource.Encode(resource.EgressRoutes, &routev3.RouteConfiguration{
		Name: resource.EgressRoutes, VirtualHosts: []*routev3.VirtualHost{host},
	})
}

// egressHost returns the virtual host that the calls of all ports share. Some calls go to this cluster's own workloads in the clear, and no Envoy
// behind this one removes headers that imitate conf.IdentityHeader, so this one does.
func egressHost() *routev3.VirtualHost {
	return &routev3.VirtualHost{
		Name: resource.EgressRoutes, Domains: []string{"*"}, IncludeRequestAttemptCount: true,
		RequestBodyBufferLimit: wrapperspb.UInt64(repeatable),
		RequestHeadersToRemove: identityImitations(),
	}
}

// portRoutes returns the routes that send each call to the cluster named by conf.PortHeader. The hash of the caller has
// no effect on clusters without session affinity. It is that of the connection's address, if direct is set, or of
// conf.AffinityHeader.
func portRoutes(direct bool) []*routev3.Route {
	routes := conf.DefaultRoutes("")
	for _, r := range routes {
		r.GetRoute().ClusterSpecifier = &routev3.RouteAction_ClusterHeader{ClusterHeader: conf.PortHeader}
	}
	return leaving(routes, direct)
}

// leaving completes the routes by which calls leave an egress gateway.
func leaving(routes []*routev3.Route, direct bool) []*routev3.Route {
	for _, r := range routes {
		r.RequestHeadersToRemove = append(r.GetRequestHeadersToRemove(), conf.PortHeader, callerHeader)
		if r.GetRoute() == nil {
			continue
		}
		by := &routev3.RouteAction_HashPolicy{PolicySpecifier: &routev3.RouteAction_HashPolicy_Header_{
			Header: &routev3.RouteAction_HashPolicy_Header{HeaderName: conf.AffinityHeader},
		}}
		if direct {
			by.PolicySpecifier = &routev3.RouteAction_HashPolicy_ConnectionProperties_{
				ConnectionProperties: &routev3.RouteAction_HashPolicy_ConnectionProperties{SourceIp: true},
			}
		}
		r.GetRoute().HashPolicy = []*routev3.RouteAction_HashPolicy{by}
	}
	return routes
}
