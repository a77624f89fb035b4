package ingressv1

import (
	"cmp"
	"regexp"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"

	"github.com/hanse-mesh/hanse/api/policy"
)

func typeOf(p networkingv1.HTTPIngressPath) networkingv1.PathType {
	return ptr.Deref(p.PathType, networkingv1.PathTypeImplementationSpecific)
}

// isTextPrefix reports whether a path also matches within a segment, as in nginx: /admin matches /admin.php.
func isTextPrefix(p networkingv1.HTTPIngressPath) bool {
	return typeOf(p) == networkingv1.PathTypeImplementationSpecific && p.Path != "" && !strings.HasSuffix(p.Path, "/") && !strings.HasPrefix(p.Path, acmePath)
}

// match returns the match for a path. As in ingress-nginx, one regular expression makes all prefixes of its host expressions, of which the longest wins.
func (t *Translation) match(s *Served, host string, p networkingv1.HTTPIngressPath) (m policy.HTTPRouteMatch) {
	path, kind := cmp.Or(p.Path, "/"), typeOf(p)
	switch {
	case kind == networkingv1.PathTypeExact:
		m.Path = &policy.HTTPPathMatch{Type: policy.MatchExact, Value: path}
	case s.expressions && p.Path != "":
		m.Path = &policy.HTTPPathMatch{Type: policy.MatchRegularExpression, Value: "(?i)(?:" + path + ").*"}
		if _, err := regexp.Compile(path); err != nil {
			m.Path.Value = path // An invalid rule keeps the requests with its literal beginning, and without one would take all.
		}
	// The next two are as long as the expression for the same path.
	case isTextPrefix(p):
		m.Path = &policy.HTTPPathMatch{Type: policy.MatchRegularExpression, Value: "(?:)(?:" + regexp.QuoteMeta(path) + ").*"}
	case t.byExpression[host] && path != "/":
		m.Path = &policy.HTTPPathMatch{Type: policy.MatchRegularExpression, Value: "(?:" + regexp.QuoteMeta(strings.TrimSuffix(path, "/")) + ")(/.*)?"}
	default:
		m.Path = &policy.HTTPPathMatch{Type: policy.MatchPathPrefix, Value: path}
	}
	if !s.expressions && strings.ContainsAny(path, "*(") {
		s.warn("Path %s is taken literally: remove a final *, or set %suse-regex", path, nginxPrefix)
	}
	// Unlike in Gateway API, a wildcard stands for one label.
	if suffix, wildcard := strings.CutPrefix(host, policy.Any); wildcard {
		m.Headers = []policy.HTTPValueMatch{{Name: "host", Type: policy.MatchRegularExpression, Value: "(?i)[^.]+" + regexp.QuoteMeta(suffix) + "(:[0-9]+)?"}}
	}
	return m
}

// spellings returns the requests that some application reads as one of the paths, although they are spelled differently. Of a regular expression, only the
// literal beginning counts.
func (s *Served) spellings(paths []networkingv1.HTTPIngressPath) (out []policy.RequestMatch) {
	add := func(patterns ...string) { out = append(out, policy.RequestMatch{Paths: patterns, NotPaths: patterns}) }
	for _, p := range paths {
		path, exact := p.Path, typeOf(p) == networkingv1.PathTypeExact
		if s.expressions && !exact {
			path = literalStart.FindString(strings.TrimPrefix(path, "^"))
		}
		switch stem := strings.TrimSuffix(path, "/"); {
		case exact || stem == "":
			add(cmp.Or(path, "/"))
		case stem == path && (s.expressions || isTextPrefix(p)):
			add(stem + "*")
			fallthrough
		default:
			add(stem, stem+"/*")
		}
	}
	return out
}

var literalStart = regexp.MustCompile(`^/[-\w/]*`)
