package authz

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Guard tells who may make which calls to a service port, by the authorization policies that select it. It comes after the export rules, which say
// from where the port can be called at all. The zero value lets everybody in.
type Guard struct {
	// Deny refuses the calls that match a rule, Allow admits those that do.
	Deny, Allow []Rule
	// Closed is set when some Allow policy selects the port: calls that no Allow rule matches are refused.
	Closed bool
	// Asks are what external authorizers decide about, after all that is above; but see Stages.
	Asks []Ask
	// Providers are those whose tokens the rules look at, sorted by name.
	Providers []Provider
	// CloseSessions is set when open TCP sessions must end as soon as the guard changes.
	CloseSessions bool
	// PlainText is set by ForPlainText.
	PlainText bool
}

// Rule matches calls by caller and request.
type Rule struct {
	// Policy is the name of the policy that the rule is from.
	Policy string
	// Callers are patterns of which one must match; empty is everybody.
	Callers []Caller
	// Sources replace Callers at a Gateway.
	Sources []Source
	// Requests are patterns of which one must match; empty is every request.
	Requests []policy.RequestMatch
	// Tokens are patterns of the user's token of which one must match; empty is every request, also one without a token.
	Tokens []Token
	// NotTokens are patterns of the user's token of which none may match.
	NotTokens []Token
	// PlainText is set if the rule is for clients without a certificate. Any other matches none of them, even without Callers.
	PlainText bool
}

// Asks reports whether the rule depends on the request.
func (r Rule) Asks() bool { return len(r.Requests)+len(r.Tokens)+len(r.NotTokens) > 0 }

// Caller is a pattern of SPIFFE IDs of workloads, spiffe://DOMAIN/ns/NAMESPACE/sa/ACCOUNT. Each list holds the names of which one must match; an
// empty list is every name.
type Caller struct {
	Domains, Namespaces, Accounts []string
	// Except are patterns of which none may match.
	Except []Exception
	// Anonymous says whether plain text matches, which has no SPIFFE ID. If it is nil, ForPlainText decides.
	Anonymous *bool
}

func (c Caller) onlyAnonymous() bool { return c.Anonymous != nil && *c.Anonymous }

// clusterEgress is the pattern of the identities that the pods without a sidecar in a cluster share.
func clusterEgress() Exception {
	return Exception{Namespaces: []string{model.SystemNamespace}, Accounts: []string{model.EgressServiceAccount}}
}

// Exception is a pattern of SPIFFE IDs as in Caller.
type Exception struct{ Domains, Namespaces, Accounts []string }

// Caller returns the pattern of the callers that are excepted.
func (e Exception) Caller() Caller {
	return Caller{Domains: e.Domains, Namespaces: e.Namespaces, Accounts: e.Accounts}
}

// Open reports whether the guard lets everybody in.
func (g Guard) Open() bool { return !g.Closed && len(g.Deny)+len(g.Asks) == 0 }

// DeniesOnlyAnonymous reports whether the guard admits all requests of the clients with an identity of their own.
func (g Guard) DeniesOnlyAnonymous() bool {
	identified := func(c Caller) bool { return !c.onlyAnonymous() }
	return !g.Closed && len(g.Asks)+len(g.Providers) == 0 && !slices.ContainsFunc(g.Deny, func(r Rule) bool {
		return len(r.Callers) == 0 || slices.ContainsFunc(r.Callers, identified)
	})
}

// GuardFor returns the guard of a service port in a cluster: of the policies that are enforced, or with dryRun of those and of the ones that are only
// tried.
func GuardFor(all *policy.Enforced, members map[model.ClusterName]model.Cluster, cluster model.ClusterName, service model.ServiceKey, port model.Port, dryRun bool) Guard {
	var g Guard
	for i := range all.Authorization {
		p := &all.Authorization[i]
		if !p.Spec.Enforced() && !dryRun || !p.Spec.Selects(cluster, service, port) {
			continue
		}
		rules := RulesOf(p, all, members)
		g.Providers = append(g.Providers, providersOf(p, all)...)
		switch p.Spec.Action {
		case policy.ActionDeny:
			g.Deny = append(g.Deny, rules...)
		case policy.ActionCustom:
			g.ask(p, rules, all, service)
		default:
			g.Allow, g.Closed = append(g.Allow, rules...), true
		}
		g.CloseSessions = g.CloseSessions || p.Spec.CloseSessions
	}
	if port.Protocol.HasSessions() || port.Protocol == model.ProtocolUDP {
		g.withoutRequests()
	}
	excludeForeign(g.Allow, ForeignDomains(all, members))
	g.Providers = EachOnce(g.Providers)
	return g
}

