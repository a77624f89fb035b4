package snapshot

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// unmatchedProblems notes the names in the targets of this cluster's own policies that select nothing. Nodes check the names of exported services, but only
// the agent knows the others.
func (b *builder) unmatchedProblems() {
	if b.in.Policies == nil || b.in.Capture.Services.Len() == 0 {
		return
	}
	for i := range b.in.Policies.Authorization {
		p := &b.in.Policies.Authorization[i]
		b.unmatched(model.Ref{Kind: string(policy.KindAuthorizationPolicy), Name: p.Name}, p.Spec.Target)
	}
	for i := range b.in.Policies.RateLimits {
		p := &b.in.Policies.RateLimits[i]
		b.unmatched(model.Ref{Kind: string(policy.KindRateLimit), Name: p.Name}, p.Spec.Target)
	}
}

func (b *builder) unmatched(ref model.Ref, t policy.Target) {
	if !slices.Equal(t.Clusters, []string{string(b.in.Cluster)}) || len(t.Services) == 0 || slices.Contains(t.Services, policy.Any) || slices.Contains(t.Namespaces, policy.Any) {
		return
	}
	var ports []model.Port
	missing := slices.Clone(t.Services)
	for _, k := range t.Keys() {
		s := b.in.Capture.Services.At(k.Path())
		if s == nil && b.memory.services[k] != nil || s != nil && s.Exported {
			return
		}
		if s != nil {
			ports, missing = append(ports, s.Ports...), slices.DeleteFunc(missing, func(name string) bool { return name == k.Name })
		}
	}
	if len(missing) > 0 {
		b.ineffective(ref, "spec.target.services: cluster %s has no Service %s that is exported or in the mesh", b.in.Cluster, model.Few(missing, 5))
		return
	}
	for _, name := range t.Ports {
		one := policy.Target{Ports: []string{name}}
		if !slices.ContainsFunc(ports, one.SelectsPort) {
			b.ineffective(ref, "spec.target.ports: %q selects nothing, because the Services have only %s", name, policy.PortNames(ports))
		}
	}
}
