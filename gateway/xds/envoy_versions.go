package xds

import (
	"bytes"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	compositev3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/composite/v3"
	extauthzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	filterchainv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/filter_chain/v3"
	jwtauthnv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/jwt_authn/v3"
	localratelimitv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/local_ratelimit/v3"
	hcmv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/network/http_connection_manager/v3"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"
)

// The minor versions of Envoy from which on it has the filter chainFilter, and from which on it takes resources as Generate makes them.
const (
	envoyWithChains = 39
	envoyCurrent    = 40
)

// Features returns the runtime values that turn on optional behaviour of version 1.minor of Envoy. They are not in the bootstrap, whose change would restart
// it. Envoy logs an error for one that it does not know.
func Features(minor int) map[string]string {
	const envoyWithPending = 39
	if minor < envoyWithPending {
		return nil
	}
	// Otherwise an endpoint whose handshake hangs has the fewest requests, and draws all new ones.
	return map[string]string{"envoy.reloadable_features.least_request_lb_count_pending_requests": "true"}
}

// ForEnvoy returns a complete set of resources as version 1.minor of Envoy accepts them; 0 stands for the newest. All guards hold in every version.
//
//   - Before 1.40, routes cannot have a filter that verifies tokens. It moves into the listener, and the route turns it on. So new keys replace the port's
//     filter chain, and its old connections keep the old keys while they drain. Those that have no such filter yet reject all tokens: see tokenRefusals.
//   - Before 1.40, Retry-After is the time in which the bucket gets one token, not what is left of that time.
//   - Before 1.39, the composite filter runs the filters that routes name. It skips those after an authorizer: see segmented.
func ForEnvoy(set Resources, minor int) Resources {
	if minor == 0 || minor >= envoyCurrent {
		return set
	}
	d := downgrade{minor: minor, verifiers: map[string]map[string]*anypb.Any{}, segments: map[string]int{}}
	out := maps.Clone(set)
	// Routes come first: they leave the verifiers for the listeners.
	out[RouteType] = rewriteGuarded(set[RouteType], d.routes)
	out[ListenerType] = rewriteGuarded(set[ListenerType], d.listener)
	return out
}

// downgrade rewrites the resources of one set.
type downgrade struct {
	minor int
	// verifiers are the filters that verify tokens, by the name of their route configuration and their own.
	verifiers map[string]map[string]*anypb.Any
	// segments are the numbers of further composite filters, by the name of the route configuration.
	segments map[string]int
}

// rewriteGuarded changes the resources that have authorization. Most have none, and are not decoded.
func rewriteGuarded[T any, M interface {
	*T
	proto.Message
}](list []*Resource, change func(M)) []*Resource {
	out := slices.Clone(list)
	for i, r := range list {
		if m := M(new(T)); bytes.Contains(r.Body.GetValue(), []byte(rbacFilter)) && r.Body.UnmarshalTo(m) == nil {
			change(m)
			out[i] = resource(r.Name, m, r.Version)
		}
	}
	return out
}

func (d downgrade) routes(c *routev3.RouteConfiguration) {
	d.verifiers[c.GetName()] = map[string]*anypb.Any{}
	d.filters(c.GetTypedPerFilterConfig(), c.GetName())
	for _, host := range c.GetVirtualHosts() {
		d.filters(host.GetTypedPerFilterConfig(), c.GetName())
		for _, r := range host.GetRoutes() {
			d.filters(r.GetTypedPerFilterConfig(), c.GetName())
		}
	}
}

// filters rewrites the configuration of a route or virtual host, and moves its verifiers out.
func (d downgrade) filters(filters map[string]*anypb.Any, routes string) {
	verifiers := d.verifiers[routes]
	delete(filters, stagesMark)
	for _, place := range slices.Sorted(maps.Keys(filters)) {
		fixRetryAfter(filters[place])
		var config filterchainv3.FilterChainConfigPerRoute
		if filters[place].UnmarshalTo(&config) != nil {
			continue
		}
		var kept []*corev3.TypedExtensionConfig
		for _, f := range config.GetFilterChain().GetFilters() {
			if f.GetTypedConfig().MessageIs(&jwtauthnv3.JwtAuthentication{}) {
				name := tokenFilter + "/" + f.GetName()
				verifiers[name], filters[name] = f.GetTypedConfig(), pack(&routev3.FilterConfig{Config: &anypb.Any{}})
				continue
			}
			fixRetryAfter(f.GetTypedConfig())
			kept = append(kept, f)
		}
		delete(filters, place)
		if d.minor >= envoyWithChains {
			chained(filters, place, kept)
		} else if len(kept) > 0 {
			filters[place] = pack(composed(d.segmented(filters, routes, kept)))
		}
	}
}

