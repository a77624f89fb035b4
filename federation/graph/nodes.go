package graph

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

const mostProblems = 5

// node is a Node under construction.
type node struct {
	Node
	inbound sum
	// services holds the names of the services that it stands for.
	services map[string]bool
	// focused is set if the query names its service.
	focused bool
}

// blank returns the node that a place belongs to, with only its identity filled in.
func blank(at place, by Grouping) Node {
	if at.name == model.OtherCalls {
		return Node{ID: model.OtherCalls, Kind: Other}
	}
	n := Node{Kind: Client, ID: at.name + "/"}
	n.Namespace, n.Name, _ = strings.Cut(at.name, "/")
	if model.IsIngressCaller(at.name) {
		n.Kind = Ingress
	}
	switch {
	case by == ByCluster:
		n.ID, n.Cluster = string(at.cluster)+"/"+at.name, at.cluster
	case by == ByNamespace && at.name != "":
		n.ID, n.Kind, n.Name = n.Namespace, Namespace, ""
	case n.Name != "":
		n.ID = at.name
	}
	return n
}

// describe adds what is known of a place, apart from its traffic, to its node.
func (x *index) describe(n *node, at place) {
	if x.clusters[at.cluster].Missing != "" {
		n.State = worse(n.State, Unknown)
	}
	lost := x.clusters[at.cluster].Lost
	if lost {
		n.State = Error
	}
	if offer, exported := x.offers[at]; exported {
		ready, total := offer.Ready, offer.Total
		if lost {
			ready = 0
		}
		n.Exported, n.Ready, n.Total = true, n.Ready+ready, n.Total+total
		if ready == 0 && total > 0 {
			n.State = worse(n.State, Warning)
		}
	}
	for _, f := range x.findings[at.name] {
		if x.concerns(f, at) {
			n.addProblem(f, x.causes[f.Subject])
		}
	}
	if n.Rollout == nil && n.Kind != Namespace {
		n.Rollout = x.rollout(at)
	}
}

// concerns reports whether a finding about a service applies to one of its places. One that names none of the service's clusters applies to all.
func (x *index) concerns(f Finding, at place) bool {
	return at.cluster == "" || slices.Contains(f.Clusters, at.cluster) ||
		!slices.ContainsFunc(f.Clusters, func(c model.ClusterName) bool { return x.runs(place{c, at.name}) })
}

func (n *node) addProblem(f Finding, causesOthers bool) {
	n.State, n.Origin = worse(n.State, State(f.Severity)), n.Origin || causesOthers && f.Cause == ""
	if !slices.Contains(n.Problems, f.Problem) {
		n.Problems = append(n.Problems, f.Problem)
	}
}

// markService records that a place is a service, and not only a client.
func (x *index) markService(n *node, at place) {
	n.services[at.name] = true
	if n.Kind != Client {
		return
	}
	n.Kind = Service
	if _, external := x.external[at.name]; external {
		n.Kind = External
	}
}

func (n *node) state() State { return worse(n.State, n.inbound.state()) }

func (n *node) finish(seconds int) Node {
	n.Traffic, n.State = n.inbound.traffic(seconds), n.state()
	if n.Kind == Namespace {
		n.Services = len(n.services)
	}
	slices.SortStableFunc(n.Problems, func(a, b Problem) int { return State(b.Severity).rank() - State(a.Severity).rank() })
	n.Problems = n.Problems[:min(len(n.Problems), mostProblems)]
	return n.Node
}

// rollout returns the part that a place has in a rollout; nil if it has none.
func (x *index) rollout(at place) *Rollout {
	for _, v := range x.Versions {
		if v.Service == at.name && (len(v.Clusters) == 0 || slices.Contains(v.Clusters, string(at.cluster))) {
			return &v.Rollout
		}
	}
	return nil
}
