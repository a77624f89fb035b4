package policy

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// RequestMatch matches HTTP and gRPC requests. All fields that are given must match.
type RequestMatch struct {
	Methods []string `json:"methods,omitempty" maxItems:"32" maxLength:"32" pattern:"^[A-Z]+$" example:"GET" invalid:": {value} is not a method: use upper case, such as GET" unset:"every method" doc:"Methods"`
	// Paths are exact, or prefixes if they end with "*". A segment may be AnySegment.
	Paths   []string      `json:"paths,omitempty" maxItems:"64" maxLength:"1024" pattern:"^/([^?#*\\\\\\s]|[{][*][*]?[}])*[*]?$" example:"/v1/*" unset:"every path" doc:"Request paths, without the query string. A trailing * matches any suffix, {*} one segment, and {**} all segments before a suffix, as in /{**}/info or /{**}.js. Percent-encode non-ASCII characters. A request is denied if the rule's decision depends on how the application normalizes its path, as with //admin or /a/%2e%2e/admin"`
	Headers []HeaderMatch `json:"headers,omitempty" maxItems:"16" unset:"any headers" doc:"Headers, all of which must match"`

	NotMethods []string      `json:"notMethods,omitempty" maxItems:"32" maxLength:"32" pattern:"^[A-Z]+$" omitted:"every method" invalid:": {value} is not a method: use upper case, such as GET" doc:"Methods that the request must not have"`
	NotPaths   []string      `json:"notPaths,omitempty" maxItems:"64" maxLength:"1024" pattern:"^/([^?#*\\\\\\s]|[{][*][*]?[}])*[*]?$" omitted:"every path" doc:"Paths that the request must not have, in the same syntax as paths"`
	NotHeaders []HeaderMatch `json:"notHeaders,omitempty" maxItems:"16" omitted:"all headers" doc:"Headers, none of which may match"`
}

// AnySegment stands for one segment of a path that is not empty.
const AnySegment = "{*}"

// AnySegments stands for one or more segments before a suffix. The suffix may begin within the last of them.
const AnySegments = "{**}"

// PathPattern returns an entry of RequestMatch.Paths as a regular expression for the path as it is written. open is set if any suffix may follow.
func PathPattern(path string) (pattern string, open bool) {
	// A segment has no escape of a slash, backslash or percent sign or of what ends a path, and does not vanish when a server drops dots,
	// white space and parameters.
	const (
		letter  = `(?:[^/\\?%]|%(?i:[146-9a-f][[:xdigit:]]|0[1-9a-f]|2[0-246-9a-e]|3[0-9a-e]|5[0-9abd-f]))`
		solid   = `(?:[^/\\?%.;]|%(?i:[46-9a-f][[:xdigit:]]|2[1246-9a-d]|3[0-9ac-e]|5[0-9abd-f]))`
		segment = `\.*` + solid + letter + `*`
		// stem precedes a suffix in its segment. It has no semicolon, with which a server would drop the suffix.
		stem = `(?:\.|%20|` + solid + `)*`
	)
	path, open = strings.CutSuffix(path, Any)
	return strings.Join(mapped(strings.Split(path, "/"), func(s string) string {
		text, several := strings.CutPrefix(s, AnySegments)
		literal := escapePattern.ReplaceAllString(regexp.QuoteMeta(text), `(?i:$0)`)
		switch {
		case s == AnySegment:
			return segment
		case s == AnySegments:
			return `(?:` + segment + `/)*` + segment
		case several:
			return `(?:` + segment + `/)*` + stem + literal
		}
		return literal
	}), "/"), open
}

// Excluded returns the negated fields as a match of their own. A request that matches any one of them is excluded.
func (m RequestMatch) Excluded() RequestMatch {
	return RequestMatch{Methods: m.NotMethods, Paths: m.NotPaths, Headers: m.NotHeaders}
}

// named returns the number of entries in the fields that are not negated.
func (m RequestMatch) named() int { return len(m.Methods) + len(m.Paths) + len(m.Headers) }

// HeaderMatch matches requests that have a header with one of some values.
type HeaderMatch struct {
	Name   string   `json:"name" minLength:"1" maxLength:"256" pattern:"^[A-Za-z0-9!#$&'*+.^_|~-]+$" example:"x-tenant" invalid:": {value} is not a valid header name" doc:"Header name, case-insensitive"`
	Values []string `json:"values" minItems:"1" maxItems:"64" maxLength:"1024" doc:"Values to match; the header must have one of them"`
	// Wildcards is nil if the author has not said whether stars in Values are wildcards.
	Wildcards *bool `json:"wildcards,omitempty" nullable:"false" doc:"If true, a leading or trailing * in a value matches any text. If false, * is literal. Required if a value other than */* starts or ends with *"`
}

// Patterns returns the values as they are compared.
func (h HeaderMatch) Patterns() []TextPattern { return textPatterns(h.Values, h.Wildcards) }

