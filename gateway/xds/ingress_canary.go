package xds

import (
	"slices"

	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// withReadyCanary gives the requests for an Ingress's canary to the main backend while the canary has no healthy
// endpoint. Users of ingress-nginx rely on that, and end a canary by scaling it to zero.
func (b *builder) withReadyCanary(rule snapshot.CallRule) snapshot.CallRule {
	for i, to := range rule.Backends {
		if to.Canary && !use(b, portHealth{sni: to.SNI}) {
			rule.Backends = slices.Clone(rule.Backends)
			rule.Backends[i] = rule.Backends[0]
		}
	}
	return rule
}

// portHealth reports whether a service port has a healthy endpoint. Its users are rebuilt only when that changes.
type portHealth struct{ sni string }

func (p portHealth) build(b *builder) bool {
	sp := use(b, endpointsInput(p))
	if sp == nil {
		return false
	}
	for _, a := range sp.Assignments {
		for _, priority := range a.Assignment.Priorities {
			for _, g := range priority.Groups {
				if slices.ContainsFunc(g.Endpoints, func(e route.Endpoint) bool { return e.Healthy }) {
					return true
				}
			}
		}
	}
	return false
}
