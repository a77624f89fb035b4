package rest

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/access"
)

// A cluster needs no RoleBinding for the policies that only its own servers enforce: its administrators control those Envoys anyway. Once a RoleBinding
// names the cluster, the bindings alone decide what it may write.

func (w *objectWriter) scope() *model.ObjectScope {
	out := &model.ObjectScope{Local: w.local && len(w.caller.Grants) == 0}
	if w.caller.May(access.WritePolicy, nil) == nil {
		out.Namespaces = []string{policy.Any}
	}
	for _, g := range w.caller.Grants {
		if w.caller.May(access.WritePolicy, g.Namespaces) == nil {
			out.Namespaces = append(out.Namespaces, g.Namespaces...)
		}
	}
	return out
}

// localize limits an object to its own cluster, and reports whether it is such a policy. It never narrows a document that other clusters enforce.
func (w *objectWriter) localize(o *model.PolicyObject, ref model.Ref) (ok bool) {
	if !w.local || len(w.caller.Grants) > 0 {
		return false
	}
	if held, text, err := heldDocument(w.view, ref); err != nil || text != nil && !w.isLocal(held) {
		return false
	}
	*o, ok = policy.Localized(w.cluster, *o)
	return ok
}

// isLocal reports whether a document is such a policy of the cluster.
func (w *objectWriter) isLocal(d policy.Document) bool {
	clusters, _ := d.EnforcedIn()
	owner, _, _ := d.Labels().Owner()
	return w.local && owner == w.cluster && d.Kind.Localizable() && slices.Equal(clusters, []string{string(w.cluster)})
}