// TextPattern is a value of a header or claim, with wildcards for any text before and after it.
type TextPattern struct {
	Text          string
	Before, After bool
}

func textPatterns(values []string, wildcards *bool) []TextPattern {
	out := make([]TextPattern, len(values))
	for i, v := range values {
		p := TextPattern{Text: v}
		if wildcards != nil && *wildcards {
			p.Text, p.After = strings.CutSuffix(p.Text, Any)
			p.Text, p.Before = strings.CutPrefix(p.Text, Any)
		}
		out[i] = p
	}
	return out
}

// maxSeparators is the number of hyphens and underscores in a header's name that HeaderSpellings varies. Each one doubles the spellings.
const maxSeparators = 8

// HeaderSpellings returns a header's name in lower case, followed by the other names that CGI and WSGI give the same variable: they do not tell hyphens
// from underscores.
func HeaderSpellings(name string) []string {
	name = strings.ToLower(name)
	out := []string{name}
	for i := 0; i < len(name) && len(out) < 1<<maxSeparators; i++ {
		if other, separates := map[byte]string{'-': "_", '_': "-"}[name[i]]; separates {
			for _, s := range out {
				out = append(out, s[:i]+other+s[i+1:])
			}
		}
	}
	return out
}

// maxExpanded limits the expressions that one policy's paths and headers become, in bytes: room for some 3,000 ordinary paths. Each is expanded into all
// its spellings, and agents and gateways, which hold them, are shared by all namespaces.
const maxExpanded = 4 << 20

// validateSize rejects a policy whose expressions would be larger than maxExpanded.
func (s AuthorizationPolicySpec) validateSize() error {
	// Estimates of what a character and a slash of a path become, and a header's spelling without its values.
	const character, slash, header = 20, 200, 200
	size := 0
	for _, r := range s.Rules {
		for _, m := range r.To {
			for _, path := range slices.Concat(m.Paths, m.NotPaths) {
				size += character*len(path) + slash*strings.Count(path, "/")
			}
			for _, h := range slices.Concat(m.Headers, m.NotHeaders) {
				size += len(HeaderSpellings(h.Name)) * (header + len(strings.Join(h.Values, "|")))
			}
			if size > maxExpanded {
				return errors.New("spec.rules has too many paths and headers for one policy (the limit is about 3,000 paths): use prefixes, or split the policy")
			}
		}
	}
	return nil
}

var (
	pathPattern   = regexp.MustCompile(`^/(?:[^?#%*\\\s]|%[[:xdigit:]]{2})*[*]?$`)
	escapePattern = regexp.MustCompile(`%[[:xdigit:]]{2}`)
)

func (m RequestMatch) check(c *checker) {
	c.skip = c.failIf(m.named()+m.Excluded().named() == 0, " is empty: specify methods, paths or headers, or omit the to field to match all requests")
	c.add(eachOf(".paths", m.Paths, validatePath), eachOf(".notPaths", m.NotPaths, validatePath))
}

// eachOf returns the errors that check finds in the entries of a field.
func eachOf[T any](field string, list []T, check func(at string, entry T) error) error {
	var errs []error
	for i, entry := range list {
		if err := check(field+"["+strconv.Itoa(i)+"]", entry); err != nil && len(errs) < maxCollected {
			errs = append(errs, err)
		}
	}
	return all(errs...)
}

func validatePath(at, path string) error {
	before, suffix, several := strings.Cut(path, AnySegments)
	literal := strings.Trim(suffix, "/.") != "" && !strings.Contains(suffix, Any)
	if several && (!strings.HasSuffix(before, "/") || !literal) {
		return fmt.Errorf("%s: %q is not a path: %s must follow a slash, and precede a suffix without wildcards",
			at, path, AnySegments)
	}
	segments := strings.Split(strings.Replace(path, AnySegments, "any", 1), "/")
	for i, s := range segments {
		if s == AnySegment {
			segments[i] = "any"
		}
	}
	filled := strings.Join(segments, "/")
	plain := strings.TrimSuffix(filled, Any)
	if !pathPattern.MatchString(filled) || strings.Contains(plain, "//") || strings.Contains(plain+"/", "/./") || strings.Contains(plain+"/", "/../") {
		return fmt.Errorf("%s: %q is not a path: it must start with / and contain no query, // or ..; * is allowed only at the end, and %s only as a whole segment", at, path, AnySegment)
	}
	for _, escape := range escapePattern.FindAllString(path, -1) {
		if b, _ := strconv.ParseUint(escape[1:], 16, 8); b < ' ' || b < 0x80 && !strings.ContainsRune(" \"#<>?[]^`{|}", rune(b)) {
			return fmt.Errorf("%s: %q is not a path: percent-encode only characters that are not allowed in a URL, not %s", at, path, escape)
		}
	}
	return nil
}

func (h HeaderMatch) check(c *checker) {
	c.skip = c.failIf(h.Name == "" || len(h.Values) == 0, " needs a name and values")
}
