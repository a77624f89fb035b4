package backup

import (
	"fmt"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
)

// Writer is the active cluster of a FailoverPolicy. A recovery loses any later switchover, and no node is left that
// knows of it, so the operator must compare each one with the database.
type Writer struct {
	Policy string `json:"policy"`
	Active string `json:"active"`
	Paused bool   `json:"paused,omitempty"`
}

// WritersWarning introduces a list of Writers.
const WritersWarning = "single writers return to this state; if one has moved since, keep its former primary " +
	"stopped until you have repeated 'hanse switchover':"

func (w Writer) String() string {
	if w.Paused {
		return fmt.Sprintf("FailoverPolicy/%s is paused at %s", w.Policy, w.Active)
	}
	return fmt.Sprintf("FailoverPolicy/%s sends its clients to %s", w.Policy, w.Active)
}

// Writers returns the single writers of a state.
func Writers(v *state.View) (out []Writer) {
	const kind = string(policy.KindFailoverPolicy)
	for _, name := range v.Names(kind) {
		d, _ := v.Policy(model.Ref{Kind: kind, Name: name})
		spec, _ := d.Spec().(policy.FailoverPolicySpec)
		if fence, _ := spec.Fence(); fence.Active != "" {
			out = append(out, Writer{Policy: name, Active: fence.Active, Paused: fence.Paused})
		}
	}
	return out
}
