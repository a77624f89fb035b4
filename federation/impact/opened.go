package impact

import (
	"maps"
	"reflect"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// compareRestrictions reports the restrictions that a change lifts. It compares policies instead of traffic, because
// the clients that gain access may not have tried yet.
func (c *comparison) compareRestrictions() {
	for _, e := range c.change.edits {
		if e.Before == nil {
			continue
		}
		if was, ok := e.Before.Policy.(*policy.AuthorizationPolicy); ok && was.Spec.Enforced() && !c.after.keeps(*was) {
			c.opens(e.Ref(), "would open "+targetText(was.Spec.Target)+" to "+gainers[was.Spec.Action])
		}
	}
	var freed []model.ClusterName
	for _, name := range slices.Sorted(maps.Keys(c.after.Members)) {
		limits := func(r policy.ImportRule) bool { return r.Spec.Limits(name) }
		if slices.ContainsFunc(c.before.imports, limits) && !slices.ContainsFunc(c.after.imports, limits) {
			freed = append(freed, name)
		}
	}
	if len(freed) > 0 {
		by := blame(c.change.edits, cause{policy: refOf(policy.KindImportRule, "")})
		c.opens(by, "would let "+model.FewNames(freed)+" import every service, because no ImportRule would be left")
	}
}

// gainers says who gains access without an AuthorizationPolicy, by its action.
var gainers = map[string]string{
	policy.ActionAllow:  "every client, because no other Allow policy has the whole target",
	policy.ActionDeny:   "requests that the policy denies",
	policy.ActionCustom: "requests that its authorizer denies",
}

func (c *comparison) opens(by model.Ref, message string) {
	c.result.Opens = append(c.result.Opens, Effect{Code: Opened, Policy: by, Message: message})
}

// keeps reports whether one of the state's policies still restricts the whole target of a former one.
func (s *side) keeps(former policy.AuthorizationPolicy) bool {
	was := former.Spec
	entries := s.Policies.About(policy.KindAuthorizationPolicy, was.Target)
	candidates := policy.Values[policy.AuthorizationPolicy](entries)
	return slices.ContainsFunc(candidates, func(p policy.AuthorizationPolicy) bool {
		now := p.Spec
		if !now.Enforced() || now.Action != was.Action || !now.Target.Includes(was.Target) {
			return false
		}
		// Rules that were edited in place are not compared, because most such edits deny more.
		edited := p.Name == former.Name && len(now.Rules) >= len(was.Rules)
		denies := (edited || containsAll(now.Rules, was.Rules)) && containsAll(was.Except, now.Except)
		return was.Action == policy.ActionAllow || denies
	})
}

func containsAll[T any](list, items []T) bool {
	return !slices.ContainsFunc(items, func(item T) bool {
		return !slices.ContainsFunc(list, func(other T) bool { return reflect.DeepEqual(item, other) })
	})
}

// targetText names some of a target's services or Gateways.
func targetText(t policy.Target) string {
	prefix := ""
	if t.AtIngress() {
		prefix = "the Gateway "
		t = policy.Target{Namespaces: t.Namespaces, Services: t.Gateways}
	}
	var names []string
	for _, key := range t.Keys() {
		names = append(names, key.Path())
	}
	return prefix + model.Few(names, 3)
}
