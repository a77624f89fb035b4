package gatewayapi

import (
	"fmt"
	"strings"
	"testing"
)

func TestListenerOptions(t *testing.T) {
	for options, want := range map[string]string{
		"hanse.dev/min-version: TLSv1.3, other.test/a: b":   `"" TLSv1.3 []`,
		"hanse.dev/cipher-suites: 'AES128-SHA, AES256-SHA'": `""  [AES128-SHA AES256-SHA]`,
		"hanse.dev/min-version: '1.3'":                      "Connections are closed",
		"hanse.dev/minversion: TLSv1.3":                     "is not known",
		"hanse.dev/cipher-suites: RC4":                      "is not supported",
	} {
		s := newSite(t, "Gateway shop/public gatewayClassName: hanse, listeners: [{name: a, port: 443, "+
			"protocol: HTTPS, tls: {certificateRefs: [{name: good}], options: {"+options+"}}}]")
		s.read()
		l := s.state.Ingress.objects[0].Listeners[0]
		got := fmt.Sprintf("%q %s %v", l.Invalid, l.TLS.MinVersion, l.TLS.CipherSuites)
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", options, got, want)
		}
	}
}

func TestBackendsAreVerifiedUnlessTheOptionIsTrue(t *testing.T) {
	for _, value := range []string{"true", "false", "yes"} {
		s := newSite(t, "BackendTLSPolicy shop/a targetRefs: [{group: '', kind: Service, name: cart}], "+
			"validation: {hostname: a, wellKnownCACertificates: System}, "+
			"options: {hanse.dev/insecure-skip-verify: '"+value+"'}")
		s.read()
		if got := s.state.Ingress.backendTLS[0]; got.Unverified != (value == "true") {
			t.Errorf("%s: %+v", value, got)
		}
	}
}
