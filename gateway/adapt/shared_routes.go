package adapt

import (
	"maps"
	"slices"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	routerv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/router/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// Two route configurations hold the routes of all namespaces; no Envoy has both. Envoy rejects a configuration as a
// whole and does not say which route is at fault, so one service's route would block the updates of all others. After
// such a rejection, the proxy offers each service port's routes in a trial listener, which binds no address. The ports
// whose trial Envoy rejects are closed in the shared configuration. Until then Envoy keeps the previous version.

func (r ref) isSharedRoutes() bool {
	return r.typeURL == resource.RouteType && (r.purpose == resource.ForOpenHTTP || r.purpose == resource.ForEgress)
}

// isolate closes the service ports whose routes were rejected in the set's shared configuration. While Envoy rejects
// the result, it adds trials of the other ports. It returns the rejections that still apply.
func (c rejections) isolate(set resource.Set) (current []ref) {
	const text = "hanse: Envoy has rejected the routes to this service: see 'hanse check'\n"
	routes := set[resource.RouteType]
	i := slices.IndexFunc(routes, func(r *resource.Resource) bool {
		return refTo(resource.RouteType, r.Name).isSharedRoutes()
	})
	var config routev3.RouteConfiguration
	if i < 0 || routes[i].Body.UnmarshalTo(&config) != nil {
		return nil
	}
	shared := refTo(resource.RouteType, routes[i].Name)
	var trials []*resource.Resource
	for sni, p := range portionsOf(&config, shared.purpose) {
		trial := trialListener(sni, p.routes)
		if r := refTo(resource.ListenerType, trial.Name); c[r].version == trial.Version {
			p.replace([]*routev3.Route{conf.DirectResponse(conf.AnyPath(), 503, text)})
			current = append(current, r)
		} else {
			trials = append(trials, trial)
		}
	}
	if len(current) > 0 {
		routes[i] = resource.Encode(shared.name, &config)
	}
	if c[shared].version == routes[i].Version {
		set[resource.ListenerType] = resource.Sorted(append(set[resource.ListenerType], trials...))
		current = append(current, shared)
	}
	return current
}

// portion is one service port's part of a shared route configuration.
type portion struct {
	routes  []*routev3.Route
	replace func([]*routev3.Route)
}

// portionsOf returns the portions that policies have shaped, by SNI.
func portionsOf(config *routev3.RouteConfiguration, purpose resource.Purpose) map[string]portion {
	equal := func(x, y *routev3.Route) bool { return proto.Equal(x, y) }
	out := map[string]portion{}
	for _, host := range config.GetVirtualHosts() {
		sni := host.GetName()
		if purpose == resource.ForEgress {
			maps.Copy(out, matchedPortions(host))
		} else if sni != resource.UnknownHost && !slices.EqualFunc(host.GetRoutes(), conf.DefaultRoutes(sni), equal) {
			out[sni] = portion{routes: host.GetRoutes(), replace: func(r []*routev3.Route) { host.Routes = r }}
		}
	}
	return out
}

func matchedPortions(host *routev3.VirtualHost) map[string]portion {
	out := map[string]portion{}
	for m := host.GetMatcher(); m != nil; m = m.GetOnNoMatch().GetMatcher() {
		ports := m.GetMatcherTree().GetExactMatchMap().GetMap()
		for sni, match := range ports {
			var list routev3.RouteList
			if match.GetAction().GetTypedConfig().UnmarshalTo(&list) == nil {
				replace := func(r []*routev3.Route) { ports[sni] = conf.RouteList(r) }
				out[sni] = portion{routes: list.GetRoutes(), replace: replace}
			}
		}
	}
	return out
}

// trialListener returns a listener that accepts no connections, and that Envoy rejects if it rejects one of the routes.
func trialListener(sni string, routes []*routev3.Route) *resource.Resource {
	name := resource.TrialPrefix + sni
	m := &hcmv3.HttpConnectionManager{
		StatPrefix:     "trial",
		RouteSpecifier: conf.InlineRoutes(forAllHosts(sni, routes...)),
		HttpFilters:    []*hcmv3.HttpFilter{conf.HTTPFilter("envoy.filters.http.router", &routerv3.Router{})},
	}
	return resource.Encode(name, &listenerv3.Listener{
		Name: name,
		// Envoy requires a distinct address even of a listener that does not bind it.
		Address: &corev3.Address{
			Address: &corev3.Address_Pipe{Pipe: &corev3.Pipe{Path: "@" + resource.DigestOf(name)}},
		},
		BindToPort:   wrapperspb.Bool(false),
		FilterChains: []*listenerv3.FilterChain{{Filters: []*listenerv3.Filter{conf.ManagerFilter(m)}}},
	})
}
