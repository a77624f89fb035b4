package xds

import (
	"slices"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// egressRouteConfig is the route configuration of an egress gateway; handedOver is set for that of a namespace.
type egressRouteConfig struct {
	// ruled are the SNIs of the ports that have routes of their own.
	ruled      list
	handedOver bool
	consumer   string
}

func ruledOf(ports []*snapshot.ServicePort) list {
	return listOf(keys(slices.DeleteFunc(slices.Clone(ports), func(sp *snapshot.ServicePort) bool { return !ownRoutes(sp) }), portSNI))
}

func (c egressRouteConfig) build(b *builder) none {
	ruled := b.ports(c.ruled, c.consumer)
	if c.handedOver {
		b.add(resource.RouteType, handedOverConfig(ruled))
	} else {
		b.add(resource.RouteType, egressConfig(use(b, handOverCallers{}), use(b, deniedRequests{}), ruled))
	}
	return none{}
}

// routePorts gives a virtual host of an egress gateway the routes to all service ports, given those that have routes of their own.
func routePorts(host *routev3.VirtualHost, services []*snapshot.ServicePort, direct bool) {
	if len(services) == 0 {
		host.Routes = portRoutes(direct)
	} else {
		host.Matcher = portMatcher(services, direct)
	}
}

// portsMatched returns the same as an action of a matcher.
func portsMatched(services []*snapshot.ServicePort, direct bool) *conf.OnMatch {
	if len(services) == 0 {
		return conf.RouteList(portRoutes(direct))
	}
	return &conf.OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Matcher{Matcher: portMatcher(services, direct)}}
}

// portMatcher picks the routes of a port with HTTPRoutes by conf.PortHeader, and for all others those that they share.
func portMatcher(services []*snapshot.ServicePort, direct bool) *xdsmatcherv3.Matcher {
	ports := map[string]*conf.OnMatch{}
	for _, sp := range services {
		ports[sp.SNI] = conf.RouteList(leaving(routesTo(sp), direct))
	}
	return &xdsmatcherv3.Matcher{
		MatcherType: &xdsmatcherv3.Matcher_MatcherTree_{MatcherTree: &xdsmatcherv3.Matcher_MatcherTree{
			Input: &xdscorev3.TypedExtensionConfig{
				Name:        "port",
				TypedConfig: conf.Pack(&matcherv3.HttpRequestHeaderMatchInput{HeaderName: conf.PortHeader}),
			},
			TreeType: &xdsmatcherv3.Matcher_MatcherTree_ExactMatchMap{ExactMatchMap: &xdsmatcherv3.Matcher_MatcherTree_MatchMap{Map: ports}},
		}},
		OnNoMatch: conf.RouteList(portRoutes(direct)),
	}
}
