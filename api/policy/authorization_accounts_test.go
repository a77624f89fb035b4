package policy

import "testing"

func TestAServiceAccountWithADotCanBeNamed(t *testing.T) {
	for _, account := range []string{"web", "web.v1"} {
		p := AuthorizationPolicy{Name: "web-only", Spec: AuthorizationPolicySpec{
			Target: Target{Namespaces: []string{"shop"}}, Action: ActionAllow,
			Rules: []AuthorizationRule{{From: []CallerMatch{{Identities: []string{"spiffe://eu.acme/ns/shop/sa/" + account}}}}},
		}}
		if _, err := p.Validate(nil); err != nil {
			t.Errorf("%s: %v", account, err)
		}
		storedAs(t, "ExternalService/db {namespace: shop, service: db, ports: [{number: 5432, protocol: tcp}], steps: [{addresses: [db.example.org]}], "+
			"from: [{identities: ['spiffe://eu.acme/ns/shop/sa/"+account+"']}]}")
	}
}
