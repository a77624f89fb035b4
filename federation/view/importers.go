package view

import (
	"encoding/binary"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// importers tells which clusters may call which services, as policy.Exports and policy.Admits decide it. Services that the same rules cover have the same
// importers. These are found once, so that a look at all services does not cost the number of services times that of clusters. It is used by one goroutine.
type importers struct {
	members []model.Cluster
	exports []policy.ExportRule
	takes   []policy.ImportRule
	// selecting has the positions of the export rules by service; from has those of the import rules that are about an exporting cluster at all.
	selecting map[model.ServiceKey][]int
	from      map[model.ClusterName][]int
	// found holds the importers by exporting cluster and rules that cover a service.
	found map[covered][]model.ClusterName
}

func (i *importers) index() {
	i.selecting = map[model.ServiceKey][]int{}
	for n, r := range i.exports {
		for _, k := range (policy.Target{Namespaces: r.Spec.Namespaces, Services: r.Spec.Services}).Keys() {
			i.selecting[k] = append(i.selecting[k], n)
		}
	}
}

// covered names services of one cluster that the same rules cover.
type covered struct {
	origin model.ClusterName
	rules  string
}

func newImporters(members []model.Cluster, exports []policy.ExportRule, takes []policy.ImportRule) *importers {
	i := &importers{members: members, exports: exports, takes: takes, from: map[model.ClusterName][]int{}, found: map[covered][]model.ClusterName{}}
	i.index()
	return i
}

// of returns the other clusters that may call a service of origin, by name. Callers share the list.
func (i *importers) of(origin model.Cluster, service model.ServiceKey) []model.ClusterName {
	about, known := i.from[origin.Name]
	if !known {
		about = i.about(origin.Name)
		i.from[origin.Name] = about
	}
	var opening []policy.ExportRule
	var rules []byte
	for _, k := range policy.WithWildcards(service) {
		for _, n := range i.selecting[k] {
			if r := i.exports[n]; r.Spec.Opens(origin.Name, service) {
				opening, rules = append(opening, r), binary.AppendUvarint(rules, uint64(n)+1)
			}
		}
	}
	if len(opening) == 0 || !policy.NamespaceAllowed(origin, service.Namespace) {
		return []model.ClusterName{}
	}
	rules = append(rules, 0)
	for _, n := range about {
		if i.takes[n].Spec.Covers(origin.Name, service) {
			rules = binary.AppendUvarint(rules, uint64(n)+1)
		}
	}
	at := covered{origin.Name, string(rules)}
	out, known := i.found[at]
	if !known {
		out = i.find(origin, service, opening)
		i.found[at] = out
	}
	return out
}

func (i *importers) about(origin model.ClusterName) (out []int) {
	for n, r := range i.takes {
		if policy.EnforcedAt(r.Spec.From, origin) {
			out = append(out, n)
		}
	}
	return out
}

// find asks the rules themselves. opening are the export rules that open the service.
func (i *importers) find(origin model.Cluster, service model.ServiceKey, opening []policy.ExportRule) []model.ClusterName {
	out := []model.ClusterName{}
	for _, m := range i.members {
		if m.Name != origin.Name && policy.Exports(opening, origin, service, m.Name) && policy.Admits(i.takes, m.Name, origin.Name, service) {
			out = append(out, m.Name)
		}
	}
	return out
}
