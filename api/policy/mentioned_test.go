package policy

import (
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestMisspeltNamesAreNoticed(t *testing.T) {
	known := Known{Services: []model.ServiceKey{{Namespace: "shop", Name: "cart"}, {Namespace: "bank", Name: "till"}}, TrustDomains: []string{"eu.acme", "us.acme"}, JWTProviders: []string{"corp"}, Authorizers: []string{"opa"}}
	target := func(service string) Target { return Target{Namespaces: []string{"shop"}, Services: []string{service}} }
	route := func(parent, backend string) Policy {
		return &HTTPRoute{Name: "r", Spec: HTTPRouteSpec{
			ParentRefs: []ParentReference{{Kind: RefService, Namespace: "shop", Name: parent}},
			Rules:      []HTTPRouteRule{{BackendRefs: []HTTPBackendRef{{Name: backend}}}},
		}}
	}
	atGateway := func(backend string) Policy {
		r := route("edge", backend).(*HTTPRoute)
		r.Spec.ParentRefs[0].Kind = RefGateway
		return r
	}
	rollout := func(service, canary string) Policy {
		return &Rollout{Name: "r", Spec: RolloutSpec{Service: RolloutService{Namespace: "shop", Name: service}, Canary: BackendReference{Name: canary}}}
	}
	from := func(id string) []AuthorizationRule {
		return []AuthorizationRule{{From: []CallerMatch{{Identities: []string{id}}}}}
	}
	token := func(action, provider string) Policy {
		return &AuthorizationPolicy{Spec: AuthorizationPolicySpec{Target: target("cart"), Action: action, Rules: []AuthorizationRule{{Tokens: []TokenMatch{{Provider: provider}}}}}}
	}
	crat := `: refers to service shop/crat, which no cluster exports: did you mean "cart"?`
	next := ": refers to service shop/next, which no cluster exports: its share of requests fails unless the client's own cluster has the service"
	for _, tt := range []struct {
		what   string
		policy Policy
		want   []string
	}{
		{"a right name", &RateLimit{Spec: RateLimitSpec{Target: target("cart")}}, nil},
		{"a misspelt one", &TrafficPolicy{Spec: TrafficPolicySpec{Target: target("crat")}}, []string{`spec.target.services[0]: service "crat" is not known: did you mean "cart"?`}},
		{"one that only its own cluster may know", &AuthorizationPolicy{Spec: AuthorizationPolicySpec{Target: target("ledger")}}, nil},
		{"one of another namespace", &RateLimit{Spec: RateLimitSpec{Target: target("til")}}, nil},
		{"a misspelt service of a route", route("crat", "cart"), []string{"spec.parentRefs[0]" + crat}},
		{"a misspelt backend", route("cart", "crat"), []string{"spec.rules[0].backendRefs[0]" + crat}},
		{"a backend that is to come", route("cart", "next"), []string{"spec.rules[0].backendRefs[0]" + next}},
		{"a local backend of a Gateway in Kubernetes", atGateway("next"), nil},
		{"a misspelt backend of such a Gateway", atGateway("crat"), []string{"spec.rules[0].backendRefs[0]" + crat}},
		{"a misspelt canary", rollout("cart", "crat"), []string{"spec.canary" + crat}},
		{"a canary that is not exported", rollout("cart", "next"), []string{"spec.canary" + next}},
		{"a member's identity", &AuthorizationPolicy{Spec: AuthorizationPolicySpec{Target: target("cart"), Rules: from("spiffe://eu.acme/ns/a/sa/b")}}, nil},
		{"nobody's identity", &AuthorizationPolicy{Spec: AuthorizationPolicySpec{Target: target("cart"), Rules: from("spiffe://eu.acne/ns/a/sa/b")}},
			[]string{`spec.rules[0].from[0].identities[0]: trust domain "eu.acne" belongs to no member cluster, so it matches no client (known: eu.acme, us.acme): did you mean "eu.acme"?`}},
		{"a provider of tokens", token(ActionAllow, "corp"), nil},
		{"a misspelt provider that allows", token(ActionAllow, "crop"), []string{`spec.rules[0].tokens[0].provider: there is no JWTProvider "crop", so no token is accepted: did you mean "corp"?`}},
		{"a misspelt provider that denies", token(ActionDeny, "crop"), []string{`spec.rules[0].tokens[0].provider: there is no JWTProvider "crop", so the rule denies requests regardless of their token: did you mean "corp"?`}},
		{"an authorizer", &AuthorizationPolicy{Spec: AuthorizationPolicySpec{Target: target("cart"), Authorizer: "opa"}}, nil},
		{"a misspelt authorizer", &AuthorizationPolicy{Spec: AuthorizationPolicySpec{Target: target("cart"), Authorizer: "oqa"}},
			[]string{`spec.authorizer: there is no ExternalAuthorizer "oqa", so all requests that match the rules are denied: did you mean "opa"?`}},
		{"an authorizer's service that is not exported", &ExternalAuthorizer{Spec: ExternalAuthorizerSpec{Service: AuthorizerService{Namespace: "shop", Name: "judge"}}}, nil},
		{"an authorizer's misspelt service", &ExternalAuthorizer{Spec: ExternalAuthorizerSpec{Service: AuthorizerService{Namespace: "shop", Name: "crat"}}}, []string{`spec.service.name: service "crat" is not known: did you mean "cart"?`}},
	} {
		if got := known.Misspelt(Document{Policy: tt.policy}); !slices.Equal(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.what, got, tt.want)
		}
	}
}
