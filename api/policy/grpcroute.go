package policy

import (
	"errors"
	"fmt"
	"regexp"
)

// GRPCRoute is an HTTPRoute that matches calls by their gRPC service and method. Its spec is that of Gateway API's GRPCRoute.
type GRPCRoute struct {
	Name   string        `json:"name"`
	Labels Labels        `json:"labels,omitempty"`
	Spec   GRPCRouteSpec `json:"spec"`
}

// GRPCRouteSpec sends the calls to some service ports on by rules. Calls that no rule of any route to the port matches are unimplemented.
type GRPCRouteSpec struct {
	ParentRefs []ParentReference `json:"parentRefs" minItems:"1" maxItems:"32" doc:"The service ports that the route applies to"`
	Rules      []GRPCRouteRule   `json:"rules" minItems:"1" maxItems:"16" doc:"Routing rules. The most specific match among all routes for a port takes precedence: service and method, then the longest service, then a method, then the most headers, then the oldest route. Unmatched requests fail with gRPC status UNIMPLEMENTED"`
}

// GRPCRouteRule tells what becomes of the calls that one of its matches covers.
type GRPCRouteRule struct {
	Name        string            `json:"name,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"Optional name of the rule"`
	Matches     []GRPCRouteMatch  `json:"matches,omitempty" maxItems:"64" doc:"Requests to match; any entry may match. Default: all requests"`
	Filters     []HTTPRouteFilter `json:"filters,omitempty" maxItems:"16" doc:"Header modifiers and request mirrors, as in an HTTPRoute"`
	BackendRefs []HTTPBackendRef  `json:"backendRefs,omitempty" maxItems:"16" doc:"Backend services. Requests are split between them by weight, as in an HTTPRoute"`
}

// GRPCRouteMatch covers the calls that have all that it names.
type GRPCRouteMatch struct {
	Method  *GRPCMethodMatch `json:"method,omitempty" doc:"The gRPC service and method to match. Default: all"`
	Headers []HTTPValueMatch `json:"headers,omitempty" maxItems:"16" doc:"Headers, all of which must match"`
}

// GRPCMethodMatch matches calls by what they call.
type GRPCMethodMatch struct {
	Type    string `json:"type,omitempty" enum:"Exact,RegularExpression" doc:"Match type. Default Exact. RegularExpression uses RE2 syntax and must match the whole name"`
	Service string `json:"service,omitempty" maxLength:"1024" example:"shop.v1.Payments" doc:"The gRPC service, including its package. Default: all services"`
	Method  string `json:"method,omitempty" maxLength:"1024" example:"Charge" doc:"The gRPC method. Default: all methods"`
}

var (
	grpcServicePattern = regexp.MustCompile(`^[A-Za-z_][A-Za-z_0-9]*([.][A-Za-z_][A-Za-z_0-9]*)*$`)
	grpcMethodPattern  = regexp.MustCompile(`^[A-Za-z_][A-Za-z_0-9]*$`)
)

// Validate checks the route as HTTPRoute.Validate does.
func (p GRPCRoute) Validate(knownClusters []string) (warnings []string, err error) {
	for i, r := range p.Spec.Rules {
		at := fmt.Sprintf("spec.rules[%d]", i)
		for j, m := range r.Matches {
			if err := m.Method.validate(fmt.Sprintf("%s.matches[%d].method", at, j)); err != nil {
				return nil, err
			}
		}
		for j, f := range r.Filters {
			if f.Type == FilterRedirect || f.Type == FilterRewrite {
				return nil, fmt.Errorf("%s.filters[%d]: filter %s is not supported for gRPC: remove it", at, j, f.Type)
			}
		}
	}
	rest := p.HTTP()
	for _, r := range rest.Spec.Rules {
		for i := range r.Matches {
			// Methods were checked above, and an HTTPRoute cannot name one.
			if m := r.Matches[i].Path; m != nil && m.Type == MatchMethodName {
				r.Matches[i].Path = &HTTPPathMatch{Type: MatchExact, Value: "/any/" + m.Value}
			}
		}
	}
	return rest.Validate(knownClusters)
}

func (m *GRPCMethodMatch) validate(at string) error {
	switch {
	case m == nil:
		return nil
	case m.Service == "" && m.Method == "":
		return errors.New(at + " is empty: specify service or method, or omit it to match all")
	case m.Type == MatchRegularExpression:
		_, path := m.path()
		return checkExpression(at, path)
	case m.Type != "" && m.Type != MatchExact:
		return oneOfWords(at+".type", m.Type, MatchExact, MatchRegularExpression)
	case m.Service != "" && !grpcServicePattern.MatchString(m.Service):
		return fmt.Errorf("%s.service: %q is not a gRPC service: use the form PACKAGE.SERVICE", at, m.Service)
	case m.Method != "" && !grpcMethodPattern.MatchString(m.Method):
		return fmt.Errorf("%s.method: %q is not a gRPC method", at, m.Method)
	}
	return nil
}

// path returns the match of the paths that calls of the method have, /SERVICE/METHOD.
func (m *GRPCMethodMatch) path() (kind, value string) {
	orAll := func(expression string) string {
		if expression == "" {
			return "[^/]+"
		}
		return "(?:" + expression + ")"
	}
	switch {
	case m.Type == MatchRegularExpression:
		return MatchRegularExpression, "/" + orAll(m.Service) + "/" + orAll(m.Method)
	case m.Service == "":
		return MatchMethodName, m.Method
	case m.Method == "":
		return MatchPathPrefix, "/" + m.Service
	}
	return MatchExact, "/" + m.Service + "/" + m.Method
}

// HTTP returns the route as an HTTPRoute of the same effect.
func (p GRPCRoute) HTTP() HTTPRoute {
	out := HTTPRoute{Name: p.Name, Labels: p.Labels, Spec: HTTPRouteSpec{ParentRefs: p.Spec.ParentRefs}}
	for _, r := range p.Spec.Rules {
		rule := HTTPRouteRule{Name: r.Name, Filters: r.Filters, BackendRefs: r.BackendRefs}
		for _, m := range r.Matches {
			match := HTTPRouteMatch{Headers: m.Headers}
			if m.Method != nil {
				kind, value := m.Method.path()
				match.Path = &HTTPPathMatch{Type: kind, Value: value}
			}
			rule.Matches = append(rule.Matches, match)
		}
		out.Spec.Rules = append(out.Spec.Rules, rule)
	}
	return out
}

// Kind returns the kind of document that the spec belongs to.
func (GRPCRouteSpec) Kind() Kind { return KindGRPCRoute }

// Affects returns the namespaces whose services the document concerns.
func (s GRPCRouteSpec) Affects() []string { return GRPCRoute{Spec: s}.HTTP().Spec.Affects() }

// EnforcedIn returns the clusters whose Envoys must follow the route: those of all callers.
func (s GRPCRouteSpec) EnforcedIn() []string { return nil }