// segmented gives each authorizer that other filters follow a composite filter of its own, and returns the rest of the chain. That changes the listener, so the
// rest rejects the requests of older connections, which have missed those authorizers.
func (d downgrade) segmented(filters map[string]*anypb.Any, routes string, chain []*corev3.TypedExtensionConfig) []*corev3.TypedExtensionConfig {
	for n := 0; ; n++ {
		end := 1 + slices.IndexFunc(chain, func(f *corev3.TypedExtensionConfig) bool { return f.GetTypedConfig().MessageIs(&extauthzv3.ExtAuthz{}) })
		if end == 0 || end == len(chain) {
			return chain
		}
		name := segmentFilter(n)
		filters[name] = pack(composed(slices.Insert(chain[:end:end], 0, requestScript("hanse.segment", "", fmt.Sprintf(noteSegment, name)))))
		chain = slices.Insert(chain[end:], 0, requestScript("hanse.retry", fmt.Sprintf(retrySegment, name, notReachedHeader), ""),
			requestScript("hanse.after_segment", "", fmt.Sprintf(requireSegment, name)))
		d.segments[routes] = max(d.segments[routes], n+1)
	}
}

func segmentFilter(n int) string { return askFilter + "/" + strconv.Itoa(n) }

const (
	noteSegment    = `  request:streamInfo():dynamicMetadata():set(%q, "ran", true)` + "\n"
	requireSegment = `  if not request:streamInfo():dynamicMetadata():get(%q) then
    request:streamInfo():drainConnectionUponCompletion()
    request:respond({[":status"] = "503"}, "hanse: this connection is older than the port's policies: open a new one\n")
  end
`
	// retrySegment makes the client's Envoy retry. The route would remove this header from the response above.
	retrySegment = `function envoy_on_response(response)
  if not response:streamInfo():dynamicMetadata():get(%q) then response:headers():replace(%q, "true") end
end
`
)

func compositeFilter(name string) *hcmv3.HttpFilter {
	return httpFilter(name, &matchingv3.ExtensionWithMatcher{ExtensionConfig: &corev3.TypedExtensionConfig{Name: "composite", TypedConfig: pack(&compositev3.Composite{})}})
}

// composed returns the configuration of a route by which the composite filter runs some filters for every request.
func composed(chain []*corev3.TypedExtensionConfig) *matchingv3.ExtensionWithMatcherPerRoute {
	run := &compositev3.ExecuteFilterAction{FilterChain: &compositev3.FilterChainConfiguration{TypedConfig: chain}}
	return &matchingv3.ExtensionWithMatcherPerRoute{XdsMatcher: firstOf(nil, &xdsmatcherv3.Matcher_OnMatch{
		OnMatch: &xdsmatcherv3.Matcher_OnMatch_Action{Action: &xdscorev3.TypedExtensionConfig{Name: "run", TypedConfig: pack(run)}},
	})}
}

// fixRetryAfter gives a filter for rate limits a constant Retry-After. Other filters stay as they are.
func fixRetryAfter(config *anypb.Any) {
	rewrite(config, &localratelimitv3.LocalRateLimit{}, func(l *localratelimitv3.LocalRateLimit) {
		wait := 1.0
		for _, limit := range l.GetDescriptors() {
			b := limit.GetTokenBucket()
			wait = max(wait, math.Ceil(b.GetFillInterval().AsDuration().Seconds()/float64(b.GetTokensPerFill().GetValue())))
		}
		l.EnableRetryAfterHeader = false
		l.ResponseHeadersToAdd = []*corev3.HeaderValueOption{addHeader("retry-after", strconv.Itoa(int(wait)))}
	})
}

func (d downgrade) listener(l *listenerv3.Listener) {
	for _, chain := range l.GetFilterChains() {
		visitFilters(chain, d.manager, nil)
	}
}

func (d downgrade) manager(m *hcmv3.HttpConnectionManager) {
	verifiers := d.verifiers[m.GetRds().GetRouteConfigName()]
	var out []*hcmv3.HttpFilter
	for _, f := range m.GetHttpFilters() {
		if f.GetName() == chainFilter {
			for _, name := range slices.Sorted(maps.Keys(verifiers)) {
				out = append(out, &hcmv3.HttpFilter{Name: name, Disabled: true, ConfigType: &hcmv3.HttpFilter_TypedConfig{TypedConfig: verifiers[name]}})
			}
		}
		if f.GetName() == askFilter {
			for n := range d.segments[m.GetRds().GetRouteConfigName()] {
				out = append(out, compositeFilter(segmentFilter(n)))
			}
		}
		if d.minor < envoyWithChains && f.GetTypedConfig().MessageIs(&filterchainv3.FilterChainConfig{}) {
			f = compositeFilter(f.GetName())
		}
		out = append(out, f)
	}
	m.HttpFilters = out
}
