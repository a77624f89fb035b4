package graph

import "github.com/hanse-mesh/hanse/api/model"

// WithRelays marks the edges that lead through relays. relaysOf returns those of a cluster. The history does not store them.
func (g Graph) WithRelays(relaysOf func(model.ClusterName) []model.ClusterName) Graph {
	relays, clusterOf := map[model.ClusterName][]model.ClusterName{}, map[string]model.ClusterName{}
	for _, c := range g.Clusters {
		relays[c.Name] = relaysOf(c.Name)
	}
	for _, n := range g.Nodes {
		clusterOf[n.ID] = n.Cluster
	}
	for i, e := range g.Edges {
		if to := clusterOf[e.To]; to != clusterOf[e.From] {
			g.Edges[i].Via = relays[to]
		}
	}
	return g
}