// Tried reports whether a policy in dry-run mode selects a service port.
func Tried(policies []policy.AuthorizationPolicy, cluster model.ClusterName, service model.ServiceKey, port model.Port) bool {
	return slices.ContainsFunc(policies, func(p policy.AuthorizationPolicy) bool {
		return !p.Spec.Enforced() && p.Spec.Selects(cluster, service, port)
	})
}

// withoutRequests adapts the rules to sessions, which have no requests to look at. What is denied in part is denied whole, and what is allowed in part
// is not allowed: a port that changes its protocol must not open by that.
func (g *Guard) withoutRequests() {
	g.askNobody()
	g.Allow = slices.DeleteFunc(g.Allow, Rule.Asks)
	for i := range g.Deny {
		g.Deny[i].Requests, g.Deny[i].Tokens, g.Deny[i].NotTokens = nil, nil, nil
	}
	g.Providers = nil
}

// RulesOf returns the rules of a policy for the federation's members. A rule that can match nobody is left out. The providers of tokens are those among
// all policies.
func RulesOf(p *policy.AuthorizationPolicy, all *policy.Enforced, members map[model.ClusterName]model.Cluster) []Rule {
	var out []Rule
	for _, r := range p.Spec.Rules {
		allows := p.Spec.Action == policy.ActionAllow
		if !allows {
			r = r.AsMeant()
		}
		tokens, everyRequest := tokensOf(r.Tokens, !allows, all)
		notTokens, noRequest := tokensOf(r.NotTokens, allows, all)
		if noRequest || len(r.Tokens) > 0 && len(tokens) == 0 && !everyRequest {
			continue
		}
		rule := Rule{Policy: p.Name, Requests: r.To, Tokens: tokens, NotTokens: notTokens}
		if p.Spec.Target.AtIngress() {
			rule.Sources, r.From = sourcesOf(r.From), nil
		}
		for _, from := range r.From {
			except := excluded(from, allows, members)
			for _, c := range callersOf(from, members) {
				c.Except = except
				c.Anonymous = from.Anonymous
				rule.Callers = append(rule.Callers, c)
			}
		}
		// Callers of clusters that are not members match nothing: without this, the rule would match everybody.
		if len(r.From) == 0 || len(rule.Callers) > 0 {
			out = append(out, rule)
		}
	}
	return out
}

// callersOf returns the patterns for one entry of a rule: one, or one for each identity.
func callersOf(m policy.CallerMatch, members map[model.ClusterName]model.Cluster) []Caller {
	if m.OnlyAnonymous() {
		return []Caller{clusterEgress().Caller()}
	}
	c := Caller{Domains: slices.Clone(m.TrustDomains), Namespaces: m.Namespaces}
	if len(m.Clusters) > 0 {
		var domains []string
		for _, name := range m.Clusters {
			if d := members[model.ClusterName(name)].TrustDomain; d != "" && (len(m.TrustDomains) == 0 || slices.Contains(m.TrustDomains, d)) {
				domains = append(domains, d)
			}
		}
		if c.Domains = domains; len(domains) == 0 {
			return nil
		}
	}
	ids := slices.Concat(m.Identities, m.ForeignIdentities)
	if len(ids) == 0 {
		return []Caller{c}
	}
	var out []Caller
	for _, id := range ids {
		if domain, namespace, account, ok := splitID(id); ok && c.matches(domain, namespace, account) {
			out = append(out, Caller{Domains: []string{domain}, Namespaces: []string{namespace}, Accounts: []string{account}})
		}
	}
	return out
}

