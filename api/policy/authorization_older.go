package policy

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// NeedsProtocol8 reports whether the policy has except, anonymous or AnySegments, which earlier agents cannot read.
func (s AuthorizationPolicySpec) NeedsProtocol8() bool {
	return len(s.Except) > 0 || slices.ContainsFunc(s.Rules, AuthorizationRule.needsProtocol8)
}

// ForProtocol7 returns a policy without these that admits no request that this one denies, as Basic does.
func (s AuthorizationPolicySpec) ForProtocol7() AuthorizationPolicySpec {
	s.Except = nil
	if s.Action == ActionAllow {
		s.Rules = slices.DeleteFunc(slices.Clone(s.Rules), AuthorizationRule.needsProtocol8)
	} else {
		s.Rules = mapped(s.Rules, AuthorizationRule.widenedForProtocol7)
	}
	return s
}

func hasAnySegments(path string) bool { return strings.Contains(path, AnySegments) }

func (r AuthorizationRule) needsProtocol8() bool {
	return slices.ContainsFunc(r.From, func(m CallerMatch) bool { return m.Anonymous != nil }) ||
		slices.ContainsFunc(r.To, func(m RequestMatch) bool {
			return slices.ContainsFunc(slices.Concat(m.Paths, m.NotPaths), hasAnySegments)
		})
}

// widenedForProtocol7 returns a rule for a Deny or Custom policy that matches all that this one does.
func (r AuthorizationRule) widenedForProtocol7() AuthorizationRule {
	r.From = mapped(r.From, func(m CallerMatch) CallerMatch {
		if m.OnlyAnonymous() {
			// The egress gateway runs there, and plain text might come from there.
			m.Namespaces = []string{model.SystemNamespace}
		}
		m.Anonymous = nil
		return m
	})
	r.To = mapped(r.To, func(m RequestMatch) RequestMatch {
		m.NotPaths = slices.DeleteFunc(slices.Clone(m.NotPaths), hasAnySegments)
		m.Paths = mapped(m.Paths, func(path string) string {
			if prefix, _, found := strings.Cut(path, AnySegments); found {
				return prefix + Any
			}
			return path
		})
		return m
	})
	// An entry without conditions matches everything, which only a missing list can say.
	if slices.ContainsFunc(r.From, func(m CallerMatch) bool { return !m.byIdentity() && !m.byAddress() }) {
		r.From = nil
	}
	if slices.ContainsFunc(r.To, func(m RequestMatch) bool { return m.named()+m.Excluded().named() == 0 }) {
		r.To = nil
	}
	return r
}
