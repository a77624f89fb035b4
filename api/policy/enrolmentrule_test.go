package policy

import (
	"fmt"
	"strings"
	"testing"
)

func TestEnrolmentRuleValidation(t *testing.T) {
	type spec = EnrolmentRuleSpec
	for want, change := range map[string]func(*spec){
		"<nil>":               func(*spec) {},
		"spec.cluster":        func(s *spec) { s.Cluster = "" },
		"spec.serviceAccount": func(s *spec) { s.ServiceAccount = "" },
		"is reserved":         func(s *spec) { s.Namespace = "hanse-system" },
		"exactly one":         func(s *spec) { s.JWT = nil },
		"spec.jwt.audience":   func(s *spec) { s.JWT.Audience = "" },
		"https":               func(s *spec) { s.JWT.JWKSURL = "http://issuer" },
		"every customer":      func(s *spec) { s.JWT.Claims = nil },
		"prefixes[0]":         func(s *spec) { s.JWT.Claims[0].Prefixes = []string{""} },
		"not a wildcard":      func(s *spec) { s.JWT.Claims[0].Values = []string{"a*"} },
		"certificate.roots":   func(s *spec) { s.JWT, s.Certificate = nil, &EnrolmentCertificate{} },
		"dnsNames[0]":         func(s *spec) { s.JWT, s.Certificate = nil, &EnrolmentCertificate{DNSNames: []string{"[a]"}} },
	} {
		r := EnrolmentRule{Name: "carts", Spec: spec{Cluster: "eu", Namespace: "shop", ServiceAccount: "cart", JWT: &EnrolmentJWT{
			Issuer: "cloud", Audience: "hanse", JWKSURL: "https://issuer", Claims: []EnrolmentClaim{{Name: "group", Values: []string{"carts"}}},
		}}}
		change(&r.Spec)
		if _, err := r.Validate(nil); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
