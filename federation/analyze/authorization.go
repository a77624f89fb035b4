package analyze

import (
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// authorization looks for rules that allow what others deny, and for those that ask for requests where there are none.
func (a *analysis) authorization() {
	rules := make([][]authz.Rule, len(a.after.Authorization))
	all := asIfKnown(a.after.Authorization)
	for i := range a.after.Authorization {
		rules[i] = authz.RulesOf(&a.after.Authorization[i], all, a.members)
	}
	for i := range a.after.Authorization {
		allow := &a.after.Authorization[i]
		if allow.Spec.Action != policy.ActionAllow {
			continue
		}
		for j := range a.after.Authorization {
			deny := &a.after.Authorization[j]
			given := a.isGiven(policy.KindAuthorizationPolicy, allow.Name) || a.isGiven(policy.KindAuthorizationPolicy, deny.Name)
			if given && deny.Spec.Action == policy.ActionDeny && deny.Spec.Target.Overlaps(allow.Spec.Target) && defeats(rules[j], rules[i]) {
				a.defeated(authorizationRef(allow.Name), authorizationRef(deny.Name), deny.Spec.Enforced())
			}
		}
	}
	coverage := policy.NewCoverage(a.after.Enforced.Set())
	for _, d := range a.given {
		if p, ok := d.Policy.(*policy.AuthorizationPolicy); ok {
			a.requestless(p)
		}
		for _, text := range coverage.Escapes(d) {
			a.add(lessGuarded, refOf(d), text)
		}
	}
}

func authorizationRef(name string) model.Ref {
	return model.Ref{Kind: string(policy.KindAuthorizationPolicy), Name: name}
}

// defeats reports whether some rule denies every call of all callers whom another rule allows.
func defeats(denying, allowing []authz.Rule) bool {
	return slices.ContainsFunc(denying, func(d authz.Rule) bool {
		return !d.Asks() && slices.ContainsFunc(allowing, d.CoversCallers)
	})
}

func (a *analysis) defeated(allowing, denying model.Ref, enforced bool) {
	counts := "takes precedence, as Deny policies always do"
	if !enforced {
		counts = "will take precedence once it is enforced, as Deny policies always do"
	}
	if a.isGiven(policy.KindAuthorizationPolicy, allowing.Name) {
		a.add(contradicts, allowing, fmt.Sprintf("spec.rules: %s denies clients that a rule allows: it %s", denying, counts))
	} else {
		a.add(contradicts, denying, fmt.Sprintf("spec.rules: %s allows clients that a rule denies: this policy %s", allowing, counts))
	}
}

// requestless notes rules about requests for ports that have none.
func (a *analysis) requestless(p *policy.AuthorizationPolicy) {
	if p.Spec.Action != policy.ActionCustom && !slices.ContainsFunc(p.Spec.Rules, policy.AuthorizationRule.AsksRequests) {
		return
	}
	does := "rules with 'to' or 'tokens' allow no connections"
	switch p.Spec.Action {
	case policy.ActionDeny:
		does = "rules with 'to' or 'tokens' deny all connections from their clients"
	case policy.ActionCustom:
		does = "an external authorizer cannot be used, and the rules deny all connections from their clients unless it sets failOpen"
	}
	for _, s := range a.sorting {
		if s.guessed || !p.Spec.Target.Covers(s.key) {
			continue
		}
		for _, port := range s.ports {
			selected := slices.ContainsFunc(s.offers, func(o diagnose.Offer) bool { return p.Spec.Target.Selects(o.Cluster, s.key, port) })
			if selected && !port.Protocol.IsHTTP() {
				a.add(noEffect, authorizationRef(p.Name), "spec.rules: the target selects ports that are not HTTP or gRPC: on those, "+does, s.at(port))
			}
		}
	}
}
