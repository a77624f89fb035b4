package xds

import (
	"slices"
	"strings"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// upstreamPrefix begins the names of the listeners of declared upstreams.
const upstreamPrefix = "upstream|"

// declaredUpstreams adds a listener for each upstream that a workload has declared.
func declaredUpstreams(b *builder, w *snapshot.Workload, c client) {
	for _, call := range w.Calls {
		sp, name := b.port(call.SNI), upstreamPrefix+call.Bind
		switch at, err := parseBind(call.Bind); {
		case sp == nil:
			b.problem("upstream "+call.Bind, "%s is not reachable from this cluster", call.SNI)
		case err != nil:
			b.problem("upstream "+call.Bind, "%v", err)
		case b.offer(sp, c) && b.claim(at, name):
			denied := b.guardsOf(sp.From(c.consumer)).deny(w.SPIFFEID(b.site().trustDomain))
			use(b, upstreamListener{name: name, at: at, sni: sp.SNI, consumer: c.consumer, denied: denied})
			b.offerBackends(sp, c)
		}
	}
}

// upstreamListener is a listener at which applications reach one service port. If the port has HTTPRoutes, or had some, its routes are a resource of their own,
// so that a change applies to the next request on an open connection.
type upstreamListener struct {
	name          string
	at            address
	sni, consumer string
	// denied is the result of sessionGuards.deny.
	denied bool
}

func (l upstreamListener) build(b *builder) none {
	sp := b.port(l.sni).From(l.consumer)
	b.add(resource.ListenerType, callListener(l.name, l.at, sp, marked(b.serversOf(sp), l.denied)))
	if sp.Routed || routed(sp) {
		use(b, upstreamRoutes{l.sni, l.consumer})
	}
	return none{}
}

type upstreamRoutes struct{ sni, consumer string }

func (r upstreamRoutes) build(b *builder) none {
	b.add(resource.RouteType, resource.Encode(r.sni, callConfig(b.port(r.sni).From(r.consumer))))
	return none{}
}

// offer adds the cluster and endpoints of a service port, and reports whether requests can be sent there.
func (b *builder) offer(sp *snapshot.ServicePort, c client) (ok bool) {
	if sp.External == nil {
		ok = use(b, upstream{sni: sp.SNI, from: c.from, kubeProxy: c.transparent && sp.Affinity})
	} else {
		ok = b.permitted(sp, c) && use(b, externalUpstream{sni: sp.SNI, from: c.from})
	}
	if ok {
		b.observe(sp)
	}
	return ok
}

// offerBackends adds the clusters to which the rules of a port send or mirror requests. Backends of weight 0 are included: they may get a share at any time.
func (b *builder) offerBackends(sp *snapshot.ServicePort, c client) {
	sp = sp.From(c.consumer)
	for i := range sp.Rules {
		for _, to := range slices.Concat(sp.Rules[i].Backends, sp.Rules[i].Mirrors) {
			b.offerBackend(to, c)
		}
	}
}

// offerBackend is offer for a backend of a rule.
func (b *builder) offerBackend(to snapshot.Backend, c client) bool {
	backend := b.port(to.SNI)
	ok := backend != nil && b.offer(backend, c)
	if ok && len(to.Clusters) > 0 && backend.External == nil {
		use(b, upstreamPart{to.SNI, c.from, listOf(to.Clusters)})
	}
	return ok
}

// upstream is the cluster of a service port of the federation, with its endpoints for clients in a locality. It returns whether there is such a cluster.
type upstream struct {
	sni  string
	from model.Locality
	// kubeProxy is set for clients that leave session affinity to kube-proxy where they can.
	kubeProxy bool
}

func (u upstream) build(b *builder) bool {
	sp := use(b, endpointsInput{u.sni})
	if sp.Vacant {
		return true // Its rules lead to other clusters.
	}
	if len(sp.Identities)+len(sp.Terminators) == 0 && !sp.Plain {
		b.serviceProblem(sp.Service, "no server identity is known for %s, so its servers cannot be verified", sp.SNI)
		return false
	}
	kinds := b.kindsOf(sp)
	if kinds.missing {
		b.serviceProblem(sp.Service, "no trust bundle is available for the trust domains that serve %s", sp.SNI)
	}
	if kinds.none() {
		return false
	}
	local, _ := sp.For(u.from)
	kinds = b.ifLost(kinds, sp, local.Assignment)
	c, endpoints := serviceCluster(sp, kinds), kinds.of(local.Assignment)
	b.allowRefusals(c, sp, local.Assignment)
	if u.kubeProxy && b.kubeProxyCanPick(sp) {
		endpoints = byKubeProxy(c, sp, endpoints)
	}
	cluster := resource.Encode(sp.SNI, withConnect(c, endpoints))
	b.add(resource.ClusterType, cluster)
	assignment := assignmentResource(sp.SNI, cluster.Version, endpoints, b.checkedAs(sp, kinds))
	b.add(resource.EndpointType, assignment)
	b.shiftable = &shiftable{
		sni: sp.SNI, cluster: cluster, pick: kinds.of, name: b.checkedAs(sp, kinds), own: b.site().cluster,
	}
	return true
}

// upstreamPart is a further cluster for the endpoints of a service port that some member clusters have.
type upstreamPart struct {
	sni      string
	from     model.Locality
	clusters list
}

func (u upstreamPart) build(b *builder) none {
	clusters := u.clusters.items()
	b.offerVariant(clusterVariant{
		name: clusterOf(snapshot.Backend{SNI: u.sni, Clusters: clusters}), sni: u.sni, from: u.from,
		pick: func(a route.Assignment) route.Assignment { return inClusters(a, clusters) },
	})
	return none{}
}

// clusterVariant is a further cluster for a service port.
type clusterVariant struct {
	name, sni string
	from      model.Locality
	// change, if set, edits the variant's copy of the port's own cluster.
	change func(*clusterv3.Cluster)
	// pick, if set, selects some of the endpoints.
	pick func(route.Assignment) route.Assignment
	// lasting keeps the cluster from being replaced when the service gets a second workload.
	lasting bool
}

func (b *builder) offerVariant(v clusterVariant) {
	name, sni, pick := v.name, v.sni, v.pick
	if pick == nil {
		pick = func(a route.Assignment) route.Assignment { return a }
	}
	sp := use(b, endpointsInput{sni})
	local, _ := sp.For(v.from)
	kinds := b.ifLost(b.kindsOf(sp), sp, pick(local.Assignment))
	kinds.alone = kinds.alone && !v.lasting
	c := serviceCluster(sp, kinds)
	c.Name = name
	if variant, ok := strings.CutPrefix(name, sni); ok {
		c.AltStatName += variant // The meter matches the counters of a cluster and of its endpoints by this name.
	}
	if v.change != nil {
		v.change(c)
	}
	endpoints := pick(kinds.of(local.Assignment))
	cluster := resource.Encode(name, withConnect(c, endpoints))
	b.add(resource.ClusterType, cluster)
	b.add(resource.EndpointType, assignmentResource(name, cluster.Version, endpoints, b.checkedAs(sp, kinds)))
	b.shiftable = &shiftable{
		sni: sni, cluster: cluster, name: b.checkedAs(sp, kinds),
		pick: func(a route.Assignment) route.Assignment { return pick(kinds.of(a)) },
	}
}
