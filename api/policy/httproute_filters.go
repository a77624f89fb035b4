package policy

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// checkFilters checks that the rule's filters go with each other, and with its backends and matches.
func (r HTTPRouteRule) checkFilters(c *checker) {
	onceEach(c, r.Filters)
	r.checkGroups(c)
	if r.Filter(FilterRedirect) != nil {
		c.failIf(len(r.BackendRefs) > 0, " has both backendRefs and a redirect: remove one of them")
		for _, other := range []string{FilterRewrite, FilterRequestHeaders, FilterMirror} {
			c.failIf(r.Filter(other) != nil, ": %s has no effect on redirected requests: remove it", other)
		}
	}
	f := r.Filter(FilterRewrite)
	c.failIf(f != nil && f.URLRewrite != nil && f.URLRewrite.Hostname != "" && SetHost(r.Filters) != "", " sets the host in two filters: remove one of them")
	_, replaces := r.PrefixReplacement()
	c.failIf(replaces && slices.ContainsFunc(r.Matches, func(m HTTPRouteMatch) bool { kind, _ := m.PathMatch(); return kind != MatchPathPrefix }),
		": %s needs matches of type %s: there is no prefix to replace otherwise", ReplacePrefixMatch, MatchPathPrefix)
}

// PrefixReplacement returns what a filter of the rule puts in the place of the prefix that matched; false when none does.
func (r HTTPRouteRule) PrefixReplacement() (by string, replaces bool) {
	for _, f := range r.Filters {
		if m := f.path(); m != nil && m.Type == ReplacePrefixMatch {
			return m.ReplacePrefixMatch, true
		}
	}
	return "", false
}

// path returns the path modifier of a filter, or nil.
func (f HTTPRouteFilter) path() *HTTPPathModifier {
	switch {
	case f.URLRewrite != nil:
		return f.URLRewrite.Path
	case f.RequestRedirect != nil:
		return f.RequestRedirect.Path
	}
	return nil
}

// onceEach refuses a second filter of the same type. Only copies can go to several services.
func onceEach(c *checker, list []HTTPRouteFilter) {
	for i, f := range list {
		c.failIf(f.Type != FilterMirror && filterOf(list[:i], f.Type) != nil, ".filters[%d]: %s is listed twice: combine them into one filter", i, f.Type)
	}
}

func (f HTTPRouteFilter) check(c *checker) {
	given := map[string]bool{
		FilterRequestHeaders: f.RequestHeaderModifier != nil, FilterResponseHeaders: f.ResponseHeaderModifier != nil, FilterMirror: f.RequestMirror != nil,
		FilterRedirect: f.RequestRedirect != nil, FilterRewrite: f.URLRewrite != nil, FilterCORS: f.CORS != nil,
	}
	types := slices.Sorted(maps.Keys(given))
	if c.failIf(!slices.Contains(types, f.Type), ".type: %q is not supported: specify %s", f.Type, oneOf(types)) {
		return
	}
	for _, other := range types {
		c.failIf(given[other] && other != f.Type, " sets the field for %s, but is of type %s: use a separate filter for each type", other, f.Type)
	}
	c.failIf(f.ResponseHeaderModifier.host() != "", ".responseHeaderModifier: a response has no header Host")
	c.failIf(!given[f.Type], " is of type %s, but lacks the field %s", f.Type, filterField(f.Type))
}

// filterField returns the name of the field that belongs to a type of filter.
func filterField(of string) string {
	switch of {
	case FilterRewrite:
		return "urlRewrite"
	case FilterCORS:
		return "cors"
	}
	return strings.ToLower(of[:1]) + of[1:]
}

// headers returns the filter's header modifier, or nil.
func (f *HTTPRouteFilter) headers() *HTTPHeaderFilter {
	switch {
	case f == nil:
		return nil
	case f.RequestHeaderModifier != nil:
		return f.RequestHeaderModifier
	}
	return f.ResponseHeaderModifier
}

// names returns the names of all headers that the filter changes, in lower case.
func (h *HTTPHeaderFilter) names() []string {
	if h == nil {
		return nil
	}
	var out []string
	for _, one := range slices.Concat(h.Set, h.Add) {
		out = append(out, strings.ToLower(one.Name))
	}
	for _, name := range h.Remove {
		out = append(out, strings.ToLower(name))
	}
	return out
}

// host returns the value to which the filter, which may be nil, sets the header Host; empty if it does not.
func (h *HTTPHeaderFilter) host() string {
	if h != nil {
		if i := slices.IndexFunc(h.Set, HTTPHeader.IsHost); i >= 0 {
			return h.Set[i].Value
		}
	}
	return ""
}

// IsHost reports whether the header is Host.
func (h HTTPHeader) IsHost() bool { return strings.EqualFold(h.Name, "host") }

// SetHost returns the value to which a header modifier among filters sets the request's Host; empty if none does.
func SetHost(filters []HTTPRouteFilter) string {
	return filterOf(filters, FilterRequestHeaders).headers().host()
}

