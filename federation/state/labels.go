package state

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// teamsVersion is the first command version with cluster labels and limited reads. Older nodes would drop both, and
// so let a limited token read everything.
const teamsVersion = 8

// LabelCluster replaces the labels of a member.
type LabelCluster struct {
	Name   model.ClusterName
	Labels map[string]string
}

func (LabelCluster) isCommand() {}

func (s *State) labelCluster(c LabelCluster) (bool, error) {
	held, member := s.view.Clusters[c.Name]
	if !member {
		return false, refuse(NotFound, "there is no cluster %.80q", c.Name)
	}
	if err := model.ValidateClusterLabels(c.Labels); err != nil {
		return false, refuse(Invalid, "%v", err)
	}
	if maps.Equal(held.Labels, c.Labels) {
		return false, nil
	}
	held.Labels = c.Labels
	s.putMember(held)
	return true, nil
}

// needsTeamsVersion reports whether a command has cluster labels or limits reads.
func needsTeamsVersion(command Command) bool {
	switch c := command.(type) {
	case LabelCluster:
		return true
	case CreateToken:
		return c.Token.LimitReads || len(c.Token.ClusterLabels) > 0
	case PutBack:
		return slices.ContainsFunc(c.Clusters, func(f FormerCluster) bool { return len(f.Labels) > 0 })
	case PutPolicy:
		switch c.Kind {
		case string(policy.KindRoleBinding):
			d, _ := readDocument[policy.RoleBindingSpec](c)
			return d.Spec.LimitReads
		case string(policy.KindExportRule):
			d, _ := readDocument[policy.ExportRuleSpec](c)
			return policy.HasClusterLabels(d.Spec.From, d.Spec.To)
		case string(policy.KindImportRule):
			d, _ := readDocument[policy.ImportRuleSpec](c)
			return policy.HasClusterLabels(d.Spec.From, d.Spec.To)
		}
	}
	return false
}

// RulesHaveLabels reports whether an export or import rule selects clusters by a label.
func (v *View) RulesHaveLabels() bool {
	for _, r := range v.Exports.All() {
		if policy.HasClusterLabels(r.Spec.From, r.Spec.To) {
			return true
		}
	}
	for _, r := range v.Imports.All() {
		if policy.HasClusterLabels(r.Spec.From, r.Spec.To) {
			return true
		}
	}
	return false
}

// resolveRules rewrites a copy of a view for agents before model.ClusterLabelsProtocol. A rule that would become too
// large for them stays as it is, which fails closed: its labels export nothing, and nodes apply import rules too.
func (v *View) resolveRules() {
	if !v.RulesHaveLabels() {
		return
	}
	for _, r := range v.ExportList() {
		if len(encode(r)) <= MaxPolicy {
			v.Exports = v.Exports.With(r.Name, r)
		}
	}
	for _, r := range v.ImportList() {
		if len(encode(r)) <= MaxPolicy {
			v.Imports = v.Imports.With(r.Name, r)
		}
	}
}
