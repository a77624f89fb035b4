package policy

import (
	"fmt"
	"strings"
	"testing"
)

// aRoute is a route with one rule, whose fields are given as JSON.
func aRoute(rule string) string {
	return `{"name":"r","spec":{"parentRefs":[{"kind":"Service","namespace":"shop","name":"pay"}],"rules":[` + rule + `]}}`
}

func validated(text string) (warnings []string, err error) {
	d, err := ParseJSON(KindHTTPRoute, []byte(text))
	if err != nil {
		return nil, err
	}
	return d.Validate([]string{"eu", "us"})
}

// Bad routes are refused by a message that names the field and what to do.
func TestBadRoutesAreRefused(t *testing.T) {
	filter := func(fields string) string { return aRoute(`{"filters":[{` + fields + `}]}`) }
	header := func(change string) string {
		return filter(`"type":"RequestHeaderModifier","requestHeaderModifier":{` + change + `}`)
	}
	for name, c := range map[string]struct{ text, want string }{
		"no parent":           {`{"name":"r","spec":{"parentRefs":[],"rules":[{}]}}`, "spec.parentRefs is empty"},
		"no rules":            {aRoute(""), "spec.rules has 0 rules: specify 1 to 16"},
		"a listener set":      {`{"name":"r","spec":{"parentRefs":[{"kind":"ListenerSet","namespace":"shop","name":"pay"}],"rules":[{}]}}`, `spec.parentRefs[0].kind: "ListenerSet" is not supported`},
		"no namespace":        {`{"name":"r","spec":{"parentRefs":[{"kind":"Service","name":"pay"}],"rules":[{}]}}`, "spec.parentRefs[0].namespace is missing"},
		"a path's query":      {aRoute(`{"matches":[{"path":{"value":"/a?b"}}]}`), `spec.rules[0].matches[0].path.value: "/a?b" is not a path`},
		"a path with dots":    {aRoute(`{"matches":[{"path":{"value":"/a/.."}}]}`), "is not a path"},
		"an unknown match":    {aRoute(`{"matches":[{"path":{"type":"Regex","value":"/"}}]}`), `path.type: "Regex" is not known`},
		"a broken expression": {aRoute(`{"matches":[{"path":{"type":"RegularExpression","value":"("}}]}`), "is not a valid RE2 regular expression"},
		"an umlaut":           {aRoute(`{"matches":[{"path":{"type":"RegularExpression","value":"/(a|ä)"}}]}`), "contains non-ASCII characters"},
		"a long expression":   {aRoute(`{"matches":[{"headers":[{"name":"a","type":"RegularExpression","value":"(abc|def){200}"}]}]}`), "at most 1000 is allowed"},
		"a header twice":      {aRoute(`{"matches":[{"headers":[{"name":"a","value":"1"},{"name":"A","value":"2"}]}]}`), `"A" is listed twice`},
		"CONNECT":             {aRoute(`{"matches":[{"method":"CONNECT"}]}`), "not supported yet"},
		"a negative weight":   {aRoute(`{"backendRefs":[{"name":"pay","weight":-1}]}`), "spec.rules[0].backendRefs[0].weight: -1 is not a weight"},
		"half a weight":       {aRoute(`{"backendRefs":[{"name":"pay","weight":0.5}]}`), "must be an integer"},
		"any cluster":         {aRoute(`{"backendRefs":[{"name":"pay","clusters":["*"]}]}`), "omit clusters to select all"},
		"a mirror at a backend": {aRoute(`{"backendRefs":[{"name":"pay","filters":[{"type":"RequestMirror","requestMirror":{"backendRef":{"name":"log"}}}]}]}`),
			"RequestMirror is not supported on individual backends yet"},
		"a header changed twice": {aRoute(`{"filters":[{"type":"RequestHeaderModifier","requestHeaderModifier":{"remove":["a"]}}],"backendRefs":[{"name":"pay","filters":[{"type":"RequestHeaderModifier","requestHeaderModifier":{"set":[{"name":"A","value":"1"}]}}]}]}`),
			`modifies header "a", which the rule's filter also modifies`},
		"CORS":                    {filter(`"type":"CORS"`), "lacks the field cors"},
		"an origin with a path":   {filter(`"type":"CORS","cors":{"allowOrigins":["https://a.example/"]}`), "is not an origin"},
		"an endless cookie":       {aRoute(`{"sessionPersistence":{"cookieConfig":{"lifetimeType":"Permanent"}}}`), "needs a lifetime"},
		"a reserved session":      {aRoute(`{"sessionPersistence":{"type":"Header","sessionName":"Connection"}}`), "reserved"},
		"a filter without field":  {filter(`"type":"URLRewrite"`), "lacks the field urlRewrite"},
		"another filter's field":  {filter(`"type":"URLRewrite","urlRewrite":{"hostname":"a"},"requestMirror":{"backendRef":{"name":"log"}}`), "sets the field for RequestMirror"},
		"the identity":            {header(`"set":[{"name":"x-forwarded_client_cert","value":"URI=spiffe://a"}]`), "reserved for the mesh"},
		"the mesh's own header":   {header(`"remove":["X-Hanse-Port"]`), "reserved for the mesh"},
		"Host":                    {header(`"add":[{"name":"Host","value":"a"}]`), "can only be changed with set"},
		"a path in Host":          {header(`"set":[{"name":"Host","value":"a/b"}]`), "is not a host name"},
		"a line break":            {header(`"set":[{"name":"a","value":"1\nb: 2"}]`), "control characters"},
		"a header without change": {header(``), "is empty: specify set, add or remove"},
		"redirected and sent on":  {aRoute(`{"filters":[{"type":"RequestRedirect","requestRedirect":{"hostname":"a"}}],"backendRefs":[{"name":"pay"}]}`), "has both backendRefs and a redirect"},
		"redirected and copied":   {aRoute(`{"filters":[{"type":"RequestRedirect","requestRedirect":{"hostname":"a"}},{"type":"RequestMirror","requestMirror":{"backendRef":{"name":"log"}}}]}`), "has no effect"},
		"no prefix": {aRoute(`{"matches":[{"path":{"type":"Exact","value":"/a"}}],"filters":[{"type":"URLRewrite","urlRewrite":{"path":{"type":"ReplacePrefixMatch","replacePrefixMatch":"/b"}}}]}`),
			"needs matches of type PathPrefix"},
		"a host with a port": {filter(`"type":"URLRewrite","urlRewrite":{"hostname":"a:80"}`), "is not a host name"},
		"a large fraction":   {filter(`"type":"RequestMirror","requestMirror":{"backendRef":{"name":"log"},"fraction":{"numerator":3,"denominator":2}}`), "3/2 is not between 0 and 1"},
		"a duration in days": {aRoute(`{"timeouts":{"request":"1d"}}`), `spec.rules[0].timeouts.request: "1d" is not a duration`},
		"a long attempt":     {aRoute(`{"timeouts":{"request":"1s","backendRequest":"2s"}}`), "is longer than the request timeout of 1s"},
	} {
		if _, err := validated(c.text); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// What is allowed, but may surprise, gives a warning.
func TestRoutesThatMaySurprise(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"well":             {aRoute(`{"backendRefs":[{"name":"pay"}]}`), ""},
		"no limit":         {aRoute(`{"timeouts":{"request":"0s","backendRequest":"2s"},"backendRefs":[{"name":"pay"}]}`), ""},
		"weights of 0":     {aRoute(`{"backendRefs":[{"name":"pay","weight":0}]}`), "spec.rules[0] has no backend with a weight above 0: its requests get status 500"},
		"nothing for most": {aRoute(`{"matches":[{"method":"GET"}],"backendRefs":[{"name":"pay"}]}`), "requests that match no rule get status 404"},
		"unknown cluster":  {aRoute(`{"backendRefs":[{"name":"pay","clusters":["su"]}]}`), `cluster "su" is not known`},
	} {
		warnings, err := validated(c.text)
		if got := strings.Join(warnings, "\n"); err != nil || !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, %v, want %q", name, got, err, c.want)
		}
	}
}

