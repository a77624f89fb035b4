package policy

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// maxRouteMatches is Gateway API's limit for all rules of a route together.
const maxRouteMatches = 128

var (
	headerPattern = regexp.MustCompile(`^[A-Za-z0-9!#$&'*+.^_|~-]+$`)
	hostPattern   = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?([.][a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`)
	// urlPattern matches paths as they stand in requests: other characters are escaped there.
	urlPattern = regexp.MustCompile(`^/(?:[-A-Za-z0-9/._~!$&'()*+,;=:@]|%[0-9a-fA-F]{2})*$`)
)

// Validate checks the route. Clusters outside knownClusters give warnings, not errors. When knownClusters is empty, there are no warnings about them.
func (p HTTPRoute) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

func (s HTTPRouteSpec) check(c *checker) {
	matches := 0
	for _, r := range s.Rules {
		matches += len(r.Matches)
	}
	c.failIf(matches > maxRouteMatches, ".rules has %d matches: at most %d are allowed in one route", matches, maxRouteMatches)
	checkHostnames(c, s.ParentRefs, s.Hostnames)
	c.warnIf(!s.CoversAll() && len(s.ServiceParents()) > 0, ".rules: requests that match no rule get status 404, unless another route for the service matches them: add a rule without matches as a default")
}

func (r HTTPRouteRule) check(c *checker) {
	r.checkFilters(c)
	r.checkDirectResponse(c)
	redirects := r.Filter(FilterRedirect) != nil
	weighted := func(b HTTPBackendRef) bool { return b.Share() > 0 }
	c.warnIf(!r.Responds() && !slices.ContainsFunc(r.BackendRefs, weighted),
		" has no backend with a weight above 0: its requests get status 500")
	c.warnIf(redirects && r.Retry != nil, ".retry has no effect: the client's proxy sends the redirect itself")
	c.warnIf(redirects && r.Fault != nil, ".fault has no effect on redirected requests")
	for i, b := range r.BackendRefs {
		for j, f := range b.Filters {
			// Envoy would apply the rule's changes after the backend's, which is not what the reader expects.
			both := f.headers().common(r.Filter(f.Type).headers())
			c.failIf(both != "", ".backendRefs[%d].filters[%d] modifies header %q, which the rule's filter also modifies: remove one of them", i, j, both)
		}
	}
}

func (b HTTPBackendRef) check(c *checker) {
	for i, f := range b.Filters {
		c.failIf(f.Type != FilterRequestHeaders && f.Type != FilterResponseHeaders, ".filters[%d]: %s is not supported on individual backends yet: set it on the rule", i, f.Type)
	}
	onceEach(c, b.Filters)
}

// CoversAll reports whether one of the rules covers all calls.
func (s HTTPRouteSpec) CoversAll() bool {
	return slices.ContainsFunc(s.Rules, func(r HTTPRouteRule) bool {
		return len(r.Matches) == 0 || slices.ContainsFunc(r.Matches, HTTPRouteMatch.everything)
	})
}

// everything reports whether the match covers all calls.
func (m HTTPRouteMatch) everything() bool {
	kind, path := m.PathMatch()
	return kind == MatchPathPrefix && path == "/" && len(m.Headers)+len(m.QueryParams) == 0 && m.Method == ""
}

// PathMatch returns the type and the value of the path match, with Gateway API's defaults; prefixes have no slash at their end.
func (m HTTPRouteMatch) PathMatch() (kind, value string) {
	kind, value = MatchPathPrefix, "/"
	if m.Path != nil {
		if m.Path.Type != "" {
			kind = m.Path.Type
		}
		if m.Path.Value != "" {
			value = m.Path.Value
		}
	}
	if kind == MatchPathPrefix && value != "/" {
		value = strings.TrimSuffix(value, "/")
	}
	return kind, value
}

func (m HTTPRouteMatch) check(c *checker) {
	c.failIf(m.Method == "CONNECT", ".method: CONNECT is not supported yet")
	distinctNames(c, "headers", m.Headers, strings.EqualFold)
	distinctNames(c, "queryParams", m.QueryParams, func(a, b string) bool { return a == b })
}

func (m HTTPPathMatch) check(c *checker) {
	if m.Type == MatchRegularExpression {
		c.add(checkExpression(".value", m.Value))
	} else if m.Value != "" {
		c.add(checkPath(".value", m.Value))
	}
}

// checkPath refuses paths that no request has, and such that an application might read as another one.
func checkPath(at, path string) error {
	if !urlPattern.MatchString(path) || strings.Contains(path, "//") || strings.Contains(path+"/", "/./") || strings.Contains(path+"/", "/../") ||
		strings.Contains(strings.ToLower(path), "%2f") {
		return fmt.Errorf("%s: %q is not a path: it must start with /, be percent-encoded, and contain no query, no // and no . or .. segments", at, path)
	}
	if len(path) > 1024 {
		return fmt.Errorf("%s has %d characters: at most 1024 are allowed", at, len(path))
	}
	return nil
}

// distinctNames rejects two matches of the same header or query parameter.
func distinctNames(c *checker, field string, list []HTTPValueMatch, same func(a, b string) bool) {
	for i, m := range list {
		c.failIf(slices.ContainsFunc(list[:i], func(o HTTPValueMatch) bool { return same(o.Name, m.Name) }),
			".%s[%d].name: %q is listed twice: all conditions must match, so remove one", field, i, m.Name)
	}
}

func (m HTTPValueMatch) check(c *checker) {
	if m.Type == MatchRegularExpression {
		c.add(checkExpression(".value", m.Value))
	}
}

func (t HTTPRouteTimeouts) check(c *checker) {
	request, attempt := HTTPRouteRule{Timeouts: &t}.Limits()
	c.failIf(request > 0 && attempt > request,
		".backendRequest: %s is longer than the request timeout of %s, which includes all retries: shorten it", t.BackendRequest, t.Request)
}
