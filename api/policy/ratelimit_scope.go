package policy

import (
	"slices"
	"strings"
)

// LimitMatch selects the requests that a limit counts. All fields that are given must match, as in a rule of a Deny policy.
type LimitMatch struct {
	To        []RequestMatch `json:"to,omitempty" maxItems:"64" omitted:"every request" doc:"Requests to count; any entry may match. A request is counted if some application could read it as a match, as with //login"`
	Tokens    []TokenMatch   `json:"tokens,omitempty" maxItems:"16" omitted:"requests with or without a token" unit:"entries" doc:"End-user tokens (JWT) of which the request must have one"`
	NotTokens []TokenMatch   `json:"notTokens,omitempty" maxItems:"16" omitted:"requests with any token" unit:"entries" doc:"Tokens that exempt a request from the limit"`
}

// Rule returns the match as an authorization rule for all clients.
func (m *LimitMatch) Rule() AuthorizationRule {
	return AuthorizationRule{To: m.To, Tokens: m.Tokens, NotTokens: m.NotTokens}
}

func (m *LimitMatch) check(c *checker) {
	c.skip = c.failIf(!m.Rule().AsksRequests(), " is empty: specify to, tokens or notTokens, or omit it to count all requests")
}

// denial returns a Deny policy for the requests that the limits' matches select.
func denial(limits []CallLimit) AuthorizationPolicySpec {
	out := AuthorizationPolicySpec{Action: ActionDeny}
	for _, l := range limits {
		if l.Match != nil {
			out.Rules = append(out.Rules, l.Match.Rule())
		}
	}
	return out
}

func (s RateLimitSpec) check(c *checker) {
	c.failIf(denial(s.Limits).validateSize() != nil, ".limits has too many paths and headers for one policy (the limit is about 3,000 paths): use prefixes")
}

// LimitKey is the part of a request whose values each have a bucket. Exactly one field is set.
type LimitKey struct {
	Header string      `json:"header,omitempty" maxLength:"256" pattern:"^[A-Za-z0-9_-]*$" example:"x-api-key" invalid:": {value} is not a valid header name: use letters, digits and hyphens" doc:"One bucket per value of this header"`
	Path   bool        `json:"path,omitempty" doc:"One bucket per normalized path, without the query string"`
	Claim  *LimitClaim `json:"claim,omitempty" doc:"One bucket per value of this claim of a verified token"`
}

// LimitClaim names a claim in the tokens of a provider.
type LimitClaim struct {
	Provider string   `json:"provider" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"corp" refers:"JWTProvider" empty:" is missing: specify the name of a JWTProvider ('hanse get jwtproviders')" doc:"The JWTProvider that must have issued the token"`
	Name     string   `json:"name" minLength:"1" maxLength:"256" example:"sub" doc:"The claim's name"`
	Within   []string `json:"within,omitempty" maxItems:"4" minLength:"1" maxLength:"256" unit:"names" doc:"For a nested claim, the names of the enclosing objects, outermost first"`
}

// Path returns the names that lead to the claim.
func (c *LimitClaim) Path() []string { return append(slices.Clone(c.Within), c.Name) }

func (k *LimitKey) check(c *checker) {
	given := slices.DeleteFunc([]bool{k.Header != "", k.Path, k.Claim != nil}, func(is bool) bool { return !is })
	c.skip = c.failIf(len(given) != 1, " needs exactly one of header, path and claim")
	c.fewSpellings(k.Header)
}

// String returns for example "header x-api-key".
func (k *LimitKey) String() string {
	switch {
	case k.Claim != nil:
		return "claim " + strings.Join(k.Claim.Path(), ".") + " from " + k.Claim.Provider
	case k.Path:
		return "path"
	}
	return "header " + k.Header
}

// Scoped reports whether the limit depends on the content of requests.
func (l CallLimit) Scoped() bool { return l.Match != nil || l.Key != nil }

// Providers returns the names of the JWTProviders that the limit depends on, sorted.
func (l CallLimit) Providers() []string {
	out := denial([]CallLimit{l}).Named(KindJWTProvider)
	if l.Key != nil && l.Key.Claim != nil {
		out = append(out, l.Key.Claim.Provider)
	}
	return distinct(out)
}