func TestRoutesAsText(t *testing.T) {
	d, err := ParseJSON(KindHTTPRoute, []byte(aRoute(`{"matches":[{"method":"GET","path":{"value":"/v1/"},"headers":[{"name":"a","value":"1"}]},{"path":{"type":"RegularExpression","value":"/v[23]"}}],
		"backendRefs":[{"name":"pay","weight":199},{"name":"pay-v2","clusters":["us"]}]}`)))
	if err != nil {
		t.Fatal(err)
	}
	spec := d.Spec().(HTTPRouteSpec)
	got := fmt.Sprintf("%s: %s: %s", spec.ParentRefs[0], spec.Rules[0].MatchText(), spec.Rules[0].TargetText())
	if want := "pay.shop: GET /v1/* with a=1 or ~/v[23]: 99.5 % pay, 0.5 % pay-v2 in us"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestBadGRPCRoutesAreRefused(t *testing.T) {
	for match, want := range map[string]string{
		`{"method":{"service":"a b"}}`:                                 `spec.rules[0].matches[0].method.service: "a b" is not a gRPC service`,
		`{"method":{"method":"a/b"}}`:                                  `"a/b" is not a gRPC method`,
		`{"method":{}}`:                                                "is empty: specify service or method",
		`{"method":{"type":"RegularExpression","service":"("}}`:        "is not a valid RE2 regular expression",
		`{"method":{"type":"Prefix","service":"a"}}`:                   `"Prefix" is not known`,
		`{"path":{"value":"/"}}`:                                       "path: unknown field",
		`{"method":{"service":"a"}}],"filters":[{"type":"URLRewrite"}`: "filter URLRewrite is not supported for gRPC",
		`{"method":{"service":"shop.v1.Payments","method":"Charge"}}`:  "",
		`{"method":{"method":"Charge"}}`:                               "",
	} {
		d, err := ParseJSON(KindGRPCRoute, []byte(aRoute(`{"backendRefs":[{"name":"pay"}],"matches":[`+match+`]}`)))
		if err == nil {
			_, err = d.Validate(nil)
		}
		if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, want %q", match, err, want)
		}
	}
}