var authorityPattern = regexp.MustCompile(`^[A-Za-z0-9._-]+(:[0-9]{1,5})?$`)

// common returns a header that both filters change; empty when there is none.
func (h *HTTPHeaderFilter) common(o *HTTPHeaderFilter) string {
	others := o.names()
	for _, name := range h.names() {
		if slices.Contains(others, name) {
			return name
		}
	}
	return ""
}

func (h *HTTPHeaderFilter) check(c *checker) {
	before, names := len(c.Errors), h.names()
	c.failIf(len(names) == 0, " is empty: specify set, add or remove")
	for i, name := range names {
		c.failIf(slices.Contains(names[:i], name), ": header %q is listed twice: each header can be modified only once", name)
		if name != "host" || h.host() == "" {
			c.add(changeable("", name))
		}
	}
	c.failIf(h.host() != "" && !authorityPattern.MatchString(h.host()), ": %.80q is not a host name with an optional port", h.host())
	for _, one := range slices.Concat(h.Set, h.Add) {
		c.failIf(one.Value == "" || strings.ContainsFunc(one.Value, func(r rune) bool { return r < ' ' && r != '\t' || r == 0x7f }),
			": the value of header %q is empty or has control characters", one.Name)
	}
	h.checkVariables(c)
	c.skip = len(c.Errors) > before
}

// framing are the headers by which HTTP itself works. Envoy writes them.
var framing = []string{"connection", "content-length", "keep-alive", "proxy-connection", "te", "transfer-encoding", "upgrade"}

// changeable refuses names of headers that a route must not change. An application learns from x-forwarded-client-cert who calls, and one behind CGI
// takes names with underscores for the same.
func changeable(at, name string) error {
	plain := strings.ReplaceAll(name, "_", "-")
	switch {
	case !headerPattern.MatchString(name):
		return fmt.Errorf("%s: %q is not a valid header name", at, name)
	case name == "host":
		return fmt.Errorf("%s: header %q can only be changed with set, or with the hostname field of filter %s", at, name, FilterRewrite)
	case slices.Contains(framing, name), plain == "x-forwarded-client-cert", strings.HasPrefix(plain, "x-hanse-"), strings.HasPrefix(plain, "x-envoy-"):
		return fmt.Errorf("%s: header %q cannot be changed: it is reserved for the mesh", at, name)
	}
	return nil
}

func (m HTTPRequestMirrorFilter) check(c *checker) {
	c.failIf(m.Percent != nil && m.Fraction != nil, " has percent and fraction: remove one")
}

func (f Fraction) check(c *checker) {
	c.skip = c.failIf(f.Numerator < 0 || f.Numerator > f.Whole(), ": %d/%d is not between 0 and 1", f.Numerator, f.Whole())
}

// Whole returns the denominator.
func (f Fraction) Whole() int32 {
	if f.Denominator == 0 {
		return 100
	}
	return f.Denominator
}

// Part returns the part of the calls that are copied, as numerator and denominator.
func (m HTTPRequestMirrorFilter) Part() Fraction {
	switch {
	case m.Percent != nil:
		return Fraction{*m.Percent, 100}
	case m.Fraction != nil:
		return Fraction{m.Fraction.Numerator, m.Fraction.Whole()}
	}
	return Fraction{1, 1}
}

func (m HTTPPathModifier) check(c *checker) {
	switch {
	case c.failIf(m.Type == ReplaceFullPath && m.ReplacePrefixMatch != "" || m.Type == ReplacePrefixMatch && m.ReplaceFullPath != "",
		" sets a field that does not belong to type %s: remove it", m.Type):
	case m.Type == ReplaceFullPath:
		c.add(checkPath(".replaceFullPath", groupReference.ReplaceAllString(m.ReplaceFullPath, "($1)")))
	case m.ReplacePrefixMatch != "":
		c.add(checkPath(".replacePrefixMatch", m.ReplacePrefixMatch))
	}
}

func (f HTTPRequestRedirectFilter) loops() bool {
	return f == HTTPRequestRedirectFilter{StatusCode: f.StatusCode}
}

func (f HTTPRequestRedirectFilter) check(c *checker) {
	c.warnIf(f.loops(), " changes nothing, so it would cause a redirect loop: specify scheme, hostname, port or path")
	c.failIf(!slices.Contains([]int32{0, 301, 302, 303, 307, 308}, f.StatusCode), ".statusCode: %d is not supported: specify 301, 302, 303, 307 or 308", f.StatusCode)
	checkHost(c, f.Hostname)
}

func (f HTTPURLRewriteFilter) check(c *checker) {
	c.failIf(f.Hostname == "" && f.Path == nil, " is empty: specify hostname or path")
	checkHost(c, f.Hostname)
}

func checkHost(c *checker, host string) {
	c.failIf(host != "" && !hostPattern.MatchString(host), ".hostname: %q is not a host name: use lower case and no port", host)
}
