package state

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Audience selects the policies that can apply to one cluster. The zero value selects all.
type Audience struct {
	cluster model.ClusterName
	// namespaces are those whose services the cluster may serve or call.
	namespaces namespaceSet
}

// namespaceSet is a set of namespaces, in which policy.Any stands for all.
type namespaceSet map[string]bool

func (s namespaceSet) add(namespaces []string) {
	for _, namespace := range namespaces {
		s[namespace] = true
	}
}

// overlaps reports whether the set has one of some namespaces; none are all.
func (s namespaceSet) overlaps(namespaces []string) bool {
	has := func(namespace string) bool { return namespace == policy.Any || s[namespace] }
	return s[policy.Any] || len(namespaces) == 0 || slices.ContainsFunc(namespaces, has)
}

// AudienceOf returns the audience of a member that has workloads or services in the local namespaces.
func (v *View) AudienceOf(c model.Cluster, local []string) Audience {
	own := namespaceSet{}
	own.add(c.ExportNamespaces)
	own.add(local)
	if own[policy.Any] {
		return Audience{cluster: c.Name, namespaces: namespaceSet{policy.Any: true}}
	}
	reached := v.importable(c)
	maps.Copy(reached, own)
	mayCall := func(client policy.ExternalCaller) bool {
		return policy.EnforcedAt(client.Clusters, c.Name) && own.overlaps(client.Namespaces)
	}
	for _, s := range v.ledger.summaries.Of(string(policy.KindExternalService)).All() {
		if slices.ContainsFunc(s.clients, mayCall) {
			reached.add(s.namespaces)
		}
	}
	// A route makes its parent's name callable wherever one of its backends is.
	routed := maps.Clone(reached)
	for kind, summaries := range v.ledger.summaries.kinds.All() {
		if !policy.Kind(kind).IsRoute() {
			continue
		}
		for _, s := range summaries.All() {
			if len(s.namespaces) > 1 && reached.overlaps(s.namespaces) {
				routed.add(s.namespaces)
			}
		}
	}
	return Audience{cluster: c.Name, namespaces: routed}
}

// AudienceDependsOn reports whether a change can alter the result of AudienceOf.
func AudienceDependsOn(c Change) bool {
	kind := policy.Kind(c.Kind)
	if kind.IsRoute() {
		return len(c.NamespacesBefore) > 1 || len(c.NamespacesAfter) > 1
	}
	return c.Kind == model.KindCluster ||
		kind == policy.KindExportRule || kind == policy.KindImportRule || kind == policy.KindExternalService
}

// importable returns the namespaces that an export rule opens to a cluster, and that its import rules admit.
func (v *View) importable(c model.Cluster) namespaceSet {
	opened := namespaceSet{}
	for _, r := range v.Exports.All() {
		if policy.SelectsCluster(r.Spec.To, c) {
			opened.add(r.Spec.Namespaces)
		}
	}
	admitted := namespaceSet{}
	for _, r := range v.Imports.All() {
		if policy.SelectsCluster(r.Spec.To, c) {
			admitted.add(r.Spec.Namespaces)
		}
	}
	switch {
	case len(admitted) == 0 || admitted[policy.Any]:
		return opened
	case opened[policy.Any]:
		return admitted
	}
	maps.DeleteFunc(opened, func(namespace string, _ bool) bool { return !admitted[namespace] })
	return opened
}

// Equal reports whether two audiences select the same policies.
func (a Audience) Equal(other Audience) bool {
	return a.cluster == other.cluster && maps.Equal(a.namespaces, other.namespaces)
}

// HasAllNamespaces reports whether further local namespaces would add no policy.
func (a Audience) HasAllNamespaces() bool { return a.cluster == "" || a.namespaces[policy.Any] }

// Gets reports whether a policy of a view is for the audience. A cluster can start a workload in any namespace, also
// while it reaches no node, so it gets all policies that would protect or confine that workload in advance.
func (a Audience) Gets(v *View, ref model.Ref) bool {
	kind := policy.Kind(ref.Kind)
	if a.cluster == "" || a.HasAllNamespaces() && kind != policy.KindEnrolmentRule {
		return true
	}
	s := v.ledger.summaries.At(ref)
	switch {
	case s.owner == a.cluster:
		// Its agent compares the policy with the object.
		return true
	case kind == policy.KindEnrolmentRule:
		return policy.EnforcedAt(s.clusters, a.cluster)
	case kind.IsRoute(), kind == policy.KindTrafficPolicy:
		return a.namespaces.overlaps(s.namespaces)
	case kind.Guards():
		// A client's agent explains the decisions of the serving clusters.
		return policy.EnforcedAt(s.clusters, a.cluster) || a.namespaces.overlaps(s.namespaces)
	}
	return true
}
