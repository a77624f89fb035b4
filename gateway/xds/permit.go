package xds

import (
	"regexp"
	"slices"
	"strings"

	xdscorev3 "github.com/cncf/xds/go/xds/core/v3"
	xdsmatcherv3 "github.com/cncf/xds/go/xds/type/matcher/v3"
	rbacv3 "github.com/envoyproxy/go-control-plane/envoy/config/rbac/v3"
	rbacfilterv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/filters/http/rbac/v3"
	sslinputsv3 "github.com/envoyproxy/go-control-plane/envoy/extensions/matching/common_inputs/ssl/v3"
	matcherv3 "github.com/envoyproxy/go-control-plane/envoy/type/matcher/v3"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// The names of decisions that no policy has made, in Envoy's statistics and logs.
const (
	refusedByExport = "refused"
	refusedByPolicy = "no-policy-allows"
	refusedToken    = model.ReasonInvalidToken
	// refusedKeyless is for tokens that cannot be verified, because a provider's keys are not known.
	refusedKeyless = model.ReasonUnverifiableToken
	// refusedPath and refusedHeaders begin the names of decisions against requests that applications read in different ways. The policy's name follows.
	refusedPath    = model.ReasonAmbiguousPath + "/"
	refusedHeaders = model.ReasonAmbiguousRequest + "/"
	admitted       = "caller"
	// policyPrefix begins the names of policies' decisions.
	policyPrefix = "policy/"
	// trialStats begins the names of statistics of what policies in dry-run mode would refuse.
	trialStats = "trial_"
)

// permit allows calls from callers that prove an identity of one of the trust domains, if the authorization policies do not refuse them.
//
// It compares the list of all URIs of the caller's certificate with "exactly one, of this domain". RBAC's own principals would be
// satisfied by any of several URIs, while the TLS validator checks the signature against the domain of the first only: a CA that is
// trusted for one domain could then speak for another.
func permit(domains []string, a snapshot.Access, distrusted []*conf.FieldRule) *rbacfilterv3.RBACPerRoute {
	first, _ := a.Stages()
	rbac := &rbacfilterv3.RBAC{Matcher: permitted(domains, first, distrusted...), TrackPerRuleStats: len(a.Deny)+len(a.Allow)+len(distrusted) > 0}
	if a.Trial != nil && !lateTrial(a) {
		rbac.ShadowMatcher, rbac.ShadowRulesStatPrefix, rbac.TrackPerRuleStats = permitted(domains, *a.Trial), trialStats, true
	}
	return &rbacfilterv3.RBACPerRoute{Rbac: rbac}
}

// permitted returns the decisions in their order: the first that matches a call counts.
func permitted(domains []string, g authz.Guard, first ...*conf.FieldRule) *xdsmatcherv3.Matcher {
	list := tokenRefusals(g)
	for _, r := range g.Deny {
		list = append(list, denial(r))
	}
	// An authorizer might read an ambiguous path in another way than the application, so it is not asked.
	for _, a := range g.Asks {
		for _, r := range a.Rules {
			if looksAtPaths(r) {
				ambiguous := all(ruleMatches(r, authz.Possibly),
					conf.Not(holds(authz.Reading{AnyHeaders: true}.Matches(r.Requests))))
				list = append(list, decision(ambiguous, refusedPath+r.Policy, rbacv3.RBAC_DENY))
			}
		}
	}
	none := refusedByExport
	if g.Closed {
		none = refusedByPolicy
		list = append(list,
			decision(conf.Not(anyClient(g.PlainText, authz.Caller{Domains: domains})), none, rbacv3.RBAC_DENY))
		list = append(list, allowances(g.Allow)...)
	} else {
		list = append(list, admission(g.PlainText, domains))
	}
	if len(domains) == 0 {
		list = nil
	}
	return conf.FirstOf(slices.Concat(first, list), rbacAction(none, rbacv3.RBAC_DENY))
}

// admission returns the decision for the clients of some trust domains. It looks the domain up, so that a request costs the same among a thousand. The
// pattern admits only certificates with one URI, whose prefix then is its trust domain.
func admission(plainText bool, domains []string) *conf.FieldRule {
	d := decision(anyClient(plainText, authz.Caller{}), admitted, rbacv3.RBAC_ALLOW)
	if plainText {
		return d
	}
	known := make(map[string]*conf.OnMatch, len(domains))
	for _, domain := range domains {
		known[spiffeScheme+domain+"/"] = d.GetOnMatch()
	}
	d.OnMatch = conf.Nested(prefixMap(&sslinputsv3.UriSanInput{}, known, rbacAction(refusedByExport, rbacv3.RBAC_DENY)))
	return d
}

// denial returns the decision of a Deny rule. It rejects every request that the rule possibly matches, and its name tells whether the match is certain.
func denial(r authz.Rule) *conf.FieldRule {
	d := decision(ruleMatches(r, authz.Possibly), policyPrefix+r.Policy, rbacv3.RBAC_DENY)
	if len(r.Requests) == 0 {
		return d
	}
	reasons := conf.FirstOf([]*conf.FieldRule{
		{Predicate: holds(authz.Certainly.Matches(r.Requests)), OnMatch: d.GetOnMatch()},
		decision(holds(authz.Reading{AnyHeaders: true}.Matches(r.Requests)), refusedHeaders+r.Policy, rbacv3.RBAC_DENY),
	}, rbacAction(refusedPath+r.Policy, rbacv3.RBAC_DENY))
	d.OnMatch = conf.Nested(reasons)
	return d
}

// allowances returns the decisions of Allow rules. Those at the end only give the reason for requests that a rule would allow but for an ambiguous path.
func allowances(rules []authz.Rule) []*conf.FieldRule {
	var allowed, ambiguous []*conf.FieldRule
	for _, r := range rules {
		allowed = append(allowed, decision(ruleMatches(r, authz.Certainly), policyPrefix+r.Policy, rbacv3.RBAC_ALLOW))
		if looksAtPaths(r) {
			ambiguous = append(ambiguous, decision(ruleMatches(r, authz.Reading{AnyPath: true}), refusedPath+r.Policy, rbacv3.RBAC_DENY))
		}
	}
	return append(allowed, ambiguous...)
}

func decision(p *conf.Predicate, name string, action rbacv3.RBAC_Action) *conf.FieldRule {
	return &conf.FieldRule{Predicate: p, OnMatch: rbacAction(name, action)}
}

func rbacAction(name string, action rbacv3.RBAC_Action) *xdsmatcherv3.Matcher_OnMatch {
	return &xdsmatcherv3.Matcher_OnMatch{OnMatch: &xdsmatcherv3.Matcher_OnMatch_Action{Action: &xdscorev3.TypedExtensionConfig{
		Name: "envoy.filters.rbac.action", TypedConfig: conf.Pack(&rbacv3.Action{Name: name, Action: action}),
	}}}
}

func ruleMatches(r authz.Rule, reading authz.Reading) *conf.Predicate {
	var callers, tokens []*conf.Predicate
	for _, c := range r.Callers {
		parts := []*conf.Predicate{isCaller(c)}
		for _, except := range c.Except {
			parts = append(parts, conf.Not(isCaller(except.Caller())))
		}
		callers = append(callers, all(parts...))
	}
	for _, s := range r.Sources {
		callers = append(callers, sourceMatches(s))
	}
	if r.PlainText && len(r.Sources) == 0 {
		callers = append(callers, always())
	} else if len(callers) == 0 {
		callers = append(callers, callerMatches(".*"))
	}
	parts := []*conf.Predicate{conf.AnyOf(callers...)}
	if len(r.Requests) > 0 {
		parts = append(parts, holds(reading.Matches(r.Requests)))
	}
	denies := reading == authz.Possibly
	for _, t := range r.Tokens {
		tokens = append(tokens, tokenMatches(t, denies))
	}
	if len(tokens) > 0 {
		parts = append(parts, conf.AnyOf(tokens...))
	}
	for _, t := range r.NotTokens {
		parts = append(parts, conf.Not(tokenMatches(t, !denies)))
	}
	return all(parts...)
}

// holds returns a condition as Envoy's predicate.
func holds(c authz.Condition) *conf.Predicate {
	if c.Not != nil {
		return conf.Not(holds(*c.Not))
	}
	if c.Header != "" {
		return conf.Matches("envoy.matching.inputs.request_headers",
			&matcherv3.HttpRequestHeaderMatchInput{HeaderName: c.Header}, c.Pattern)
	}
	var parts []*conf.Predicate
	for _, part := range slices.Concat(c.All, c.Any) {
		parts = append(parts, holds(part))
	}
	if c.Any != nil {
		return conf.AnyOf(parts...)
	}
	return all(parts...)
}

// looksAtPaths reports whether a rule depends on the path.
func looksAtPaths(r authz.Rule) bool {
	return slices.ContainsFunc(r.Requests, func(m policy.RequestMatch) bool { return len(m.Paths)+len(m.NotPaths) > 0 })
}

// spiffePattern matches the SPIFFE IDs of some callers. Lists of URIs are separated by commas, which no part may have.
func spiffePattern(c authz.Caller) string {
	if slices.Contains(c.Namespaces, authz.NoNamespace) {
		return spiffeScheme + oneWord(c.Domains, "") + "/" + oneWord(c.Accounts, "")
	}
	if len(c.Namespaces)+len(c.Accounts) == 0 {
		return spiffeScheme + oneWord(c.Domains, "[^/,]+") + "/[^,]*"
	}
	return spiffeScheme + oneWord(c.Domains, "[^/,]+") + "/ns/" + oneWord(c.Namespaces, "[^/,]+") + "/sa/" + oneWord(c.Accounts, "[^/,]+")
}

// oneWord matches one of some words; without any, what otherwise matches.
func oneWord(words []string, otherwise string) string {
	if len(words) == 0 {
		return otherwise
	}
	quoted := make([]string, len(words))
	for i, w := range words {
		quoted[i] = regexp.QuoteMeta(w)
	}
	if len(words) == 1 {
		return quoted[0]
	}
	return "(?:" + strings.Join(quoted, "|") + ")"
}

// anyClient matches the clients of a pattern or, with plainText, all clients: those have no certificate to look at.
func anyClient(plainText bool, c authz.Caller) *conf.Predicate {
	if plainText {
		return always()
	}
	return isCaller(c)
}

// domainBytes is the most text of trust domains in one regular expression. For a thousand domains, several small ones cost less than a large one.
const domainBytes = 8000

// isCaller matches the clients of a pattern, whose trust domains it divides among several regular expressions if necessary.
func isCaller(c authz.Caller) *conf.Predicate {
	if len(c.Domains) < 2 || len(strings.Join(c.Domains, "|")) <= domainBytes {
		return callerMatches(spiffePattern(c))
	}
	first, second := c, c
	first.Domains, second.Domains = c.Domains[:len(c.Domains)/2], c.Domains[len(c.Domains)/2:]
	return conf.AnyOf(isCaller(first), isCaller(second))
}

func callerMatches(pattern string) *conf.Predicate {
	return conf.Matches("envoy.matching.inputs.uri_san", &sslinputsv3.UriSanInput{}, pattern)
}

// all matches if all parts do, conf.AnyOf if one does. Envoy refuses lists of one.
func all(parts ...*conf.Predicate) *conf.Predicate {
	if len(parts) == 1 {
		return parts[0]
	}
	return &conf.Predicate{MatchType: &xdsmatcherv3.Matcher_MatcherList_Predicate_AndMatcher{
		AndMatcher: &xdsmatcherv3.Matcher_MatcherList_Predicate_PredicateList{Predicate: parts},
	}}
}
