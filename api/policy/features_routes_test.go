package policy

import "testing"

func TestRoutesThatOlderAgentsRejectRequireAFeature(t *testing.T) {
	matching := func(expression string) HTTPRouteRule {
		return HTTPRouteRule{Matches: []HTTPRouteMatch{{Path: &HTTPPathMatch{Type: MatchRegularExpression, Value: expression}}}}
	}
	for name, rule := range map[string]HTTPRouteRule{
		"released": matching("/[a-z]+"),
		"long":     matching("/[0-9a-z-]{36}"),
		"fault":    {Fault: &TrafficFault{}},
		"sticky":   {SessionPersistence: &SessionPersistence{}},
		"core":     {BackendRefs: []HTTPBackendRef{{Group: "core"}}},
		"CORS":     {Filters: []HTTPRouteFilter{{CORS: &HTTPCORSFilter{}}}},
		"redirect": {Filters: []HTTPRouteFilter{{RequestRedirect: &HTTPRequestRedirectFilter{StatusCode: 303}}}},
	} {
		d := Document{Kind: KindHTTPRoute, Policy: &HTTPRoute{Spec: HTTPRouteSpec{Rules: []HTTPRouteRule{rule}}}}
		if got := d.Requires(); (got == "HTTPRoute") != (name == "released") {
			t.Errorf("%s requires %s", name, got)
		}
	}
}
