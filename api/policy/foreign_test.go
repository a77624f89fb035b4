package policy

import (
	"strings"
	"testing"
)

func TestInvalidForeignPolicies(t *testing.T) {
	const url, id = "https://p.example", "spiffe://p.example/a"
	domain := func(bundle string, e *BundleEndpoint) Policy {
		return &ForeignTrustDomain{Name: "p", Spec: ForeignTrustDomainSpec{"p.example", e, bundle}}
	}
	from := func(m CallerMatch) Policy {
		return &AuthorizationPolicy{Spec: AuthorizationPolicySpec{Rules: []AuthorizationRule{{From: []CallerMatch{m}}}}}
	}
	for want, p := range map[string]Policy{
		"or spec.endpoint":        domain("", nil),
		"for the first request":   domain("", &BundleEndpoint{URL: url, Profile: ProfileSPIFFE, SPIFFEID: id}),
		"not used with https_web": domain("x", &BundleEndpoint{URL: url, Profile: ProfileWeb}),
		"without credentials":     domain("", &BundleEndpoint{URL: "https://a:b@p.example", Profile: ProfileWeb}),
		"is not a SPIFFE ID":      domain("x", &BundleEndpoint{URL: url, Profile: ProfileSPIFFE, SPIFFEID: id + "/.."}),
		"spiffe://DOMAIN":         &ExportRule{Spec: ExportRuleSpec{To: []string{"p.example"}}},
		"combined with roots":     &ExternalService{Spec: ExternalServiceSpec{TLS: &ExternalTLS{SPIFFEID: id, ClientCertificate: "c"}}},
		"separate entries":        from(CallerMatch{ForeignIdentities: []string{id}, Namespaces: []string{"shop"}}),
		"starts with /ns/":        from(CallerMatch{ForeignIdentities: []string{"spiffe://p.example/ns/shop"}}),
	} {
		if _, err := p.Validate(nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
