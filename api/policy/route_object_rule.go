package policy

import (
	"cmp"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// AddRule decodes and validates the next rule of the object from generic JSON. The API server has accepted the object already, so an error cannot reject it,
// and invalidates only this rule.
func (o *RouteObject) AddRule(content any) {
	r := ruleReader{index: len(o.Rules)}
	var rule HTTPRouteRule
	if o.Kind == KindGRPCRoute {
		rule = r.grpc(content)
	} else {
		// The fields of a TCPRoute's rule are among these.
		rule = r.http(content)
	}
	if len(r.errors) > 0 {
		o.Rules = append(o.Rules, RouteObjectRule{HTTPRouteRule{Matches: rule.Matches}, r.errors[0].Error()})
		return
	}
	for i := range rule.BackendRefs {
		b := &rule.BackendRefs[i]
		b.Kind, b.Namespace = ReferenceKind(b.Group, b.Kind), cmp.Or(b.Namespace, o.Namespace)
	}
	for _, f := range rule.Filters {
		if f.RequestMirror != nil {
			b := &f.RequestMirror.BackendRef
			b.Kind, b.Namespace = ReferenceKind(b.Group, b.Kind), cmp.Or(b.Namespace, o.Namespace)
		}
	}
	o.Rules = append(o.Rules, RouteObjectRule{HTTPRouteRule: rule})
}

// ruleReader collects the errors of one rule.
type ruleReader struct {
	index  int
	errors Errors
}

func (r *ruleReader) http(content any) (rule HTTPRouteRule) {
	r.decode(content, &rule)
	rule.Filters = effective(rule.Filters, rule.BackendRefs)
	for i := range rule.Matches {
		m := &rule.Matches[i]
		m.Headers, m.QueryParams = firstOfEach(m.Headers, strings.ToLower), firstOfEach(m.QueryParams, strings.Clone)
	}
	r.check(&rule)
	for _, m := range rule.Matches {
		if m.Path != nil && !passes(m.Path) {
			*m.Path = HTTPPathMatch{Type: MatchRegularExpression, Value: widened(m.Path.Value)}
		}
		widenValues(m.Headers)
		widenValues(m.QueryParams)
	}
	return rule
}

func (r *ruleReader) grpc(content any) HTTPRouteRule {
	var rule GRPCRouteRule
	r.decode(content, &rule)
	rule.Filters = effective(rule.Filters, rule.BackendRefs)
	for i := range rule.Matches {
		m := &rule.Matches[i]
		if m.Headers = firstOfEach(m.Headers, strings.ToLower); m.Method != nil && m.Method.Type != MatchRegularExpression {
			m.Method.Service = strings.TrimPrefix(m.Method.Service, ".")
		}
	}
	r.check(&rule)
	for _, m := range rule.Matches {
		if m.Method != nil && !passes(m.Method) {
			*m.Method = GRPCMethodMatch{Type: MatchRegularExpression, Service: widened(m.Method.Service), Method: widened(m.Method.Method)}
		}
		widenValues(m.Headers)
	}
	return GRPCRoute{Spec: GRPCRouteSpec{Rules: []GRPCRouteRule{rule}}}.HTTP().Spec.Rules[0]
}

func (r *ruleReader) decode(content, rule any) {
	for _, f := range below("spec.rules["+strconv.Itoa(r.index)+"]", decode(content, reflect.ValueOf(rule).Elem())) {
		r.errors = append(r.errors, f)
	}
}

// unchecked matches the fields that invalidate no rule: its name has no effect, and a backend that does not resolve fails only its own share.
var unchecked = regexp.MustCompile(`(rules\[\d+\]\.name|backendRefs?(\[\d+\])?\.(group|kind|name))$`)

func (r *ruleReader) check(rule any) {
	c := checkPart(rule, step{name: "spec.rules"}, step{index: r.index})
	for i, err := range c.Errors {
		if !unchecked.MatchString(c.failed[i]) {
			r.errors = append(r.errors, err)
		}
	}
}

// checkPart validates a pointer to a part of a policy.
func checkPart(part any, path ...step) *checker {
	v := reflect.ValueOf(part)
	c := &checker{path: path, oversized: oversized(v, noRules)}
	c.value(v, noRules)
	return c
}

func passes(part any) bool { return len(checkPart(part).Errors) == 0 }

// effective removes the filters that change nothing from a rule and its backends. Gateway API allows them, and templates produce them.
func effective(filters []HTTPRouteFilter, backends []HTTPBackendRef) []HTTPRouteFilter {
	for i := range backends {
		backends[i].Filters = effective(backends[i].Filters, nil)
	}
	return slices.DeleteFunc(filters, func(f HTTPRouteFilter) bool {
		return f.headers() != nil && len(f.headers().names()) == 0 || f.URLRewrite != nil && *f.URLRewrite == HTTPURLRewriteFilter{}
	})
}

// firstOfEach removes further matches of the same name, which Gateway API ignores.
func firstOfEach(list []HTTPValueMatch, canonical func(string) string) (out []HTTPValueMatch) {
	for _, m := range list {
		if !slices.ContainsFunc(out, func(o HTTPValueMatch) bool { return canonical(o.Name) == canonical(m.Name) }) {
			out = append(out, m)
		}
	}
	return out
}

func widenValues(list []HTTPValueMatch) {
	for i, m := range list {
		if !passes(&m) {
			list[i].Type, list[i].Value = MatchRegularExpression, widened(m.Value)
		}
	}
}

// literalStart is short enough for two of its matches to fit into one expression.
var literalStart = regexp.MustCompile(`^[A-Za-z0-9/_-]{0,32}`)

// widened returns a valid expression in place of a value that cannot be matched: its literal beginning, followed by anything. The requests that the value was
// meant for so stay with their rule.
func widened(value string) string {
	value = strings.TrimPrefix(value, "^")
	start := literalStart.FindString(value)
	rest := value[len(start):]
	if start != "" && strings.IndexAny(rest, "?*{") == 0 {
		start = start[:len(start)-1]
	}
	for i, depth := 0, 0; i < len(rest); i++ {
		switch rest[i] {
		case '\\':
			i++
		case '(':
			depth++
		case ')':
			depth--
		case '|':
			if depth <= 0 {
				return ".*"
			}
		}
	}
	return start + ".*"
}
