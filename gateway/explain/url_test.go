package explain_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/explain"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

var edgeAndCart = []model.Workload{
	{ID: "edge", Namespace: "shop", Ingress: &model.WorkloadIngress{Gateway: "public"}, Health: model.WorkloadHealth{Ready: true}},
	{ID: "cart", Service: model.ServiceKey{Namespace: "shop", Name: "cart"}, Ports: []model.WorkloadPort{{Port: model.Port{Number: 8080, Protocol: model.ProtocolHTTP}}}},
}

func TestURLOfAnIngressObject(t *testing.T) {
	office := []string{"/office", "/office/*"}
	route := func(name string, s policy.IngressSettings, m policy.HTTPRouteMatch) *policy.RouteObject {
		s.Rules = []policy.IngressRule{{}}
		rule := policy.HTTPRouteRule{Matches: []policy.HTTPRouteMatch{m}, BackendRefs: []policy.HTTPBackendRef{{Kind: policy.RefServiceImport, Name: "cart", Port: 8080}}}
		return &policy.RouteObject{
			Kind: policy.KindHTTPRoute, Namespace: "shop", Name: name, Ingress: &s, Rules: []policy.RouteObjectRule{{HTTPRouteRule: rule}},
			Parents: []policy.RouteParent{{ParentReference: policy.ParentReference{Kind: policy.RefGateway, Namespace: "shop", Name: "public"}}},
		}
	}
	guards := policy.IngressSettings{
		Allowed: policy.AddressRanges([]string{"192.0.2.0/24"}), Reserved: []policy.RequestMatch{{Paths: office, NotPaths: office}},
		Login: &policy.Login{Backend: policy.BackendReference{Kind: policy.RefServiceImport, Namespace: "shop", Name: "cart", Port: 8080}},
	}
	s := snapshot.Build(snapshot.Inputs{Cluster: "eu", Policies: &policy.Enforced{}, Workloads: edgeAndCart, Routes: &policy.RouteObjects{
		Gateways: []*policy.GatewayObject{{Key: model.ServiceKey{Namespace: "shop", Name: "public"}, Listeners: []policy.ListenerObject{
			{GatewayListener: policy.GatewayListener{Name: "http", Protocol: policy.ListenerHTTP, Port: 80}, Namespaces: []string{policy.Any}},
		}}},
		List: []*policy.RouteObject{
			route("guarded", guards, policy.HTTPRouteMatch{Path: &policy.HTTPPathMatch{Value: "/office"}}),
			route("versions", guards, policy.HTTPRouteMatch{
				Path: &policy.HTTPPathMatch{Type: policy.MatchRegularExpression, Value: "/v[0-9]/internal"},
			}),
			route("open", policy.IngressSettings{}, policy.HTTPRouteMatch{Headers: []policy.HTTPValueMatch{{Name: "host", Value: "a.example"}, {Name: "x-forwarded-proto", Value: "http"}}}),
		},
	}})
	for q, want := range map[explain.URLQuestion]string{
		{URL: "http://a.example/"}:                            "shop/open matches",
		{URL: "http://b.example/"}:                            "the response is 404",
		{URL: "http://a.example/office"}:                      "the source ranges of shop/guarded deny",
		{URL: "http://a.example/office", Client: "192.0.2.7"}: "the login proxy shop/cart must allow it",
		{URL: "http://a.example/v1//internal"}:                "that of an Ingress with access restrictions",
		{URL: "http://a.example/office%2Fx"}:                  "that of an Ingress with access restrictions",
	} {
		if got := fmt.Sprint(explain.URL(s, q, time.Time{}, nil)); !strings.Contains(got, want) {
			t.Errorf("%+v: got %s, want %q", q, got, want)
		}
	}
}

func TestURL(t *testing.T) {
	documents, err := policy.ParseDocuments("test", []byte(`
{kind: Gateway, name: public, spec: {namespace: shop, listeners: [{name: web, protocol: HTTP, port: 80, hostname: '*.example'}]}}
---
{kind: HTTPRoute, name: site, spec: {parentRefs: [{kind: Gateway, namespace: shop, name: public}], rules: [
  {matches: [{path: {value: /cart}}], backendRefs: [{name: cart}]},
  {matches: [{path: {value: /cart}, method: POST}, {queryParams: [{name: v, value: '2'}]}], backendRefs: [{name: gone}]}]}}
---
{kind: ExternalAuthorizer, name: login, spec: {service: {namespace: a, name: b, port: c}, protocol: HTTP, http: {allowedResponseHeaders: [x-user]}}}
---
{kind: AuthorizationPolicy, name: ask, spec: {target: {namespaces: [shop], gateways: [public]}, action: Custom, authorizer: login, rules: [{to: [{paths: [/cart/admin]}]}]}}
---
{kind: AuthorizationPolicy, name: admin, spec: {target: {namespaces: [shop], gateways: [public]}, action: Deny,
  rules: [{to: [{paths: [/cart/admin*], notHeaders: [{name: x-user, values: [admin]}]}]}]}}
---
{kind: AuthorizationPolicy, name: block, spec: {target: {namespaces: [shop], gateways: [public]}, action: Deny, rules: [{from: [{addresses: [192.0.2.0/24]}]}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	s := snapshot.Build(snapshot.Inputs{Cluster: "eu", Policies: new(policy.NewSet(documents...).Enforced()), Workloads: edgeAndCart})
	for q, want := range map[explain.URLQuestion]string{
		{URL: "http://A.example./x/../cart/1"}:              "edge [shop/cart:8080]",
		{URL: "http://a.example/cart/admin"}:                "by the headers that the authorizer sets",
		{URL: "http://a.example/cart/admins"}:               "AuthorizationPolicy admin denies",
		{URL: "http://a.example/carts"}:                     "the response is 404",
		{URL: "http://a.example?v=2"}:                       "backend gone.shop is not reachable",
		{URL: "http://a.example/cart", Client: "192.0.2.7"}: "AuthorizationPolicy block denies",
		{URL: "https://a.example:80/cart"}:                  "protocol is HTTP",
		{URL: "http://example/cart"}:                        "[] <nil>",
		{URL: "tcp://a.example"}:                            "needs a port",
		{URL: "http://a.example", Client: "me"}:             "not an IP address",
	} {
		if got := fmt.Sprint(explain.URL(s, q, time.Time{}, nil)); !strings.Contains(got, want) {
			t.Errorf("%+v: got %s, want %q", q, got, want)
		}
	}
}
