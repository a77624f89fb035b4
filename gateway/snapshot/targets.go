package snapshot

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// about returns the policies of a kind that may select a service, by name, so that a service costs only its own policies.
func about[P policy.Policy](b *builder, k model.ServiceKey) []P {
	if b.memory.set.Len() == 0 {
		return nil
	}
	return policy.Values[P](b.memory.set.About(policy.KindOf[P](), policy.TargetOf(k)))
}

// retargeted holds the services that some changed policies select, or selected before.
type retargeted struct {
	// all is set for a policy without a target, such as a JWTProvider, to which any other may refer.
	all   bool
	named map[model.ServiceKey]bool
	// broad are the targets with a wildcard or many names.
	broad []policy.Target
	// routes is set if a route of a service has changed, and with it perhaps RoutedNames.
	routes bool
}

// maxBroad bounds the work for a change of many policies: beyond it, deriving all services is cheaper than matching each of them against each target.
const maxBroad = 64

// follow moves on to other policies, and returns whom their changes concern. Routes concern no service's own parts: see withRules.
func (m *Memory) follow(policies *policy.Enforced) (out retargeted) {
	if policies == m.policies {
		return out
	}
	before := m.set
	m.policies, m.set, out.named = policies, policies.Set(), map[model.ServiceKey]bool{}
	for _, c := range m.set.Changes(before) {
		kind := policy.Kind(c.Ref().Kind)
		if kind.IsRoute() || kind == policy.KindGateway {
			m.reshaped, out.routes = true, out.routes || hasTargets(c.Before) || hasTargets(c.After)
			continue
		}
		if kind == policy.KindAuthorizationPolicy {
			m.reached = nil
		}
		for _, e := range []*policy.Entry{c.Before, c.After} {
			if e != nil {
				out.add(e.Targets())
			}
		}
	}
	return out
}

func hasTargets(e *policy.Entry) bool { return e != nil && len(e.Targets()) > 0 }

func (r *retargeted) add(targets []policy.Target) {
	for _, t := range targets {
		if len(t.Namespaces) != 1 || t.Namespaces[0] == policy.Any || len(t.Services) == 0 || slices.Contains(t.Services, policy.Any) {
			r.broad = append(r.broad, t)
			continue
		}
		for _, name := range t.Services {
			r.named[model.ServiceKey{Namespace: t.Namespaces[0], Name: name}] = true
		}
	}
	r.all = r.all || len(targets) == 0 || len(r.broad) > maxBroad
}

func (r retargeted) any() bool { return r.all || len(r.named)+len(r.broad) > 0 }

func (r retargeted) covers(k model.ServiceKey) bool {
	return r.all || r.named[k] || slices.ContainsFunc(r.broad, func(t policy.Target) bool { return t.Covers(k) })
}