// excluded returns the patterns of the callers that one entry of a rule excludes. An Allow rule also excludes the egress gateways that may call for them:
// pods without an Envoy would otherwise get in under that identity.
func excluded(m policy.CallerMatch, allows bool, members map[model.ClusterName]model.Cluster) []Exception {
	var out []Exception
	for _, field := range []policy.CallerMatch{
		{Identities: m.NotIdentities}, {Clusters: m.NotClusters}, {Namespaces: m.NotNamespaces}, {TrustDomains: m.NotTrustDomains},
	} {
		if len(field.Identities)+len(field.Clusters)+len(field.Namespaces)+len(field.TrustDomains) > 0 {
			for _, c := range callersOf(field, members) {
				out = append(out, Exception{Domains: c.Domains, Namespaces: c.Namespaces, Accounts: c.Accounts})
			}
		}
	}
	if m.Anonymous != nil && !*m.Anonymous {
		out = append(out, clusterEgress())
	}
	if !allows {
		return out
	}
	for _, c := range out {
		if len(c.Namespaces) > 0 {
			out = append(out, Exception{
				Domains: c.Domains, Namespaces: append([]string{model.SystemNamespace}, c.Namespaces...), Accounts: []string{model.EgressServiceAccount},
			})
		}
	}
	return out
}

// SplitWorkloadID splits spiffe://DOMAIN/ns/NAMESPACE/sa/ACCOUNT. Package spiffeid would not shorten this: it returns the path in one piece.
func SplitWorkloadID(id string) (domain, namespace, account string, ok bool) {
	parts := strings.Split(id, "/")
	if len(parts) != 7 || parts[0] != "spiffe:" || parts[1] != "" || parts[3] != "ns" || parts[5] != "sa" {
		return "", "", "", false
	}
	return parts[2], parts[4], parts[6], true
}

func (c Caller) matches(domain, namespace, account string) bool {
	has := func(list []string, name string) bool { return len(list) == 0 || slices.Contains(list, name) }
	return has(c.Domains, domain) && has(c.Namespaces, namespace) && has(c.Accounts, account) &&
		!slices.ContainsFunc(c.Except, func(e Exception) bool { return e.Caller().matches(domain, namespace, account) })
}

// Request is an HTTP or gRPC request, as far as rules look at it.
type Request struct {
	Method string
	// Path is as it was sent, with the query.
	Path    string
	Headers map[string]string
	Tokens  Tokens
	// Compiled, if not nil, caches the expressions of rules. Requests that are judged one after the other can share it.
	Compiled map[string]*regexp.Regexp
}

// Verdict is the answer of a guard to one call.
type Verdict struct {
	Allowed bool
	// Policy is the one whose rule decided; empty when no rule matched.
	Policy string
	// Unauthenticated is set when the call is refused because of an invalid token of its user.
	Unauthenticated bool
	// Asked are the external authorizers who must let an allowed call pass, too.
	Asked []string
	// Pending is set if rules on their headers have yet to decide: see Stages.
	Pending bool
}

// Judge returns whether the caller with a SPIFFE ID may make a call. A nil request stands for a TCP session.
func (g Guard) Judge(caller string, r *Request) Verdict {
	domain, namespace, account, ok := splitID(caller)
	if !ok {
		return Verdict{Allowed: g.Open()}
	}
	return g.judge(func(rule Rule) bool {
		return len(rule.Callers) == 0 || slices.ContainsFunc(rule.Callers, func(c Caller) bool { return c.matches(domain, namespace, account) })
	}, r)
}

// judge returns the verdict on a request, given the rules that match its client.
func (g Guard) judge(client func(Rule) bool, r *Request) Verdict {
	if r != nil {
		if v, rejected := g.rejectsToken(r); rejected {
			return v
		}
		r = new(*r)
		r.Headers = maps.Clone(r.Headers)
		maps.DeleteFunc(r.Headers, func(name, _ string) bool { return g.vouched(name) })
	}
	match := func(rule Rule, reading Reading) bool {
		return client(rule) && (!rule.Asks() || r != nil && r.matches(rule, reading))
	}
	before, after := g.Stages()
	v := before.decide(match)
	if v.Pending = len(v.Asked) > 0 && !after.Open(); v.Pending || !v.Allowed || after.Open() {
		return v
	}
	// No authorizer is called, so none changes the request.
	return g.decide(match)
}

