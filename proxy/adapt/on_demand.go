package adapt

import (
	"maps"
	"slices"

	expr "cel.dev/expr"
	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	xdstypev3 "github.com/cncf/xds/go/xds/type/v3"
	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	listenerv3 "github.com/envoyproxy/go-control-plane/envoy/config/listener/v3"
	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"
	matchingv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/common/matching/v3"
	extauthzv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/ext_authz/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"
	"google.golang.org/protobuf/types/known/anypb"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/passthrough"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// With --vips or --open-http, the agent sends the resources of every service. They cost the proxy a few kB each, but
// Envoy hundreds, so Envoy gets them on first use. That needs no agent, and the first request has all its policies.
//
// The listener of a virtual IP is a placeholder until then. A connection to it waits for an on-demand cluster, which
// leads back to the same address once the listener is complete. At OpenRoutes, a request whose cluster is missing
// waits for the proxy's response to an external authorization check. Envoy's on_demand filter would not do: it lets a
// request go on as soon as its trailers arrive. Those routes do not change with use, because Envoy rebuilds all hosts.

// loadFilter is the name of the HTTP filter in which a host's first requests wait.
const loadFilter = "hanse.load"

// references are the resources to which a listener or a virtual host sends traffic.
type references struct {
	clusters, routes []string
	// mirrors are never withheld, because Envoy drops a copy whose cluster is missing.
	mirrors []string
}

func (r references) and(o references) references {
	return references{
		clusters: slices.Concat(r.clusters, o.clusters),
		routes:   slices.Concat(r.routes, o.routes),
		mirrors:  slices.Concat(r.mirrors, o.mirrors),
	}
}

// Load adds listeners, virtual hosts and clusters to those that Envoy gets. It reports whether Apply may have a new
// result. None is ever taken back, because that would close its connections.
func (a *Adapter) Load(names []string) (changed bool) {
	if a.loaded == nil {
		a.loaded = map[string]bool{}
	}
	before := len(a.loaded)
	for _, name := range names {
		a.loaded[name] = true
	}
	return len(a.loaded) > before
}

// Needs returns the resources of the last result that a listener or a virtual host sends traffic to, by type.
func (a *Adapter) Needs(name string) map[string][]string {
	refs := a.onDemand[name]
	missing := func(cluster string) bool { return resource.Layers{a.served}.Find(resource.ClusterType, cluster) == nil }
	return map[string][]string{
		resource.ClusterType: slices.DeleteFunc(slices.Clone(refs.clusters), missing),
		resource.RouteType:   refs.routes,
	}
}

// loadsOnDemand reports whether Envoy gets services on first use. The listeners of an older bootstrap must not change.
func (f Facts) loadsOnDemand() bool { return f.OnDemand && f.Bootstrap >= 6 }

func loadsOnDemand(j job) bool { return j.facts.loadsOnDemand() }

func isOnDemandListener(j job) bool { return loadsOnDemand(j) && j.purpose == resource.ForVirtualIP }

func isOnDemandByHost(j job) bool { return loadsOnDemand(j) && j.purpose == resource.ForOpenHTTP }

// noteListenerReferences records where a listener's filters send traffic.
func noteListenerReferences(j job) {
	var refs references
	for _, f := range j.filters {
		if name := f.tcp.GetCluster(); name != "" {
			refs.clusters = append(refs.clusters, name)
		}
		for _, c := range f.tcp.GetWeightedClusters().GetClusters() {
			refs.clusters = append(refs.clusters, c.GetName())
		}
		for _, host := range f.http.GetRouteConfig().GetVirtualHosts() {
			refs = refs.and(referencesOf(host))
		}
		if rds := f.http.GetRds(); rds != nil {
			refs.routes = append(refs.routes, rds.GetRouteConfigName())
		}
	}
	j.references = map[string]references{j.name: refs}
}

// noteHostReferences records where the virtual hosts of a route configuration send traffic.
func noteHostReferences(j job) {
	j.references = map[string]references{}
	for _, host := range j.routes.GetVirtualHosts() {
		j.references[host.GetName()] = referencesOf(host)
	}
}

func referencesOf(host *routev3.VirtualHost) references {
	var refs references
	for _, r := range host.GetRoutes() {
		to := r.GetRoute()
		if name := to.GetCluster(); name != "" {
			refs.clusters = append(refs.clusters, name)
		}
		for _, c := range to.GetWeightedClusters().GetClusters() {
			refs.clusters = append(refs.clusters, c.GetName())
		}
		for _, mirror := range to.GetRequestMirrorPolicies() {
			refs.mirrors = append(refs.mirrors, mirror.GetCluster())
		}
	}
	return refs
}

// awaitListener gives a listener the filter chain of its first connections, and no other until it is loaded. The
// complete listener keeps that chain and all its own settings, so that Envoy updates it in place and closes nothing.
func awaitListener(j job) {
	j.listener.DefaultFilterChain = &listenerv3.FilterChain{
		Filters: []*listenerv3.Filter{passthrough.Waiting(resource.ResumePrefix + j.name)},
	}
	// Statistics of its own are a third of a placeholder's memory.
	j.listener.StatPrefix = "vip"
	if j.inputs.placeholder {
		j.listener.FilterChains = nil
		j.filters = nil
	}
}

// addLoadFilter adds the filter in which a request waits if its cluster is missing. checkHosts turns it on.
func addLoadFilter(_ job, f filter) {
	toProxy := conf.ToProxy()
	toProxy.Timeout = durationpb.New(resource.FirstTimeout)
	// While the proxy restarts, only the timeout ends the retries.
	toProxy.RetryPolicy.NumRetries = wrapperspb.UInt32(1000)
	check := &extauthzv3.ExtAuthz{
		Services:       &extauthzv3.ExtAuthz_GrpcService{GrpcService: toProxy},
		AllowedHeaders: &matcherv3.ListStringMatcher{Patterns: []*matcherv3.StringMatcher{conf.Exactly(":authority")}},
		// The cached route has no cluster, whose metadata the request needs for failover.
		ClearRouteCache: true,
		// The router then responds as for any missing cluster.
		FailureModeAllow: true,
	}
	load := conf.HTTPFilter(loadFilter, &matchingv3.ExtensionWithMatcher{
		ExtensionConfig: &corev3.TypedExtensionConfig{Name: loadFilter, TypedConfig: conf.Pack(check)},
		XdsMatcher:      conf.FirstOf([]*conf.FieldRule{{Predicate: hasCluster(), OnMatch: skipFilter()}}, nil),
	})
	load.Disabled = true
	f.http.HttpFilters = slices.Insert(f.http.GetHttpFilters(), 0, load)
}

// hasCluster is the CEL expression has(xds.cluster_name), which a matcher takes only in parsed form.
func hasCluster() *conf.Predicate {
	xds := &expr.Expr{Id: 1, ExprKind: &expr.Expr_IdentExpr{IdentExpr: &expr.Expr_Ident{Name: "xds"}}}
	has := &expr.Expr{Id: 2, ExprKind: &expr.Expr_SelectExpr{
		SelectExpr: &expr.Expr_Select{Operand: xds, Field: "cluster_name", TestOnly: true},
	}}
	cel := &xdsmatcherv3.CelMatcher{ExprMatch: &xdstypev3.CelExpression{CelExprParsed: &expr.ParsedExpr{Expr: has}}}
	input := conf.Pack(&xdsmatcherv3.HttpAttributesCelMatchInput{})
	return conf.PredicateOf(&xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate{
		Input: &xdscorev3.TypedExtensionConfig{Name: "attributes", TypedConfig: input},
		Matcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_SinglePredicate_CustomMatch{
			CustomMatch: &xdscorev3.TypedExtensionConfig{Name: "cel", TypedConfig: conf.Pack(cel)},
		},
	})
}

// checkHosts turns loadFilter on for the routes that lead to clusters, and tells it their virtual host.
func checkHosts(j job) {
	off := conf.DisabledFilter()
	for _, host := range j.routes.GetVirtualHosts() {
		check := &extauthzv3.CheckSettings{ContextExtensions: map[string]string{resource.HostKey: host.GetName()}}
		on := &extauthzv3.ExtAuthzPerRoute{Override: &extauthzv3.ExtAuthzPerRoute_CheckSettings{CheckSettings: check}}
		host.TypedPerFilterConfig = withLoadFilter(host.GetTypedPerFilterConfig(), conf.Pack(on))
		for _, r := range host.GetRoutes() {
			if r.GetRoute() == nil {
				r.TypedPerFilterConfig = withLoadFilter(r.GetTypedPerFilterConfig(), off)
			}
		}
	}
}

func withLoadFilter(filters map[string]*anypb.Any, config *anypb.Any) map[string]*anypb.Any {
	out := map[string]*anypb.Any{loadFilter: config}
	maps.Copy(out, filters)
	return out
}

// withholdUnused removes the clusters to which only placeholders and unused hosts would send traffic. The listeners
// and routes must have been adapted.
func (r round) withholdUnused(from resource.Set) {
	if !r.facts.loadsOnDemand() {
		return
	}
	r.onDemand = map[string]references{}
	// unused has each cluster that is referred to, with false if a reference is in use.
	unused := map[string]bool{}
	note := func(refs references, waits bool) {
		for _, name := range refs.clusters {
			others, seen := unused[name]
			unused[name] = waits && !r.loaded[name] && (others || !seen)
		}
		for _, name := range refs.mirrors {
			unused[name] = false
		}
	}
	for _, listener := range r.entries[resource.ListenerType] {
		if listener.purpose == resource.ForOpenHTTP {
			for host, refs := range r.find(resource.RouteType, resource.OpenRoutes).references {
				r.onDemand[host] = refs
				note(refs, !r.loaded[host])
			}
			continue
		}
		refs := r.withRoutes(listener.references[listener.name])
		r.onDemand[listener.name] = refs
		note(refs, listener.inputs.placeholder)
	}
	from[resource.ClusterType] = slices.DeleteFunc(from[resource.ClusterType], func(c *resource.Resource) bool {
		return unused[c.Name]
	})
}

// withRoutes adds the clusters of a listener's route configurations to its references.
func (r round) withRoutes(refs references) references {
	for _, name := range refs.routes {
		for _, host := range r.find(resource.RouteType, name).references {
			refs = refs.and(host)
		}
	}
	return refs
}
