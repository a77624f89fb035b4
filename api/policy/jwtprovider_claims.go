package policy

import (
	"slices"
	"strings"
)

// ClaimHeader is a request header that carries a claim of a verified token to the application.
type ClaimHeader struct {
	Header string   `json:"header" minLength:"1" maxLength:"256" pattern:"^[A-Za-z0-9_-]+$" example:"x-user" invalid:": {value} is not a valid header name: use letters, digits and hyphens" doc:"The header's name"`
	Claim  string   `json:"claim" minLength:"1" maxLength:"256" example:"sub" doc:"The claim's name. Lists are joined with commas; objects are left out"`
	Within []string `json:"within,omitempty" maxItems:"4" minLength:"1" maxLength:"256" example:"realm_access" unit:"names" doc:"For a nested claim, the names of the enclosing objects, outermost first"`
}

// Path returns the names that lead to the claim.
func (h ClaimHeader) Path() []string { return append(slices.Clone(h.Within), h.Claim) }

func (h ClaimHeader) check(c *checker) {
	c.add(changeable(".header", strings.ToLower(h.Header)))
	c.fewSpellings(h.Header)
}

// fewSpellings rejects a field "header" for which HeaderSpellings would be incomplete.
func (c *checker) fewSpellings(name string) {
	c.failIf(strings.Count(name, "-")+strings.Count(name, "_") > maxSeparators, ".header: %.80q has more than %d hyphens and underscores", name, maxSeparators)
}

func (s JWTProviderSpec) checkClaimHeaders(c *checker) {
	plain := func(name string) string { return strings.ReplaceAll(strings.ToLower(name), "_", "-") }
	taken := []string{authorizationHeader, cookieHeader, plain(s.Header)}
	for i, h := range s.ClaimHeaders {
		c.failIf(h.Header != "" && slices.Contains(taken, plain(h.Header)), ".claimHeaders[%d].header: %.80q already carries credentials or another claim: choose another name", i, h.Header)
		taken = append(taken, plain(h.Header))
	}
}
