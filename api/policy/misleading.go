package policy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Misleading returns an error for a pattern that does not match what it seems to, such as /users/{id} or the header value "*".
//
// Earlier releases accepted these, so they are no reason to drop a stored policy: only new documents are rejected for them. Nor do they get the meaning
// that they suggest, because a stored Allow policy would then admit requests that it never has. Where that meaning is the stricter one, it applies: see
// AsMeant.
func (d Document) Misleading() error {
	switch p := d.Policy.(type) {
	case *AuthorizationPolicy:
		return eachOf("spec.rules", p.Spec.Rules, misleadingRule)
	case *RateLimit:
		return eachOf("spec.limits", p.Spec.Limits, func(at string, l CallLimit) error {
			if l.Match == nil {
				return nil
			}
			return misleadingRule(at+".match", l.Match.Rule())
		})
	case *HTTPRoute:
		return eachOf("spec.rules", p.Spec.Rules, func(at string, r HTTPRouteRule) error { return eachOf(at+".matches", r.Matches, misleadingRouteMatch) })
	case *GRPCRoute:
		return eachOf("spec.rules", p.Spec.Rules, func(at string, r GRPCRouteRule) error {
			return eachOf(at+".matches", r.Matches, func(at string, m GRPCRouteMatch) error { return eachOf(at+".headers", m.Headers, misleadingRouteValue) })
		})
	}
	return nil
}

func misleadingRule(at string, r AuthorizationRule) error {
	token := func(at string, t TokenMatch) error {
		return eachOf(at+".claims", t.Claims, misleadingClaim)
	}
	return all(
		eachOf(at+".to", r.To, func(at string, m RequestMatch) error {
			return all(
				eachOf(at+".paths", m.Paths, misleadingPath), eachOf(at+".notPaths", m.NotPaths, misleadingPath),
				eachOf(at+".headers", m.Headers, misleadingHeader), eachOf(at+".notHeaders", m.NotHeaders, misleadingHeader),
			)
		}),
		eachOf(at+".tokens", r.Tokens, token), eachOf(at+".notTokens", r.NotTokens, token),
	)
}

func misleadingClaim(at string, c ClaimMatch) error {
	i := slices.IndexFunc(c.Values, func(v string) bool { return strings.Contains(v, " ") })
	if i >= 0 && len(c.Within) == 0 && slices.Contains(SpacedClaims(), c.Name) {
		return fmt.Errorf("%s.values[%d]: %.80q matches no token, because %s is compared word by word: list the words as separate values to require any of them, or "+
			"as separate claims to require all of them", at, i, c.Values[i], c.Name)
	}
	return misleadingValues(at, c.Values, c.Wildcards)
}

// placeholder matches a segment that is a parameter in the notation of OpenAPI, Express or Flask.
var placeholder = regexp.MustCompile(`^(?::\w+|.*(?:\{.*\}|<.*>).*)$`)

// pathAsMeant returns a path with AnySegment for placeholders, and with escapes for characters that a URL cannot hold.
func pathAsMeant(path string) string {
	path, open := strings.CutSuffix(path, Any)
	var out strings.Builder
	for _, s := range strings.Split(path, "/")[1:] {
		out.WriteByte('/')
		if placeholder.MatchString(strings.TrimPrefix(s, AnySegments)) {
			out.WriteString(AnySegment)
			continue
		}
		for _, b := range []byte(s) {
			if b < ' ' || b > '~' {
				fmt.Fprintf(&out, "%%%02X", b)
			} else {
				out.WriteByte(b)
			}
		}
	}
	if open && !strings.HasSuffix(out.String(), AnySegment) {
		out.WriteString(Any)
	} else if open {
		return strings.TrimSuffix(out.String(), AnySegment) + Any
	}
	return out.String()
}

func misleadingPath(at, path string) error {
	if meant := pathAsMeant(path); meant != path {
		return fmt.Errorf("%s: %q matches no request as written: use %s", at, path, meant)
	}
	return nil
}

