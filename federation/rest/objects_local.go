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
	if out.Local {
		out.Frozen = slices.DeleteFunc(w.owned(), func(ref model.Ref) bool { return !policy.Kind(ref.Kind).Localizable() || w.mayLocalize(ref) })
	}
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
	if !w.local || len(w.caller.Grants) > 0 || !w.mayLocalize(ref) {
		return false
	}
	*o, ok = policy.Localized(w.cluster, *o)
	return ok
}

// mayLocalize reports whether a document is absent or such a policy.
func (w *objectWriter) mayLocalize(ref model.Ref) bool {
	held, text, err := heldDocument(w.view, ref)
	return err == nil && (text == nil || w.isLocal(held))
}

// isLocal reports whether a document is such a policy of the cluster.
func (w *objectWriter) isLocal(d policy.Document) bool {
	clusters, _ := d.EnforcedIn()
	owner, _, _ := d.Labels().Owner()
	return w.local && owner == w.cluster && d.Kind.Localizable() && slices.Equal(clusters, []string{string(w.cluster)})
}
