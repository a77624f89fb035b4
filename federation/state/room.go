package state

import (
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// MaxPolicies bounds all policies that agents are told, in bytes of JSON. Three quarters of the largest message leave room for members and their bundles.
const MaxPolicies = 48 << 20

// Room refuses policies with which there would be more than MaxPolicies: no agent could be told the state any more. It is a rule of who proposes a command, and
// not the state's, so that a later build may set another bound.
func (v *View) Room(command Command) error {
	if undo, ok := command.(UndoChange); ok {
		// Apply reports why a change cannot be undone.
		command, _ = v.Reversal(undo.Index)
	}
	size := v.policyBytes
	add := func(c PutPolicy) {
		if ref := (model.Ref{Kind: c.Kind, Name: c.Name}); toldToAgents(ref) {
			size += len(c.JSON) - len(v.Object(ref))
		}
	}
	switch c := command.(type) {
	case PutPolicy:
		add(c)
	case ApplyPolicies:
		for _, p := range c.Put {
			add(p)
		}
		for _, d := range c.Delete {
			if toldToAgents(model.Ref(d)) {
				size -= len(v.Object(model.Ref(d)))
			}
		}
	}
	if size <= MaxPolicies || size <= v.policyBytes {
		return nil
	}
	return refuse(Conflict, "all policies together would take %d MiB, but at most %d can be sent to agents: delete some, or use fewer and shorter ones", size>>20, MaxPolicies>>20)
}

// toldToAgents reports whether an object is a policy that agents are told.
func toldToAgents(ref model.Ref) bool {
	switch ref.Kind {
	case string(policy.KindRoleBinding), string(policy.KindIdentityProvider):
		return false
	}
	return isPolicy(ref.Kind, anyKind) && !policy.Kind(ref.Kind).ForNodes()
}
