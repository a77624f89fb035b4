package state

import (
	"cmp"
	"encoding/json"
	"hash/crc32"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/trust/bundle"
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

// CommandVersion is the newest command version that may be written: every node can apply it, and the operator has committed to the upgrade that brought it.
// Before there are nodes, it is this build's.
func (v *View) CommandVersion() uint32 {
	return min(model.CommandVersion, v.lowestCommand())
}

// lowestCommand does not depend on the build: what Apply decides by it is the same everywhere.
func (v *View) lowestCommand() uint32 {
	lowest := uint32(math.MaxUint32)
	for _, n := range v.Nodes {
		lowest = min(lowest, n.CommandMax)
	}
	return lowest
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

// Versioned returns the entry with the command version that it needs, while common is the newest that may be written. It fails when the entry needs a newer one.
func (e Entry) Versioned(common uint32) (Entry, error) {
	if c, commits := e.Command.(CommitUpgrade); commits {
		common = max(common, c.Version)
	}
	if c, leaves := e.Command.(RemoveCluster); leaves && common < endedCAs {
		// The end of its CA is dropped while some node does not know of such: the cluster leaves all the same.
		e.Command = RemoveCluster{Name: c.Name}
	}
	e.Version = versionOf(e.Command)
	if len(e.Expect) > 0 {
		e.Version = max(e.Version, recorded)
	}
	if common < KeyedRequests {
		// The key of a request is dropped while some node does not support keys.
		e.Request = Request{}
	}
	if e.Request.Key != nil {
		e.Version = max(e.Version, KeyedRequests)
	}
	if common < ChangeHistory {
		// Older nodes keep no history, and all nodes must have the same one.
		e.Namespaces = nil
	}
	if len(e.Namespaces) > 0 {
		e.Version = max(e.Version, ChangeHistory)
	}
	if e.Version > common {
		return e, refuse(Conflict, "command %T needs version %d and the federation still writes %d: upgrade all nodes first, then run 'hanse upgrade commit'", e.Command, e.Version, common)
	}
	if e.Version = max(e.Version, min(common, recorded)); e.Version < recorded {
		e.Actor = model.Actor{}
	}
	return e, nil
}

// versionOf returns the lowest command version that has the command with all its fields.
func versionOf(command Command) uint32 {
	if needsTeamsVersion(command) {
		return teamsVersion
	}
	var node model.Node
	switch c := command.(type) {
	case PutAuthority, CertifyAuthorities:
		return nodeAuthorities
	case NewGossipKey, NextGossipRing, GossipRingTaken, RenewNodeKeys, RenewAgentKey, ReplaceAgentKey:
		return keyRotations
	case PutAgentLease:
		return agentLeases
	case UndoChange:
		return ChangeHistory
	case ConfirmCA:
		return model.CACommands
	case PutBundle:
		// Older nodes would not follow the cross-certificates, and decide differently.
		if b, _ := bundle.Parse(c.Bundle); len(b.CrossCertificates) > 0 {
			return model.CACommands
		}
	case RecordDeed:
		if c.Ref.Kind == model.KindClusterCA {
			return model.CACommands
		}
		if c.Ref.Kind == model.KindTap {
			return auditedTaps
		}
		return 4
	case CommitUpgrade:
		return max(c.Version, upgradeCommits)
	case PutBack:
		return putsBack
	case SetNodeRole:
		return nodeRoles
	case RemoveCluster:
		if len(c.CAEnd) > 0 {
			return endedCAs
		}
	case ApplyPolicies:
		return versionOfSet(c)
	case PutPolicy:
		return versionOfPolicy(c)
	case DeletePolicy:
		if policy.Kind(c.Kind) == policy.KindImportRule {
			return 4
		}
		if !isPolicy(c.Kind, 0) {
			return anyKind
		}
		if k := policy.Kind(c.Kind); k == policy.KindRoleBinding || k == policy.KindIdentityProvider {
			return 3
		}
	case CreateToken:
		if c.Token.Owner != "" {
			return TokenOwners
		}
		if c.Token.Role != "" || len(c.Token.Namespaces) > 0 || c.Token.Label != "" {
			return 3
		}
	case PutNode:
		node = c.Node
	case RedeemNodeToken:
		node = c.Node
	}
	if node.Replica {
		return 2
	}
	return 1
}

// versionOfPolicy returns the lowest command version that has a policy's kind and fields.
func versionOfPolicy(c PutPolicy) uint32 {
	if policy.Kind(c.Kind) == policy.KindImportRule {
		return 4
	}
	authorization, extended := extendedAuthorization(c)
	if authorization.Spec.NeedsProtocol8() {
		return anonymousRules
	}
	if namesForeign(c) {
		return foreignDomains
	}
	if extended {
		return extendedRules
	}
	if policy.Kind(c.Kind) == policy.KindRollout {
		if d, _ := readDocument[policy.RolloutSpec](c); d.Spec.AllowDifferentPolicies {
			return unequalRollouts
		}
	}
	if !isPolicy(c.Kind, 0) {
		return anyKind
	}
	if policy.Kind(c.Kind) == policy.KindFailoverPolicy {
		switch d, _ := readDocument[policy.FailoverPolicySpec](c); {
		case d.Spec.ShiftsSlow():
			return slowShifts
		case d.Spec.NeedsWriterProtocol():
			return singleWriters
		case d.Spec.Extended():
			return failoverSteps
		}
	}
	if policy.Kind(c.Kind) == policy.KindRoleBinding {
		if d, _ := readDocument[policy.RoleBindingSpec](c); slices.ContainsFunc(d.Spec.Subjects, isCluster) {
			return clusterSubjects
		}
	}
	if policy.Kind(c.Kind) == policy.KindIdentityProvider {
		if d, _ := readDocument[policy.IdentityProviderSpec](c); d.Spec.JWKSRoots != "" {
			return keyRoots
		}
	}
	// Whether there are labels does not show from outside: the whole document is read.
	d, _ := readDocument[json.RawMessage](c)
	if k := policy.Kind(c.Kind); k == policy.KindRoleBinding || k == policy.KindIdentityProvider || len(d.Labels) > 0 {
		return 3
	}
	return 1
}

// unequalRollouts is the first command version with RolloutSpec.AllowDifferentPolicies.
const unequalRollouts = 6

// singleWriters is the first command version with active, paused, unready and shift in failover policies.
const singleWriters = 7

// slowShifts is the first command version with shiftSlow in failover policies.
const slowShifts = 8

func isCluster(s policy.Subject) bool { return s.Kind == policy.SubjectCluster }

// versionOfSet returns the version of the newest of its documents, and at least that of sets.
func versionOfSet(set ApplyPolicies) uint32 {
	version := uint32(3)
	for _, p := range set.Put {
		version = max(version, versionOf(p))
	}
	for _, d := range set.Delete {
		version = max(version, versionOf(d))
	}
	return version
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
