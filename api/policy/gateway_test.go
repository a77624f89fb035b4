package policy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestIngressDocumentsAreChecked(t *testing.T) {
	gateway := func(listeners string) string {
		return "{kind: Gateway, name: g, spec: {namespace: shop, listeners: [{name: a, port: 80, protocol: HTTP}, " + listeners + "]}}"
	}
	route := func(parent, fields string) string {
		return "{kind: HTTPRoute, name: r, spec: {parentRefs: [{kind: " + parent + ", namespace: shop, name: g}], " + fields + "}}"
	}
	rewrite := func(pattern string) string {
		return route("Gateway", `rules: [{matches: [{path: {type: RegularExpression, value: '`+pattern+`'}}],
			filters: [{type: URLRewrite, urlRewrite: {path: {type: ReplaceFullPath, replaceFullPath: '/\2'}}}]}]`)
	}
	deny := func(target, from string) string {
		return "{kind: AuthorizationPolicy, name: p, spec: {target: {namespaces: [shop], " + target + "}, action: Deny, rules: [{from: [" + from + "]}]}}"
	}
	for _, c := range [][2]string{
		{gateway("{name: b, port: 80, protocol: HTTP, hostname: '*.org'}"), "<nil>"},
		{gateway("{name: b, port: 80, protocol: TCP}"), "listener a uses port 80 too"},
		{gateway("{name: a, port: 81, protocol: TCP}"), "is used twice"},
		{gateway("{name: b, port: 443, protocol: HTTPS}"), "certificateRefs is missing"},
		{gateway("{name: b, port: 443, protocol: HTTPS, tls: {certificateRefs: [{name: ../key}]}}"), "certificateRefs[0].name"},
		{route("Gateway", "hostnames: ['a.org:80'], rules: [{}]"), "is not a host name"},
		{route("Service", "hostnames: [a.org], rules: [{}]"), "applies only to Gateways"},
		{rewrite("/api(/|$)(.*)"), "<nil>"},
		{rewrite("/api/(.*)"), "that many groups"},
		{rewrite(`/(a)(b)\Q`), "that many groups"},
		{deny("gateways: [g]", "{addresses: [10.0.0.1/8, '2001:db8::1']}"), "<nil>"},
		{deny("gateways: [g]", "{addresses: [10.0.0.0/33]}"), "not an IP address"},
		{deny("gateways: [g]", "{namespaces: [web]}"), "have no identity"},
		{deny("gateways: [g], ports: [https]", "{addresses: [10.0.0.1]}"), "not a port number"},
		{deny("services: [g]", "{addresses: [10.0.0.1]}"), "only at an ingress"},
	} {
		documents, err := ParseDocuments("test", []byte(c[0]))
		if err == nil {
			_, err = documents[0].Validate(nil)
		}
		if !strings.Contains(fmt.Sprint(err), c[1]) {
			t.Errorf("%s: got %v, want %q", c[0], err, c[1])
		}
	}
}

func TestManifestKeepsItsBackendsAtAnotherNamespacesGateway(t *testing.T) {
	documents, err := ParseDocuments("test", []byte(`{apiVersion: gateway.networking.k8s.io/v1, kind: HTTPRoute, metadata: {name: r, namespace: shop},
  spec: {parentRefs: [{name: public, namespace: edge}], rules: [{backendRefs: [{group: null, kind: null, name: cart, port: 80}]}]}}`))
	if err != nil {
		t.Fatal(err)
	}
	if d := documents[0]; !slices.Equal(d.Affects(), []string{"edge", "shop"}) || len(d.Targets()) > 0 {
		t.Errorf("it affects %v and targets %v", d.Affects(), d.Targets())
	}
}
