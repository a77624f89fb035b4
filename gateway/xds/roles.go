package xds

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// part adds some sections to the configuration of a workload's Envoy.
type part func(*builder, *snapshot.Workload, client)

// roles lists the parts of each role's configuration. Where two listeners have one address, the earlier part gets it.
var roles = map[model.ProxyRole][]part{
	model.RoleSidecar:         {declaredUpstreams, openUpstreams, learnedUpstreams, inbound, podInbound, proxiedGateways, observation},
	model.RoleGateway:         {eastWest, relayEnds, observation},
	model.RoleEgress:          {clusterEgress, proxiedGateways, observation},
	model.RoleNamespaceEgress: {namespaceEgress, proxiedGateways, observation},
	model.RoleIngress:         {ingress, proxiedGateways, observation},
}

// proxy is the root section of a workload's Envoy.
type proxy struct{ id string }

type proxyResult struct {
	known bool
	// denials is the result of the section of that name.
	denials map[string]string
	// shifted is the result of shiftedInput.
	shifted map[string]route.Assignment
}

func (p proxy) build(b *builder) proxyResult {
	w := use(b, workloadInput(p))
	// Without its destinations, a capturing proxy would lose the listeners that it has learned.
	if w == nil || w.Capture != nil && w.Capture.Destinations == nil {
		b.problem("workload "+p.id, "is not registered in this cluster")
		return proxyResult{}
	}
	denied := use(b, denials{w.Locality, w.Namespace, w.ServiceAccount})
	c := client{from: w.Locality, denied: listOf(slices.Sorted(maps.Keys(denied)))}
	c.consumer = use(b, consumerInput{snapshot.ClientNamespace(&w.Workload)})
	c.transparent = w.CapturesPod()
	for _, add := range roles[w.Role()] {
		add(b, w, c)
	}
	return proxyResult{known: true, denials: denied, shifted: use(b, shiftedInput{p.id})}
}

// client is all that the sections for upstream services know of an Envoy. Envoys that agree in it share those sections, so it holds no name or identity.
type client struct {
	from model.Locality
	// denied are the SNIs of the ports outside the federation that the Envoy must not reach.
	denied list
	// consumer is the namespace of its applications, if that has consumer routes.
	consumer string
	// transparent is set for the sidecar of a captured pod. It keeps its streams when Services come and go, has the
	// session affinity of kube-proxy, and reports rejected connections.
	transparent bool
}

// denials returns, by SNI, why the workloads of a service account must not reach ports outside the federation.
type denials struct {
	from               model.Locality
	namespace, account string
}

func (d denials) build(b *builder) map[string]string {
	out, s := map[string]string{}, b.site()
	for _, sp := range use(b, externalsInput{}) {
		if reason := sp.KeptOut(s.cluster, s.trustDomain, model.Workload{Locality: d.from, Namespace: d.namespace, ServiceAccount: d.account}); reason != "" {
			out[sp.SNI] = reason
		}
	}
	return out
}
