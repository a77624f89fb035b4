package authz

import (
	"fmt"
	"regexp"
	"strings"
)

// cookieStart matches a Cookie header up to the value of the provider's cookie, where Envoy reads it.
func (p Provider) cookieStart() string {
	return `(?:` + anyText + `;)? *` + regexp.QuoteMeta(p.Cookie) + `=`
}

// smuggledCookie returns the condition that an application could read another value of the provider's cookie than Envoy, which takes the first with the exact
// name. Frameworks take the last, split at commas and spaces, trim Unicode spaces, ignore case, or decode names and values.
func (p Provider) smuggledCookie() Condition {
	const blank, value = `[^!-~]*`, `[A-Za-z0-9_=.-]*`
	is := func(pattern string) Condition { return Condition{Header: p.Header, Pattern: pattern} }
	name, before := possibleCookieName(p.Cookie), anyText+`(?:[;,"]|[^!-~])`
	first := `(?:` + before + `)?` + name + blank + `=`
	return anyOf(
		is(first+before+name+blank+`=`+anyText),
		allOf(is(first+anyText), not(is(p.cookieStart()+either(value, `"`+value+`"`)+`(?:;`+anyText+`)?`))),
		// Where Envoy reads values as UTF-8, no character class matches a stray byte.
		allOf(is(anyText+name+anyText), not(is(`(?s).*`))),
	)
}

// possibleCookieName matches the spellings of a cookie's name. PHP reads dots, spaces and brackets as underscores.
func possibleCookieName(name string) string {
	var out strings.Builder
	for _, c := range name {
		if c == '_' || c == '.' {
			out.WriteString(`(?:[_. +\[]|%(?:5f|2e|20|5b))`)
		} else {
			out.WriteString(possibleSegment(string(c)))
		}
	}
	return fmt.Sprintf("(?i:%s)", out.String())
}
