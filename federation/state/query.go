package state

import (
	"cmp"
	"hash/crc32"
	"maps"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// CheckToken finds the token that the credential names and checks its secret, kind, revocation and end. Its error is an *Error with
// the code Denied.
func (v *View) CheckToken(id string, secretHash []byte, kind model.TokenKind, now time.Time) (model.Token, error) {
	t, err := v.credential(id, secretHash, kind)
	if err != nil {
		return model.Token{}, err
	}
	if err := checkExpiry(t, now); err != nil {
		return model.Token{}, err
	}
	return t, nil
}

// Voters counts the nodes that are not replicas.
func (v *View) Voters() int {
	voters := 0
	for _, n := range v.Nodes {
		if !n.Replica {
			voters++
		}
	}
	return voters
}

// ClusterByTrustDomain finds the member that owns the trust domain.
func (v *View) ClusterByTrustDomain(trustDomain string) (model.Cluster, bool) {
	for _, c := range v.Clusters {
		if c.TrustDomain == trustDomain {
			return c, true
		}
	}
	return model.Cluster{}, false
}

// NodeList returns the nodes sorted by name.
func (v *View) NodeList() []model.Node { return sorted(v.Nodes) }

// NodesFor returns the nodes in the order in which a cluster's agent tries them. In a large federation it begins at a different node for each cluster, because
// the work of one node for all sessions would grow with their square.
func (v *View) NodesFor(cluster model.ClusterName) []model.Node {
	const few = 20
	all := v.NodeList()
	if len(v.Clusters) <= few || len(all) == 0 {
		return all
	}
	first := crc32.ChecksumIEEE([]byte(cluster)) % uint32(len(all)) //nolint:gosec // There are few nodes.
	return slices.Concat(all[first:], all[:first])
}

// ClusterList returns the members sorted by name.
func (v *View) ClusterList() []model.Cluster { return sorted(v.Clusters) }

// TokenList returns the tokens sorted by id.
func (v *View) TokenList() []model.Token { return sorted(v.Tokens) }

// FailoverList returns the failover policies sorted by name.
func (v *View) FailoverList() []policy.FailoverPolicy { return v.Failover.Values() }

// ExportList returns the export rules sorted by name, with their cluster labels resolved.
func (v *View) ExportList() []policy.ExportRule {
	return policy.ResolveExports(v.Exports.Values(), v.ClusterList())
}

// ImportList returns the import rules sorted by name, with their cluster labels resolved.
func (v *View) ImportList() []policy.ImportRule {
	return policy.ResolveImports(v.Imports.Values(), v.ClusterList())
}

// BindingList returns the role bindings sorted by name.
func (v *View) BindingList() []policy.RoleBinding { return v.Bindings.Values() }

// ProviderList returns the identity providers sorted by name.
func (v *View) ProviderList() []policy.IdentityProvider { return v.Providers.Values() }

func sorted[K cmp.Ordered, V any](m map[K]V) []V {
	out := make([]V, 0, len(m))
	for _, k := range slices.Sorted(maps.Keys(m)) {
		out = append(out, m[k])
	}
	return out
}
