package view

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
)

// Reach is what the export and import rules let one cluster share with the other members.
type Reach struct {
	cluster model.Cluster
	members map[model.ClusterName]model.Cluster
	exports policy.ExportSet
	imports []policy.ImportRule
}

// ReachOf returns the reach that a cluster would have as a member. The zero Reach is that of no member.
func ReachOf(at *state.View, c model.Cluster) Reach {
	with := *at
	with.Clusters = map[model.ClusterName]model.Cluster{}
	maps.Copy(with.Clusters, at.Clusters)
	with.Clusters[c.Name] = c
	return Reach{
		cluster: c,
		members: with.Clusters,
		exports: policy.NewExportSet(with.ExportList()),
		imports: with.ImportList(),
	}
}

// Shared is a set of services, with the other clusters that take part and the export rules that allow it.
type Shared struct{ Services, Peers, Rules map[string]bool }

func newShared() Shared {
	return Shared{Services: map[string]bool{}, Peers: map[string]bool{}, Rules: map[string]bool{}}
}

// Beyond returns what r allows and another reach of the same cluster does not: the services whose requests the cluster
// gets if it exports them, and those that it may call.
func (r Reach) Beyond(other Reach, services []Service) (serves, calls Shared) {
	serves, calls = newShared(), newShared()
	own := r.cluster.Name
	for _, s := range services {
		note := func(to Shared, origin, importer, peer model.ClusterName) {
			rule := r.rule(origin, s.ServiceKey, importer)
			if rule != "" && other.rule(origin, s.ServiceKey, importer) == "" {
				to.Services[s.Path()] = true
				to.Peers[string(peer)] = true
				to.Rules[rule] = true
			}
		}
		for peer := range r.members {
			note(serves, own, peer, peer)
		}
		for _, o := range s.Offers {
			if !o.Unexported {
				note(calls, o.Cluster, own, o.Cluster)
			}
		}
	}
	return serves, calls
}

// rule returns the name of an export rule by which one cluster may call a service of another; empty if it may not.
func (r Reach) rule(origin model.ClusterName, service model.ServiceKey, importer model.ClusterName) string {
	rules := r.exports.About(service.Namespace)
	at := slices.IndexFunc(rules, func(rule policy.ExportRule) bool {
		return policy.Exports([]policy.ExportRule{rule}, r.members[origin], service, importer)
	})
	if at < 0 || origin == importer || !policy.Admits(r.imports, importer, origin, service) {
		return ""
	}
	return rules[at].Name
}
