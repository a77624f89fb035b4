package view

import (
	"cmp"
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/api/policy/lint"
	"github.com/hanse-mesh/hanse/federation/state"
)

// Policies are the decoded policies of one version of the state. The zero value has none.
type Policies struct {
	Set   policy.Set
	State *state.View
}

// At returns the policies of another version, newer or older. It decodes only those that differ.
func (p Policies) At(now *state.View) Policies {
	before := cmp.Or(p.State, &state.View{})
	for ref := range now.Documents.Changed(before.Documents) {
		if policy.Kind(ref.Kind).Known() {
			p.Set = p.Set.Store(ref, now.Object(ref))
		}
	}
	p.Set = follow(p.Set, now.Failover, before.Failover)
	p.Set = follow(p.Set, now.Exports, before.Exports)
	p.Set = follow(p.Set, now.Imports, before.Imports)
	p.Set = follow(p.Set, now.Bindings, before.Bindings)
	return Policies{Set: follow(p.Set, now.Providers, before.Providers), State: now}
}

// follow applies the changes of one of the original kinds, which the state holds decoded.
func follow[P policy.Policy](s policy.Set, now, before state.Map[P]) policy.Set {
	for name := range now.Changed(before) {
		if p, exists := now.Get(name); exists {
			s = s.With(policy.DocumentOf(p))
		} else {
			s = s.Store(model.Ref{Kind: string(policy.KindOf[P]()), Name: name}, nil)
		}
	}
	return s
}

// Index returns the clusters' catalog, indexed for linting. It reads every record, but no policy.
func (v *View) Index() lint.Catalog {
	return CatalogOf(v.Clusters(), v.services(nil, nil))
}

// CatalogOf indexes what clusters publish. others are services that are known in other ways.
func CatalogOf(clusters []Cluster, services []Service, others ...policy.Export) lint.Catalog {
	out := lint.Catalog{Exposure: policy.Exposure{Unmeshed: map[model.ClusterName][]string{}}, Exporters: map[model.ServiceKey][]model.ClusterName{}}
	own, labels, exports := map[string]bool{}, map[string]bool{}, slices.Clone(others)
	place := func(l model.Locality) {
		if own[l.Region] = true; l.NodeRegion != "" {
			labels[l.NodeRegion] = true
		}
	}
	for _, c := range clusters {
		for _, g := range c.Gateways {
			place(g.Locality)
		}
		if c.Status != nil && c.Status.Kubernetes {
			out.Exposure.Kubernetes = append(out.Exposure.Kubernetes, c.Name)
			if c.Status.UnmeshedKnown {
				out.Exposure.Unmeshed[c.Name] = c.Status.Unmeshed
			}
		}
	}
	for _, s := range services {
		for _, o := range s.Offers {
			out.Exporters[s.ServiceKey] = append(out.Exporters[s.ServiceKey], o.Cluster)
			exports = append(exports, policy.Export{Service: s.ServiceKey, Cluster: o.Cluster, Ports: o.Ports})
			for _, c := range slices.Concat(o.Capacity, o.Terminated) {
				place(c.Locality)
			}
			if len(o.Terminated) > 0 {
				out.Exposure.Add(policy.PlainService{Cluster: o.Cluster, Service: s.ServiceKey, Ports: o.Ports})
			}
		}
	}
	out.Services, out.Regions, out.NodeRegions = policy.NewServiceIndex(exports), slices.Sorted(maps.Keys(own)), slices.Sorted(maps.Keys(labels))
	return out
}
