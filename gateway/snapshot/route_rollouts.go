package snapshot

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// A rollout sets the weights of a route document, which route objects would shadow. So where objects route a port, the document's split moves into those of
// their rules that lead to the stable version. The objects themselves are never changed, and a GitOps tool sees no drift.

// isSplit reports whether the rule is that of a rollout's own route: all requests, to the stable version and the canary in this order, in percent.
func (r rankedRule) isSplit() bool {
	b := r.Rule.BackendRefs
	return !r.isObject() && r.Rule.Name == policy.RolloutRule && len(r.Rule.Matches) == 0 && len(b) == 2 && b[0].Share()+b[1].Share() == 100
}

func (r rankedRule) isObject() bool { return r.attachment != nil }

// followRollouts applies the splits of rollouts to the sorted rules of route objects.
func (r *router) followRollouts() {
	r.splits = map[string]rankedRule{}
	for to, ranked := range r.rules {
		if i := slices.IndexFunc(ranked, rankedRule.isSplit); i >= 0 {
			r.splits[to.sni] = ranked[i]
		}
	}
	for to, ranked := range r.rules {
		split, rolling := r.splits[to.sni]
		first := slices.IndexFunc(ranked, rankedRule.isObject)
		if !rolling || first < 0 {
			continue
		}
		applied := false
		for i := range ranked {
			applied = ranked[i].isObject() && r.applySplit(&ranked[i], split) || applied
		}
		if !applied {
			r.origin = ranked[first].origin
			r.warn(split.called, "the rollout of %s %s has no effect on its requests: no rule has the stable version, %s, as a backend", split.kind, split.name, split.version(0))
		}
		r.rules[to] = slices.DeleteFunc(ranked, rankedRule.isSplit)
	}
}

// version returns the service of one of the rule's backends.
func (r rankedRule) version(i int) model.ServiceKey {
	b := r.Rule.BackendRefs[i]
	return model.ServiceKey{Namespace: cmp.Or(b.Namespace, r.called.Namespace), Name: b.Name}
}

// applySplit divides the joint share of a rule's backends that are the service itself or one of its versions. It reports false, and changes nothing, if the
// rule does not lead to the service or its stable version.
func (r *router) applySplit(rule *rankedRule, split rankedRule) bool {
	var stable, canary *policy.HTTPBackendRef
	var refs []policy.HTTPBackendRef
	var backends []Backend
	var joint uint32
	for i, b := range rule.Rule.BackendRefs {
		switch service := rule.version(i); {
		case service == split.version(0) || service == rule.called && service != split.version(1):
			stable, joint = cmp.Or(stable, &b), joint+b.Share()
		case service == split.version(1):
			canary, joint = cmp.Or(canary, &b), joint+b.Share()
		default:
			b.Weight = new(int32(100 * b.Share()))
			refs, backends = append(refs, b), append(backends, rule.Backends[i])
		}
	}
	if stable == nil {
		return false
	}
	r.origin = split.origin
	for i, b := range []policy.HTTPBackendRef{*stable, *cmp.Or(canary, stable)} {
		version := split.Rule.BackendRefs[i]
		local := b.Kind == policy.RefService && rule.attachment.object.Permits(rule.attachment.parent, b.Ref())
		b.Namespace, b.Name, b.Port, b.Clusters = version.Namespace, version.Name, cmp.Or(version.Port, b.Port), version.Clusters
		b.Weight = new(int32(joint * version.Share()))
		refs, backends = append(refs, b), append(backends, r.share(b, &ServicePort{Service: rule.called, Port: rule.port, Local: local}))
	}
	rule.Rule.BackendRefs, rule.Backends, rule.Rollout = refs, backends, string(split.kind)+" "+split.name
	rule.Rule.SessionPersistence = cmp.Or(rule.Rule.SessionPersistence, split.Rule.SessionPersistence)
	rule.attachment.note("the rollout of " + rule.Rollout + " sets the weights of " + split.version(0).String() + " and its canary")
	return true
}