// decide returns the verdict on a call, of which match tells which rules match it.
func (g Guard) decide(match func(Rule, Reading) bool) Verdict {
	possibly := func(r Rule) bool { return match(r, Possibly) }
	if i := slices.IndexFunc(g.Deny, possibly); i >= 0 {
		return Verdict{Policy: g.Deny[i].Policy}
	}
	v := Verdict{Allowed: !g.Closed}
	if i := slices.IndexFunc(g.Allow, func(r Rule) bool { return match(r, Certainly) }); i >= 0 {
		v = Verdict{Allowed: true, Policy: g.Allow[i].Policy}
	}
	if !v.Allowed {
		return v
	}
	g.Asks = g.AsksInOrder()
	for _, a := range g.asked(possibly) {
		// The authorizer, too, might read the path in another way than the application.
		if slices.ContainsFunc(a.Rules, func(r Rule) bool { return !match(r, Reading{AnyHeaders: true}) }) {
			return Verdict{Policy: a.Policy}
		}
		v.Asked = append(v.Asked, a.Authorizer.Name)
	}
	return v
}

func (r *Request) matches(rule Rule, reading Reading) bool {
	return (len(rule.Requests) == 0 || r.holds(reading.Matches(rule.Requests))) &&
		(len(rule.Tokens) == 0 || slices.ContainsFunc(rule.Tokens, r.hasToken)) && !slices.ContainsFunc(rule.NotTokens, r.hasToken)
}

// CallerAccess tells what a guard lets one caller do, whatever the request.
type CallerAccess struct {
	// Refused is set when every call of the caller is refused: by Policy, or because no policy allows any.
	Refused bool
	Policy  string
	// Only are the rules of which a request must match one; empty is every request. Except are the rules whose requests are refused.
	Only, Except []Rule
	// Asked are the external authorizers who decide about allowed requests, with the rules that can match them.
	Asked []Ask
}

// Caller returns what the guard lets the caller with a SPIFFE ID do.
func (g Guard) Caller(id string) CallerAccess {
	domain, namespace, account, ok := splitID(id)
	about := func(r Rule) bool {
		return ok && (len(r.Callers) == 0 || slices.ContainsFunc(r.Callers, func(c Caller) bool { return c.matches(domain, namespace, account) }))
	}
	denied, except := wholeOrPartly(g.Deny, about)
	if denied != "" {
		return CallerAccess{Refused: true, Policy: denied}
	}
	allowed, only := wholeOrPartly(g.Allow, about)
	if allowed != "" || !g.Closed {
		return CallerAccess{Policy: allowed, Except: except, Asked: g.asked(about)}
	}
	return CallerAccess{Refused: len(only) == 0, Only: only, Except: except, Asked: g.asked(about)}
}

// wholeOrPartly returns the policy of the first rule that matches all requests of a caller, or else the rules that match some of them; about tells of a
// rule whether it is about the caller.
func wholeOrPartly(rules []Rule, about func(Rule) bool) (whole string, partly []Rule) {
	for _, r := range rules {
		switch {
		case !about(r):
		case !r.Asks():
			return r.Policy, nil
		default:
			partly = append(partly, r)
		}
	}
	return "", partly
}

// CoversCallers reports whether the rule matches all callers of another one.
func (r Rule) CoversCallers(o Rule) bool {
	if len(r.Sources) > 0 {
		return false // Address ranges are not compared.
	}
	if len(r.Callers) == 0 || len(o.Callers) == 0 {
		return len(r.Callers) == 0
	}
	return !slices.ContainsFunc(o.Callers, func(one Caller) bool {
		return !slices.ContainsFunc(r.Callers, func(c Caller) bool { return c.covers(one) })
	})
}

// covers reports whether the pattern is known to match whatever another one matches.
func (c Caller) covers(o Caller) bool {
	all := func(list, others []string) bool {
		return len(list) == 0 || len(others) > 0 && !slices.ContainsFunc(others, func(name string) bool { return !slices.Contains(list, name) })
	}
	if o.onlyAnonymous() && !c.onlyAnonymous() {
		return false
	}
	return len(c.Except) == 0 && all(c.Domains, o.Domains) && all(c.Namespaces, o.Namespaces) && all(c.Accounts, o.Accounts)
}
