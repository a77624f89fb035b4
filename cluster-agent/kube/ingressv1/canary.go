package ingressv1

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
)

// canary selects the requests that a canary Ingress takes from the Ingress with the same host and path.
type canary struct {
	// choices are tried in order, before the weight.
	choices       []choice
	weight, total int
}

// choice sends the requests with a header to the canary, or keeps them from it.
type choice struct {
	header   policy.HTTPValueMatch
	toCanary bool
}

// readCanary reads a canary Ingress. As in ingress-nginx, its requests get the annotations of the main Ingress.
func (s *Served) readCanary(own unread) {
	const largestWeight = 1_000_000
	weight, err := number(cmp.Or(own["canary-weight"], "0"))
	s.report("canary-weight", own["canary-weight"], err)
	total, _ := number(own["canary-weight-total"])
	total = max(total, 100)
	scale := 1 + (total-1)/largestWeight
	s.canary = &canary{weight: min(weight, total) / scale, total: total / scale}
	if name := own["canary-by-header"]; name != "" {
		s.report("canary-by-header", name,
			s.canary.byHeader(name, own["canary-by-header-value"], own["canary-by-header-pattern"]))
	}
	if name := own["canary-by-cookie"]; name != "" {
		cookie := `(?:.*; *)?(?i:` + regexp.QuoteMeta(name) + ")="
		s.canary.choose("cookie", cookie+"always(?:;.*)?", true)
		s.canary.choose("cookie", cookie+"never(?:;.*)?", false)
	}
}

func (c *canary) choose(header, pattern string, toCanary bool) {
	match := policy.HTTPValueMatch{Name: header, Type: policy.MatchRegularExpression, Value: pattern}
	c.choices = append(c.choices, choice{header: match, toCanary: toCanary})
}

func (c *canary) byHeader(name, value, pattern string) error {
	switch _, invalid := regexp.Compile(pattern); {
	case !settable.MatchString(name) || strings.EqualFold(name, "host"):
		return errors.New("must name a header other than Host")
	case value != "":
		c.choose(name, regexp.QuoteMeta(value), true)
	case invalid != nil:
		return errors.New("needs an RE2 expression in canary-by-header-pattern")
	case pattern != "":
		c.choose(name, ".*(?:"+pattern+").*", true)
	default:
		c.choose(name, "always", true)
		c.choose(name, "never", false)
	}
	return nil
}

// attachCanary gives each path of a canary Ingress to the oldest location for it. A younger one gets no requests, and
// must not outrank the guards of the oldest with the canary's header matches.
func (t *Translation) attachCanary(s *Served) {
	for _, own := range s.locations() {
		all := t.servers[own.host]
		i := slices.IndexFunc(all, func(l *location) bool {
			samePath := l.path == own.path || l.kind == prefix && l.rank() == own.rank()
			return samePath && (l.kind == exact) == (own.kind == exact) && l.fallback == own.fallback
		})
		switch at := own.host + own.path; {
		case i < 0 || all[i].of.Namespace != s.Namespace || own.backend.Service == nil:
			s.warn("The canary for %s gets no requests: it needs a Service, and a main Ingress in its namespace", at)
		case all[i].canary != nil:
			s.warn("The canary for %s gets no requests: an older canary has that path", at)
		default:
			all[i].canary = own
		}
	}
}

// withCanary returns the rules that divide the requests of the location's rule. Each has both backends.
func (l *location) withCanary(rule policy.HTTPRouteRule) (out []policy.HTTPRouteRule) {
	if l.canary == nil || len(rule.BackendRefs) == 0 {
		return []policy.HTTPRouteRule{rule}
	}
	c := l.canary.of.canary
	service := l.canary.backend.Service
	split := func(weight int) policy.HTTPRouteRule {
		main := rule.BackendRefs[0]
		main.Weight = new(int32(c.total - weight))
		second := policy.HTTPBackendRef{Name: service.Name, Port: service.Port.Number, Weight: new(int32(weight))}
		divided := rule
		divided.BackendRefs = []policy.HTTPBackendRef{main, second}
		return divided
	}
	for _, choice := range c.choices {
		chosen := split(0)
		if choice.toCanary {
			chosen = split(c.total)
		}
		out = append(out, withHeader(chosen, choice.header))
	}
	rest := split(c.weight)
	if session := l.of.settings.Traffic.Session; session != nil && session.Cookie != nil {
		side := "hanse-" + rule.BackendRefs[0].Name
		rest.SessionPersistence = &policy.SessionPersistence{SessionName: side}
		// A session without a side is older than the canary, and stays where it is.
		out = append(out, withHeader(rest, hasCookie(side)), withHeader(split(0), hasCookie(session.Cookie.Name)))
	}
	return append(out, rest)
}

func withHeader(rule policy.HTTPRouteRule, header policy.HTTPValueMatch) policy.HTTPRouteRule {
	match := rule.Matches[0]
	match.Headers = append(slices.Clone(match.Headers), header)
	rule.Matches = []policy.HTTPRouteMatch{match}
	return rule
}

func hasCookie(name string) policy.HTTPValueMatch {
	pattern := `(?:.*; *)?` + regexp.QuoteMeta(name) + "=.*"
	return policy.HTTPValueMatch{Name: "cookie", Type: policy.MatchRegularExpression, Value: pattern}
}
