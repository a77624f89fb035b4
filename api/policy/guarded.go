package policy

import "cmp"

// Unguarded is Coverage.Escapes for authorization policies alone. The policies are asked for only if the document diverts requests.
func Unguarded(d Document, policies func() []AuthorizationPolicy) []string {
	if len(diverted(d)) == 0 {
		return nil
	}
	return NewCoverage(NewSet(mapped(policies(), DocumentOf)...)).Escapes(d)
}

// diversion is a service whose requests go to a backend, also in part.
type diversion struct {
	from, to BackendReference
	// rule is the route's rule that sends them; it is empty for a rollout.
	rule HTTPRouteRule
}

func diverted(d Document) []diversion {
	if p, ok := d.Policy.(*Rollout); ok {
		service := BackendReference{Namespace: p.Spec.Service.Namespace, Name: p.Spec.Service.Name, Port: p.Spec.Service.Port}
		stable, canary := p.Spec.versions()
		return []diversion{{from: service, to: stable}, {from: service, to: canary}}
	}
	route, _ := d.Route()
	return route.diverted()
}

func (s HTTPRouteSpec) diverted() []diversion {
	var out []diversion
	for _, parent := range s.ServiceParents() {
		for _, r := range s.Rules {
			for _, b := range r.backends() {
				b.Port = cmp.Or(b.Port, parent.Port)
				out = append(out, diversion{BackendReference{Namespace: parent.Namespace, Name: parent.Name, Port: parent.Port}, b.in(parent.Namespace), r})
			}
		}
	}
	return out
}

// Named returns the documents of a kind that the policy's rules depend on.
func (s AuthorizationPolicySpec) Named(kind Kind) []string {
	var out []string
	if kind == KindExternalAuthorizer && s.Authorizer != "" {
		out = append(out, s.Authorizer)
	}
	for _, r := range s.Rules {
		for _, t := range r.NamedTokens() {
			if kind == KindJWTProvider {
				out = append(out, t.Provider)
			}
		}
	}
	return out
}
