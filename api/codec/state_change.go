package codec

import (
	"slices"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
)

// ApplyStateChange returns the state to which a change leads. Neither argument is changed, and their objects are shared.
func ApplyStateChange(from *hansev1.State, c *hansev1.StateChange) *hansev1.State {
	now, gone := c.GetNow(), map[model.Ref]bool{}
	for _, r := range c.GetRemoved() {
		gone[model.Ref{Kind: r.GetKind(), Name: r.GetName()}] = true
	}
	out := &hansev1.State{Index: now.GetIndex(), Version: now.GetVersion(), Federation: from.GetFederation(), EndedCas: from.GetEndedCas()}
	out.Nodes = replaced(from.GetNodes(), now.GetNodes(), gone, func(n *hansev1.Node) model.Ref { return model.Ref{Kind: model.KindNode, Name: n.GetName()} })
	out.Clusters = replaced(from.GetClusters(), now.GetClusters(), gone, func(n *hansev1.Cluster) model.Ref {
		return model.Ref{Kind: model.KindCluster, Name: n.GetName()}
	})
	out.Bundles = replaced(from.GetBundles(), now.GetBundles(), gone, func(b *hansev1.SignedBundle) model.Ref {
		content, err := UnmarshalBundle(b.GetStatement())
		if err != nil {
			// Whoever reads the state says what is wrong with it.
			return model.Ref{}
		}
		return model.Ref{Kind: model.KindTrustDomain, Name: content.TrustDomain}
	})
	out.Policies = replaced(from.GetPolicies(), now.GetPolicies(), gone, func(p *hansev1.Policy) model.Ref { return model.Ref{Kind: p.GetKind(), Name: p.GetName()} })
	out.SelectedFor = from.GetSelectedFor()
	trusted := from
	if len(now.GetNodes()) > 0 || slices.ContainsFunc(c.GetRemoved(), func(r *hansev1.RemovedObject) bool { return r.GetKind() == model.KindNode }) {
		trusted = now
	}
	out.Root, out.FormerRoots = trusted.GetRoot(), trusted.GetFormerRoots()
	out.Authorities, out.AuthoritiesSince, out.RetiredAuthorities = trusted.GetAuthorities(), trusted.GetAuthoritiesSince(), trusted.GetRetiredAuthorities()
	if len(now.GetClusters()) > 0 || slices.ContainsFunc(c.GetRemoved(), func(r *hansev1.RemovedObject) bool { return r.GetKind() == model.KindCluster }) {
		out.EndedCas = now.GetEndedCas()
	}
	return out
}

// replaced returns the objects without those that are gone, and with the changed ones in place of the old.
func replaced[T any](old, changed []T, gone map[model.Ref]bool, ref func(T) model.Ref) []T {
	if len(changed) == 0 && len(gone) == 0 {
		return old
	}
	next := make(map[model.Ref]bool, len(changed))
	for _, o := range changed {
		next[ref(o)] = true
	}
	out := make([]T, 0, len(old)+len(changed))
	for _, o := range old {
		if r := ref(o); !gone[r] && !next[r] {
			out = append(out, o)
		}
	}
	return append(out, changed...)
}
