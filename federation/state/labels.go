package state

import (
	"maps"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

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
