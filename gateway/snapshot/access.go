package snapshot

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// access returns what authorization policies say of a port that this cluster serves.
func (b *builder) access(k model.ServiceKey, p model.Port) Access {
	own := about[policy.AuthorizationPolicy](b, k)
	a := Access{OfAuthorizer: b.in.Policies != nil && b.in.Policies.Authorizes(k), Fence: b.fence(k)}
	if len(own) == 0 {
		return a
	}
	policies := *b.in.Policies
	policies.Authorization = own
	a.Guard = authz.GuardFor(&policies, b.in.Members, b.in.Cluster, k, p, false)
	if authz.Tried(own, b.in.Cluster, k, p) {
		trial := authz.GuardFor(&policies, b.in.Members, b.in.Cluster, k, p, true)
		a.Trial = &trial
	}
	return a
}

// accessTo returns the access to each port of a workload; nil when no policy selects any of them.
func (b *builder) accessTo(w *model.Workload) []Access {
	if !w.Serves() || !hasGuards(b.in.Policies) && len(b.memory.rules.fenced) == 0 {
		return nil
	}
	out, selected := make([]Access, len(w.Ports)), false
	for i, p := range w.Ports {
		out[i] = b.access(w.Service, p.Port)
		out[i].Limits = b.limits(w.Service, p.Port, servers.workload)
		selected = selected || !out[i].Open() || out[i].Trial != nil || !out[i].Limits.None() || out[i].Fence.On()
	}
	if !selected {
		return nil
	}
	return out
}

// policyProblems notes policies that cannot be enforced here, or not in full.
func (b *builder) policyProblems(reached map[string]*reach) {
	if b.in.Policies == nil {
		return
	}
	for _, ref := range b.in.Policies.Unsupported {
		b.ineffective(ref, "this agent cannot read it: either it requires a newer agent, or it has a value that Envoy would reject")
	}
	for _, p := range reached {
		b.authorizerProblem(p.AuthorizationPolicy)
		asks := p.Spec.Action == policy.ActionCustom || slices.ContainsFunc(p.Spec.Rules, policy.AuthorizationRule.AsksRequests)
		ref, port := model.Ref{Kind: string(policy.KindAuthorizationPolicy), Name: p.Name}, p.sessions
		switch {
		case port == "" || p.Spec.Enforced() && !asks || !p.Spec.Enforced() && p.http:
		case !p.Spec.Enforced():
			b.ineffective(ref, "port %s is a TCP port: a dry run counts only HTTP requests", port)
		case p.Spec.Action == policy.ActionCustom:
			b.ineffective(ref, "port %s is a TCP port, where an external authorizer cannot be used: %s", port, b.unasked(p.AuthorizationPolicy))
		case p.Spec.Action == policy.ActionDeny:
			b.ineffective(ref, "port %s is a TCP port, where requests cannot be matched: the rules deny all connections from their clients", port)
		default:
			b.ineffective(ref, "port %s is a TCP port, where requests cannot be matched: rules with 'to' or 'tokens' allow no connections", port)
		}
	}
}

func (b *builder) ineffective(ref model.Ref, format string, args ...any) {
	b.problem(model.ProblemPolicyIneffective, model.PolicySubject(ref.Kind, ref.Name), ref.Kind+" "+ref.Name+": "+format, args...)
}

// reach holds what an authorization policy selects in this cluster. Each text is the first by name, so that the order of the inputs does not matter.
type reach struct {
	policy.AuthorizationPolicy
	// http is set if it selects an HTTP port. sessions names a TCP or UDP port, and exposed an application that other machines can connect to directly.
	http              bool
	sessions, exposed string
}

// reaches returns the reach of the authorization policies that may have a problem in this cluster, by name. It is derived again only when the policies change, or a
// service in more than its endpoints' health.
func (b *builder) reaches() map[string]*reach {
	m := b.memory
	if m.reached != nil {
		return m.reached
	}
	m.reached = map[string]*reach{}
	for k, d := range m.services {
		if len(d.served) == 0 {
			continue
		}
		for _, p := range about[policy.AuthorizationPolicy](b, k) {
			for _, port := range d.served {
				if p.Spec.Selects(b.in.Cluster, k, port.Port) {
					if m.reached[p.Name] == nil {
						m.reached[p.Name] = &reach{AuthorizationPolicy: p}
					}
					m.reached[p.Name].add(k, port)
				}
			}
		}
	}
	maps.DeleteFunc(m.reached, func(_ string, r *reach) bool {
		return r.sessions+r.exposed == "" && r.Spec.Action != policy.ActionCustom
	})
	return m.reached
}

func (r *reach) add(k model.ServiceKey, p ownPort) {
	if r.exposed = first(r.exposed, p.exposed); p.Protocol.IsHTTP() {
		r.http = true
	} else {
		r.sessions = first(r.sessions, portText(p.Port)+" of service "+k.Path())
	}
}

// first returns the smaller of the texts that are not empty.
func first(a, b string) string { return cmp.Or(min(a, b), max(a, b)) }

// ownPort is a port that this cluster serves. exposed names an application whose sidecar reaches it at an address that other machines can reach, too.
type ownPort struct {
	model.Port
	exposed string
}

// ownPorts returns the ports of a service's workloads and of its ServiceExport, each once.
func ownPorts(s *service) (out []ownPort) {
	add := func(p model.Port, exposed string) {
		if i := slices.IndexFunc(out, func(o ownPort) bool { return o.Port == p }); i >= 0 {
			out[i].exposed = first(out[i].exposed, exposed)
		} else {
			out = append(out, ownPort{p, exposed})
		}
	}
	for _, w := range s.own {
		for _, p := range w.Ports {
			switch at, err := netip.ParseAddrPort(p.Target); {
			case w.Plain && s.private():
				add(p.Port, "pod "+strings.TrimPrefix(w.ID, s.key.Path()+"/")+", which has no sidecar,")
			case !w.Plain && !w.Captured && err == nil && !at.Addr().IsLoopback():
				add(p.Port, "workload "+w.ID+" at "+p.Target)
			default:
				add(p.Port, "")
			}
		}
	}
	if e := s.raw.export; e != nil {
		for _, p := range e.Ports {
			add(p, "")
		}
	}
	return out
}
