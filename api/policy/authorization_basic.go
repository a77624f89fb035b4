package policy

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// ExtendedAuthorization is the entry in SiteStatus.Enforces of an agent that supports negations, wildcards, and AnySegment and escapes in paths.
const ExtendedAuthorization = "AuthorizationPolicy/extended"

// Extended reports whether the policy uses what ExtendedAuthorization stands for.
func (s AuthorizationPolicySpec) Extended() bool {
	return s.NeedsProtocol8() || slices.ContainsFunc(s.Rules, AuthorizationRule.extended)
}

// Basic returns a policy that is not Extended and admits no request that this one rejects. It is for agents of earlier releases, which would ignore a
// policy that they cannot read. An Allow policy loses its extended rules; the rules of other policies lose their extended conditions.
func (s AuthorizationPolicySpec) Basic() AuthorizationPolicySpec {
	s = s.ForProtocol7()
	if s.Action == ActionAllow {
		s.Rules = slices.DeleteFunc(slices.Clone(s.Rules), AuthorizationRule.extended)
	} else {
		s.Rules = mapped(s.Rules, AuthorizationRule.widened)
	}
	return s
}

// Stricter says of a cluster what follows from StricterIn.
const Stricter = "denies more requests than the policy specifies: its agent runs an older release that does not support negations or wildcards"

// StricterIn reports whether a cluster enforces the Basic form of an Extended policy; enforces is what its agent lists.
func (s AuthorizationPolicySpec) StricterIn(cluster model.ClusterName, enforces []string) bool {
	return EnforcedAt(s.EnforcedIn(), cluster) && slices.Contains(enforces, string(KindAuthorizationPolicy)) &&
		(!slices.Contains(enforces, ExtendedAuthorization) && s.Extended() ||
			!slices.Contains(enforces, featureAnonymous) && s.NeedsProtocol8())
}

func (r AuthorizationRule) extended() bool {
	// Rules are plain data, which can always be encoded. In JSON, empty lists are the same as none.
	whole, _ := json.Marshal(r)
	basic, _ := json.Marshal(r.widened())
	return !bytes.Equal(whole, basic)
}

// widened returns the rule without its extended conditions. It matches all that the rule does.
func (r AuthorizationRule) widened() AuthorizationRule {
	out := AuthorizationRule{
		From: mapped(r.From, func(c CallerMatch) CallerMatch {
			// Earlier releases cannot read a service account with a dot.
			if slices.ContainsFunc(c.Identities, func(id string) bool { return !identityPattern.MatchString(id) }) {
				c.Identities = nil
			}
			if len(c.ForeignIdentities) > 0 {
				c.TrustDomains = mapped(c.ForeignIdentities, TrustDomainOf)
			}
			return CallerMatch{Identities: c.Identities, Clusters: c.Clusters, Namespaces: c.Namespaces, TrustDomains: c.TrustDomains}
		}),
		To: mapped(r.To, func(m RequestMatch) RequestMatch {
			headers := slices.DeleteFunc(slices.Clone(m.Headers), func(h HeaderMatch) bool { return h.Wildcards != nil })
			return RequestMatch{Methods: m.Methods, Paths: mapped(m.Paths, basicPath), Headers: headers}
		}),
		Tokens: mapped(r.Tokens, func(t TokenMatch) TokenMatch {
			t.Claims = slices.DeleteFunc(slices.Clone(t.Claims), func(c ClaimMatch) bool { return c.Wildcards != nil })
			return t
		}),
	}
	// An entry without conditions matches everything, which only a missing list can say.
	if slices.ContainsFunc(out.From, func(c CallerMatch) bool { return c.named() == 0 }) {
		out.From = nil
	}
	if slices.ContainsFunc(out.To, func(m RequestMatch) bool { return m.named() == 0 }) {
		out.To = nil
	}
	return out
}

// basicPath returns the path, or the prefix before its first segment that is AnySegment or has an escape.
func basicPath(path string) string {
	at := strings.IndexByte(strings.ReplaceAll(path, AnySegment, "%"), '%')
	if at < 0 {
		return path
	}
	return path[:strings.LastIndexByte(path[:at], '/')+1] + Any
}