func misleadingHeader(at string, h HeaderMatch) error {
	if strings.Contains(h.Name, Any) {
		return fmt.Errorf("%s.name: %.80q contains *, but header names do not support wildcards: list each header", at, h.Name)
	}
	if n := strings.Count(h.Name, "-") + strings.Count(h.Name, "_"); n > maxSeparators {
		return fmt.Errorf("%s.name: %.80q has %d hyphens and underscores: at most %d are allowed", at, h.Name, n, maxSeparators)
	}
	if i := slices.IndexFunc(h.Values, func(v string) bool { return strings.Trim(v, " \t") != v || strings.ContainsAny(v, "\r\n\x00") }); i >= 0 {
		return fmt.Errorf("%s.values[%d]: %.80q has a line break or leading or trailing whitespace, so it matches no header: remove it", at, i, h.Values[i])
	}
	return misleadingValues(at, h.Values, h.Wildcards)
}

// starred reports whether a value looks like a pattern. */* does not: it is what most clients send as Accept.
func starred(value string) bool {
	return value != "*/*" && (strings.HasPrefix(value, Any) || strings.HasSuffix(value, Any))
}

func misleadingValues(at string, values []string, wildcards *bool) error {
	for i, p := range textPatterns(values, wildcards) {
		switch {
		case wildcards == nil && starred(values[i]):
			return fmt.Errorf("%s.values[%d]: %.80q would be matched literally: set wildcards: true to make * match any text, or wildcards: false", at, i, values[i])
		case wildcards != nil && *wildcards && strings.Contains(p.Text, Any):
			return fmt.Errorf("%s.values[%d]: %.80q has a * in the middle: wildcards are allowed only at the start or the end", at, i, values[i])
		}
	}
	return nil
}

func misleadingRouteMatch(at string, m HTTPRouteMatch) error {
	kind, path := m.PathMatch()
	parameter := func(segment string) bool { return placeholder.MatchString(segment) }
	if kind != MatchRegularExpression && (strings.Contains(path, Any) || slices.ContainsFunc(strings.Split(path, "/"), parameter)) {
		return fmt.Errorf("%s.path.value: %q would be matched literally, because type %s has no wildcards: a %s such as /api matches all paths below it; otherwise use a %s", at, path, kind, MatchPathPrefix, MatchRegularExpression)
	}
	return all(eachOf(at+".headers", m.Headers, misleadingRouteValue), eachOf(at+".queryParams", m.QueryParams, misleadingRouteValue))
}

func misleadingRouteValue(at string, m HTTPValueMatch) error {
	if m.Type == "" && starred(m.Value) {
		return fmt.Errorf("%s.value: %.80q would be matched literally: use a %s with .* to match any text, or set type %s", at, m.Value, MatchRegularExpression, MatchExact)
	}
	return nil
}

// AsMeant returns the rule with its misleading patterns read as their author meant them. The result matches more requests, so it is for stored rules of
// Deny and Custom policies only.
func (r AuthorizationRule) AsMeant() AuthorizationRule {
	wildcards := func(values []string, said *bool) *bool {
		if said == nil && slices.ContainsFunc(values, starred) {
			return new(true)
		}
		return said
	}
	r.To = mapped(r.To, func(m RequestMatch) RequestMatch {
		m.Paths = mapped(m.Paths, pathAsMeant)
		m.Headers = mapped(m.Headers, func(h HeaderMatch) HeaderMatch { h.Wildcards = wildcards(h.Values, h.Wildcards); return h })
		return m
	})
	r.Tokens = mapped(r.Tokens, func(t TokenMatch) TokenMatch {
		t.Claims = mapped(t.Claims, func(c ClaimMatch) ClaimMatch { c.Wildcards = wildcards(c.Values, c.Wildcards); return c })
		return t
	})
	return r
}

// mapped returns a new list with f of each entry; nil for none.
func mapped[A, B any](list []A, f func(A) B) []B {
	var out []B
	for _, entry := range list {
		out = append(out, f(entry))
	}
	return out
}
