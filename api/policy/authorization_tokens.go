package policy

import "slices"

// TokenMatch matches requests that have a valid token of a provider. All claims that are given must match.
type TokenMatch struct {
	// Provider is the name of a JWTProvider.
	Provider string       `json:"provider" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"corp" refers:"JWTProvider" empty:" is missing: specify the name of a JWTProvider ('hanse get jwtproviders')" doc:"The JWTProvider that must have issued the token"`
	Claims   []ClaimMatch `json:"claims,omitempty" maxItems:"16" omitted:"every valid token" unit:"claims" doc:"Claims to match; all must match. Default: any valid token"`
}

// ClaimMatch matches tokens in which a claim has one of some values.
type ClaimMatch struct {
	Name string `json:"name" minLength:"1" maxLength:"256" example:"groups" doc:"The claim's name. Where a match denies the request, a name with dots also matches the nested claim of that path"`
	// Within are the names of the objects around the claim, from the outside.
	Within []string `json:"within,omitempty" maxItems:"4" minLength:"1" maxLength:"256" example:"realm_access" unit:"names" doc:"For a nested claim, the names of the enclosing objects, outermost first"`
	Values []string `json:"values" minItems:"1" maxItems:"64" maxLength:"1024" unit:"values" doc:"Values to match; the claim must equal one of them or, if it is a list, contain one. Boolean claims match true or false; a lone wildcard matches any type. Numeric claims match only where a match denies the request. The scope and scp claims are treated as space-separated lists"`
	// Wildcards is nil if the author has not said whether stars in Values are wildcards.
	Wildcards *bool `json:"wildcards,omitempty" nullable:"false" doc:"If true, a leading or trailing * in a value matches any text. If false, * is literal. Required if a value starts or ends with *"`
}

// Patterns returns the values as they are compared.
func (c ClaimMatch) Patterns() []TextPattern { return textPatterns(c.Values, c.Wildcards) }

// AnyValue reports whether a wildcard stands alone: then the claim matches if it is present, whatever its type.
func (c ClaimMatch) AnyValue() bool {
	return slices.ContainsFunc(c.Patterns(), func(p TextPattern) bool { return p.Text == "" && (p.Before || p.After) })
}

// SpacedClaims are the claims whose text is a list, with spaces between its entries (RFC 8693).
func SpacedClaims() []string { return []string{"scope", "scp"} }

func (m ClaimMatch) check(c *checker) {
	c.skip = c.failIf(m.Name == "", " needs a name, such as groups") ||
		c.failIf(len(m.Values) == 0, " needs values: the claim %.80q must equal or contain one of them", m.Name) ||
		c.failIf(slices.Contains(m.Within, ""), " has an invalid within: specify the names of the objects that enclose the claim")
}
