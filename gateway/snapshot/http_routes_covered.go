package snapshot

import (
	"iter"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// CoveredRule is a match of a rule that never counts for the calls to a port of a service: By covers the same calls and comes first.
type CoveredRule struct {
	Service  model.ServiceKey
	Port     model.Port
	Rule, By CallRule
}

// CoveredRules returns the rules of routes that never count, given the ports that services have. It needs no site, so that it can judge routes that are
// not in force yet.
func CoveredRules(policies *policy.Enforced, ports func(model.ServiceKey) []model.Port) []CoveredRule {
	made := map[model.ServiceKey][]*ServicePort{}
	r := router{rules: map[audience][]rankedRule{}, callable: func(k model.ServiceKey) []*ServicePort {
		list, known := made[k]
		if !known {
			for _, p := range ports(k) {
				list = append(list, &ServicePort{Service: k, Port: p, SNI: sniOf(k, p)})
			}
			made[k] = list
		}
		return list
	}}
	r.routes(policies)
	var out []CoveredRule
	for _, ranked := range r.rules {
		for rule, by := range covered(ranked) {
			out = append(out, CoveredRule{Service: rule.called, Port: rule.port, Rule: rule.CallRule, By: by.CallRule})
		}
	}
	return out
}

// PortRules returns the rules of routes for a service port, in the order in which they are tried. Like CoveredRules it
// needs no site, so their backends are not resolved.
func PortRules(policies *policy.Enforced, service model.ServiceKey, port model.Port) (out []CallRule) {
	only := &ServicePort{Service: service, Port: port, SNI: sniOf(service, port)}
	r := router{rules: map[audience][]rankedRule{}, callable: func(k model.ServiceKey) []*ServicePort {
		if k != service {
			return nil
		}
		return []*ServicePort{only}
	}}
	r.routes(policies)
	for _, ranked := range r.rules[audience{sni: only.SNI}] {
		out = append(out, ranked.CallRule)
	}
	return out
}

// covered yields the rules of a sorted list that never count, each with the one that comes first.
func covered(ranked []rankedRule) iter.Seq2[rankedRule, rankedRule] {
	return func(yield func(rule, by rankedRule) bool) {
		first := map[string]rankedRule{}
		for _, one := range ranked {
			match := one.Match.String()
			if before, there := first[match]; !there {
				first[match] = one
			} else if !yield(one, before) {
				return
			}
		}
	}
}
