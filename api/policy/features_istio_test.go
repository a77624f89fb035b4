package policy

import (
	"fmt"
	"strings"
	"testing"
)

// Each document is rejected with the given reason, or accepted if there is none.
func TestExtensionsAreValidated(t *testing.T) {
	const (
		route    = "kind: HTTPRoute, spec: {parentRefs: [{kind: Service, namespace: a, name: b}], rules: [{%s}]}"
		modifier = "filters: [{type: RequestHeaderModifier, requestHeaderModifier: {variables: true, set: [%s]}}]"
		listener = "kind: Gateway, spec: {namespace: a, listeners: [{name: a, port: 1, protocol: TLS, " +
			"tls: {certificateRefs: [{name: a}], %s}}]}"
	)
	for document, cases := range map[string]map[string]string{
		route: {
			"directResponse: {status: 200}":                                          "",
			"directResponse: {body: a}":                                              "status",
			"directResponse: {status: 200}, backendRefs: [{name: a}]":                "has both",
			"directResponse: {status: 200, body: " + strings.Repeat("ü", 3000) + "}": "4096",
			"filters: [{type: CORS, cors: {allowOriginPatterns: [a+]}}]":             "",
			"filters: [{type: CORS, cors: {allowOriginPatterns: ['(']}}]":            "allowOriginPatterns[0]",
		},
		fmt.Sprintf(route, modifier): {
			"{name: a, value: '%REQ(b)%'}":            "",
			"{name: a, value: '%ENVIRONMENT(HOME)%'}": "not supported",
			"{name: a, value: '5%'}":                  "not doubled",
		},
		listener: {
			"minVersion: TLSv1.3":                      "",
			"minVersion: TLSv1.3, maxVersion: TLSv1.2": "is above",
			"minVersion: TLSv1.3, mode: Passthrough":   "require mode Terminate",
		},
		"kind: AuthorizationPolicy, spec: {target: {namespaces: [a]}, action: Allow, %s}": {
			"except: [{namespace: a}]":                              "requires action Deny",
			"rules: [{from: [{anonymous: true, namespaces: [a]}]}]": "cannot be combined",
			"rules: [{to: [{paths: ['/a/{**}']}]}]":                 "precede a suffix",
			"rules: [{to: [{paths: ['/a{**}/b']}]}]":                "follow a slash",
		},
		"kind: RateLimit, spec: {target: {namespaces: [a]}, limits: [{per: Caller, requests: 1, every: 1s, %s}]}": {
			"match: {to: [{paths: ['/{**}.js']}]}": "",
		},
	} {
		for fields, want := range cases {
			_, err := ParseDocuments("f", fmt.Appendf(nil, "{name: a, "+document+"}", fields))
			if (err == nil) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%.100s: got %v, want %q", fields, err, want)
			}
		}
	}
}
