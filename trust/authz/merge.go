package authz

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// Merge returns the guard of a port that several service ports share, as if each of their policies selected it. Otherwise a client could avoid a
// policy by using another Service of the same pods, or a pod's address.
func Merge(protocol model.Protocol, guards ...Guard) Guard {
	var out Guard
	for _, g := range guards {
		out.Deny, out.Allow = withNew(out.Deny, g.Deny, Rule.policy), withNew(out.Allow, g.Allow, Rule.policy)
		out.Asks = withNew(out.Asks, g.Asks, func(a Ask) string { return a.Policy })
		out.Providers = append(out.Providers, g.Providers...)
		out.Closed, out.CloseSessions = out.Closed || g.Closed, out.CloseSessions || g.CloseSessions
	}
	if protocol.HasSessions() {
		out.withoutRequests()
	}
	out.Providers = EachOnce(out.Providers)
	return out
}

func (r Rule) policy() string { return r.Policy }

// withNew appends the parts of the policies that a list does not have yet.
func withNew[T any](list, more []T, policy func(T) string) []T {
	known := len(list)
	for _, part := range more {
		if !slices.ContainsFunc(list[:known], func(o T) bool { return policy(o) == policy(part) }) {
			list = append(list, part)
		}
	}
	return list
}

// ForPlainText returns the guard for clients without a certificate, in the cluster of a trust domain. Such a client might be any workload of that
// cluster, and is certainly none: every rule that could deny one of them denies it, and only a rule that names no clients allows it.
// Caller.Anonymous overrides both.
func (g Guard) ForPlainText(domain string) Guard {
	matches := func(r Rule, inDoubt bool) bool {
		return len(r.Callers) == 0 || slices.ContainsFunc(r.Callers, func(c Caller) bool {
			if c.Anonymous != nil {
				return *c.Anonymous
			}
			return inDoubt && (len(c.Domains) == 0 || slices.Contains(c.Domains, domain))
		})
	}
	possibly := func(r Rule) bool { return matches(r, true) }
	g.PlainText, g.Asks = true, g.asked(possibly)
	g.Deny = forEveryone(g.Deny, possibly)
	g.Allow = forEveryone(g.Allow, func(r Rule) bool { return matches(r, false) })
	for i := range g.Asks {
		g.Asks[i].Rules = forEveryone(g.Asks[i].Rules, possibly)
	}
	return g
}

func forEveryone(rules []Rule, keep func(Rule) bool) (out []Rule) {
	for _, r := range rules {
		if keep(r) {
			r.Callers, r.PlainText = nil, true
			out = append(out, r)
		}
	}
	return out
}
