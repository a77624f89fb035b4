package graph

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// place is a service or a client, written NAMESPACE/NAME, in a cluster. The cluster is empty if there is none or it is unknown.
type place struct {
	cluster model.ClusterName
	name    string
}

// index answers the questions about the facts that nodes and edges need.
type index struct {
	Facts
	clusters map[model.ClusterName]Site
	offers   map[place]Offer
	external map[string]ExternalService
	// homes are the clusters that are known to run each service, whether or not they export it.
	homes map[string][]model.ClusterName
	// serves has the service that each client's workloads serve, where the names differ.
	serves map[place]string
	// findings are by service. causes are the subjects that other findings name as their cause.
	findings map[string][]Finding
	causes   map[string]bool
}

func indexOf(f Facts) *index {
	x := &index{
		Facts: f, clusters: map[model.ClusterName]Site{}, offers: map[place]Offer{},
		external: map[string]ExternalService{}, homes: map[string][]model.ClusterName{}, findings: map[string][]Finding{}, causes: map[string]bool{},
	}
	for _, s := range f.Sites {
		x.clusters[s.Name] = s
	}
	x.indexServices()
	x.indexBackends()
	for _, finding := range f.Findings {
		x.findings[finding.Service()], x.causes[finding.Cause] = append(x.findings[finding.Service()], finding), true
	}
	return x
}

func (x *index) indexServices() {
	for _, o := range x.Offers {
		at := place{o.Cluster, o.Service}
		x.offers[at] = o
		x.addHome(at)
	}
	for _, c := range x.Calls {
		x.addHome(place{c.ServingCluster, c.Service})
	}
	for _, b := range x.Backends {
		x.addHome(place{b.Cluster, b.Service})
	}
	for _, e := range x.External {
		// A service of the federation takes precedence.
		if x.homes[e.Service] == nil {
			x.external[e.Service] = e
		}
	}
}

// indexBackends gives workloads that serve several services to the first by name: their requests must count once, and stay with one node.
func (x *index) indexBackends() {
	x.serves = map[place]string{}
	for _, b := range x.Backends {
		client := place{b.Cluster, b.Caller}
		if first, known := x.serves[client]; !known || b.Service < first {
			x.serves[client] = b.Service
		}
	}
}

func (x *index) addHome(at place) {
	if at.cluster != "" && at.name != model.OtherCalls && !x.runs(at) {
		x.homes[at.name] = append(x.homes[at.name], at.cluster)
	}
}

func (x *index) runs(at place) bool { return slices.Contains(x.homes[at.name], at.cluster) }

// client returns the node that made a pair's requests.
func (x *index) client(p model.CallPair) place {
	at := place{p.CallerCluster, p.Caller}
	if service, serves := x.serves[at]; serves && !x.runs(at) {
		at.name = service
	}
	return at
}

// unrouted reports whether a pair has the requests for which an ingress had no backend. It reports them under its own Service's name.
func unrouted(p model.CallPair) bool {
	namespace, gateway, ok := strings.Cut(p.Caller, "/ingress/")
	return ok && p.Service == namespace+"/"+model.IngressAccount(gateway)
}

// server returns the node that a pair's requests were for. Requests that reached no cluster belong to the service's only one, if it has just one.
func (x *index) server(p model.CallPair) place {
	if homes := x.homes[p.Service]; len(homes) == 1 {
		return place{homes[0], p.Service}
	}
	return place{p.ServingCluster, p.Service}
}
