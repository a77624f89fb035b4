package policy

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// The client's Envoy applies a route's filters, and the server's Envoy authorizes the result. So a request that a Deny or Custom rule matches as the client
// sent it can arrive in a form that the rule does not match. This file looks for an example of such a request.

// maxExamples bounds the paths that are tried for one policy and one rule of a route, since each is compared with the whole policy.
const maxExamples = 128

// changesRequests reports whether the rule has a filter that a policy could notice.
func (r HTTPRouteRule) changesRequests() bool {
	return r.Filter(FilterRewrite) != nil || len(r.headerFilters()) > 0
}

// rewrittenPast describes a request that the policy matches before the rule's filters, and not after them; it is empty if none is found.
func (r HTTPRouteRule) rewrittenPast(p AuthorizationPolicySpec) string {
	matches, clauses, tried := r.Matches, p.clauses(), 0
	if len(matches) == 0 {
		matches = []HTTPRouteMatch{{}}
	}
	for _, m := range matches {
		for _, c := range clauses {
			for _, path := range c.examples(m) {
				if tried++; tried > maxExamples {
					return ""
				}
				if i := slices.IndexFunc(c.Headers, r.hides); i >= 0 {
					return fmt.Sprintf("the route changes header %s before the policy is checked", c.Headers[i].Name)
				}
				after := r.rewritten(m, path)
				if !slices.ContainsFunc(clauses, func(o clause) bool { return o.hasPath(after) && reflect.DeepEqual(o.others, c.others) }) {
					return fmt.Sprintf("the route rewrites %s to %s before the policy is checked", path, after)
				}
			}
		}
	}
	return ""
}

// clause is one entry of a rule's 'to'.
type clause struct {
	RequestMatch
	// others is the rule with this entry alone, and without its paths.
	others AuthorizationRule
	// listed and excluded match Paths and NotPaths.
	listed, excluded func(path string) bool
}

func (s AuthorizationPolicySpec) clauses() []clause {
	var out []clause
	for _, r := range s.Rules {
		for _, to := range r.AsMeant().To {
			c := clause{to, r, pathMatcher(to.Paths), pathMatcher(to.NotPaths)}
			to.Paths, to.NotPaths = nil, nil
			c.others.To = []RequestMatch{to}
			out = append(out, c)
		}
	}
	return out
}

func (c clause) hasPath(path string) bool {
	return (len(c.Paths) == 0 || c.listed(path)) && !c.excluded(path)
}

// pathMatcher returns a function that reports whether a path matches one of some entries of RequestMatch.Paths.
func pathMatcher(paths []string) func(string) bool {
	patterns := mapped(paths, func(path string) string {
		pattern, open := PathPattern(path)
		if open {
			return pattern
		}
		return pattern + "$"
	})
	expression, err := regexp.Compile("^(?:" + strings.Join(patterns, "|") + ")")
	return func(path string) bool { return len(paths) > 0 && err == nil && expression.MatchString(path) }
}

// examples returns some paths that both the clause and a route's match cover.
func (c clause) examples(m HTTPRouteMatch) []string {
	if m.Method != "" && (len(c.Methods) > 0 && !slices.Contains(c.Methods, m.Method) || slices.Contains(c.NotMethods, m.Method)) {
		return nil
	}
	kind, own := m.PathMatch()
	below := strings.TrimSuffix(own, "/") + "/"
	routed := func(path string) bool {
		return path == own || kind == MatchPathPrefix && strings.HasPrefix(path, below)
	}
	if kind == MatchRegularExpression {
		expression, err := regexp.Compile(own)
		if err != nil {
			return nil
		}
		expression.Longest()
		own, _ = expression.LiteralPrefix()
		below, routed = own, func(path string) bool { return path != "" && expression.FindString(path) == path }
	}
	paths := mapped(c.Paths, strings.NewReplacer(AnySegments, "x", AnySegment, "x", Any, "x").Replace)
	return slices.DeleteFunc(append(paths, own, below+"x"), func(path string) bool { return !routed(path) || !c.hasPath(path) })
}

// rewritten returns the path with which a request that m matches is sent on.
func (r HTTPRouteRule) rewritten(m HTTPRouteMatch, path string) string {
	f := r.Filter(FilterRewrite)
	if f == nil || f.URLRewrite.Path == nil {
		return path
	}
	by, replacesPrefix := r.PrefixReplacement()
	if !replacesPrefix {
		return f.URLRewrite.Path.fullPath(m, path)
	}
	_, prefix := m.PathMatch()
	return cmp.Or(strings.TrimSuffix(by, "/")+strings.TrimPrefix(path, strings.TrimSuffix(prefix, "/")), "/")
}

// headerFilters returns the changes of request headers, by the rule or by one of its backends.
func (r HTTPRouteRule) headerFilters() []HTTPHeaderFilter {
	var out []HTTPHeaderFilter
	filters := slices.Clone(r.Filters)
	for _, b := range r.BackendRefs {
		filters = append(filters, b.Filters...)
	}
	for _, f := range filters {
		switch {
		case f.RequestHeaderModifier != nil:
			out = append(out, *f.RequestHeaderModifier)
		case f.URLRewrite != nil && f.URLRewrite.Hostname != "":
			out = append(out, HTTPHeaderFilter{Set: []HTTPHeader{{Name: "host", Value: f.URLRewrite.Hostname}}})
		}
	}
	return out
}

// hides reports whether the rule removes a header, or sets it to a value that h does not list.
func (r HTTPRouteRule) hides(h HeaderMatch) bool {
	same := func(name string) bool { return strings.EqualFold(name, h.Name) }
	return slices.ContainsFunc(r.headerFilters(), func(f HTTPHeaderFilter) bool {
		return slices.ContainsFunc(f.Remove, same) || slices.ContainsFunc(f.Set, func(s HTTPHeader) bool { return same(s.Name) && !slices.Contains(h.Values, s.Value) })
	})
}
