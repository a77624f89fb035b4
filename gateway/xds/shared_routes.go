package xds

import (
	"maps"
	"slices"
	"strings"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// Two route configurations hold the routes of all namespaces. Envoy rejects a configuration as a whole and does not say which route is at fault, so one
// service's route would block the updates of all others. After such a rejection, the proxy offers each service port's routes in a trial listener, which
// binds no address. The ports whose trial Envoy rejects are closed in the shared configuration. Until then Envoy keeps the previous version.

// sharedRoutes are the names of those route configurations. No Envoy has both.
var sharedRoutes = []string{openRoutes, egressRoutes}

// trialPrefix begins the name of a trial listener; the SNI of its service port follows.
const trialPrefix = "trial|"

func (r Ref) shared() bool { return r.TypeURL == RouteType && slices.Contains(sharedRoutes, r.Name) }

func (r Ref) trial() bool { return r.TypeURL == ListenerType && strings.HasPrefix(r.Name, trialPrefix) }

// isolate closes the service ports whose routes were rejected in the set's shared configuration. While Envoy rejects the result, it adds trials of the
// other ports. It returns the rejections that still apply.
func (c Closures) isolate(set Resources) (current []Ref) {
	i := slices.IndexFunc(set[RouteType], func(r *Resource) bool { return Ref{RouteType, r.Name}.shared() })
	var config routev3.RouteConfiguration
	if i < 0 || set[RouteType][i].Body.UnmarshalTo(&config) != nil {
		return nil
	}
	var trials []*Resource
	for sni, p := range portionsOf(&config) {
		trial := trialListener(sni, p.routes)
		if ref := (Ref{ListenerType, trial.Name}); c[ref].Version == trial.Version {
			p.replace(answered(anyPath(), 503, "hanse: Envoy has rejected the routes to this service: see 'hanse check'\n"))
			current = append(current, ref)
		} else {
			trials = append(trials, trial)
		}
	}
	if len(current) > 0 {
		set[RouteType] = slices.Clone(set[RouteType])
		set[RouteType][i] = resource(config.GetName(), &config)
	}
	if ref := (Ref{RouteType, config.GetName()}); c[ref].Version == set[RouteType][i].Version {
		set[ListenerType] = slices.Concat(set[ListenerType], trials)
		slices.SortFunc(set[ListenerType], func(x, y *Resource) int { return strings.Compare(x.Name, y.Name) })
		current = append(current, ref)
	}
	return current
}

// portion is one service port's part of a shared route configuration.
type portion struct {
	routes  []*routev3.Route
	replace func(*routev3.Route)
}

// portionsOf returns the portions that policies have shaped, by SNI: see openHosts and portMatcher.
func portionsOf(config *routev3.RouteConfiguration) map[string]portion {
	out := map[string]portion{}
	for _, host := range config.GetVirtualHosts() {
		if config.GetName() == egressRoutes {
			maps.Copy(out, matchedPortions(host))
			continue
		}
		if host.GetName() != unknownHostName && !slices.EqualFunc(host.GetRoutes(), callRoutes(host.GetName()), func(x, y *routev3.Route) bool { return proto.Equal(x, y) }) {
			out[host.GetName()] = portion{host.GetRoutes(), func(r *routev3.Route) { host.Routes = []*routev3.Route{r} }}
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
				out[sni] = portion{list.GetRoutes(), func(r *routev3.Route) { ports[sni] = routeList([]*routev3.Route{r}) }}
			}
		}
	}
	return out
}

// trialListener returns a listener that accepts no connections, and that Envoy rejects if it rejects one of the routes.
func trialListener(sni string, routes []*routev3.Route) *Resource {
	name, m := trialPrefix+sni, callsManager("trial")
	m.RouteSpecifier = inlineRoutes(&routev3.RouteConfiguration{VirtualHosts: []*routev3.VirtualHost{{Name: sni, Domains: []string{"*"}, Routes: routes}}})
	return resource(name, &listenerv3.Listener{
		Name: name,
		// Envoy requires a distinct address even of a listener that does not bind it.
		Address:      &corev3.Address{Address: &corev3.Address_Pipe{Pipe: &corev3.Pipe{Path: "@" + digest(name)}}},
		BindToPort:   wrapperspb.Bool(false),
		FilterChains: []*listenerv3.FilterChain{{Filters: []*listenerv3.Filter{managerFilter(m)}}},
	})
}
