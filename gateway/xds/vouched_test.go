package xds

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/meter"
)

// logins are authorizers that set x-user to ann.
var logins = map[string]string{
	"http":          "service: {namespace: security, name: http, port: http}, protocol: HTTP, http: {allowedResponseHeaders: [X-User]}",
	"grpc":          "service: {namespace: security, name: grpc, port: grpc}, protocol: GRPC, grpc: {responseHeaders: [X-User]}",
	"grpc-unlisted": "service: {namespace: security, name: grpc, port: grpc}, protocol: GRPC",
}

func login(kind string) string {
	return "{kind: ExternalAuthorizer, name: login, spec: {timeout: 1m, " + logins[kind] + "}}"
}

const askLogin = "action: Custom, authorizer: login, rules: [{to: [{notPaths: [/public]}]}]"

// vouchedCases has the spec of a policy beside askLogin, and requests in their order as STATUS|PATH|HEADER…. ANN and ADMIN match x-user.
var vouchedCases = map[string][]string{
	"action: Allow, rules: [{to: [{paths: [/own], headers: ANN}, {paths: [/admin, /public], headers: ADMIN}]}]": {
		"200|/own", "200|/own|x-user: admin", "403|/admin", "403|/admin|x-user: admin", "403|/admin|x_user: admin", "403|/public|x-user: admin",
		"403|/x", // The authorizer, which has its own status for this path, is not called.
	},
	"action: Allow, rules: [{to: [{notHeaders: ANN}]}]":                                          {"403|/", "403|/|x-user: bob", "200|/public|x-user: ann"},
	"action: Deny, rules: [{to: [{headers: ANN}]}]":                                              {"403|/", "403|/|x-user: bob", "200|/public|x-user: ann"},
	"action: Deny, rules: [{to: [{paths: [/admin], notHeaders: ADMIN}, {notHeaders: ANN}]}]":     {"200|/", "403|/admin|x-user: admin", "403|/public|x-user: ann"},
	"limits: [{ONE, key: {header: x-user}}]":                                                     {"200|/|x-user: a", "429|/|x-user: b", "200|/public|x-user: c", "429|/public|x-user: d"},
	"limits: [{ONE, match: {to: [{notHeaders: ADMIN}]}}]":                                        {"200|/", "429|/|x-user: admin"},
	"limits: [{ONE, match: {to: [{headers: ANN}]}}, {per: Workload, requests: 2, every: 24h}]":   {"200|/", "429|/", "429|/", "200|/public", "429|/public"},
	"action: Allow, rules: [{to: [{headers: [{name: x-hanse-principal, values: [somebody]}]}]}]": {"403|/|x-hanse-principal: somebody"},
	"limits: [{ONE, key: {header: x-hanse-caller}}]":                                             {"200|/|x-hanse-caller: a", "429|/|x-hanse-caller: b"},
}

// vouchedPolicy returns a policy for a target, from the rest of its spec.
func vouchedPolicy(name, target, spec string) string {
	kind := "AuthorizationPolicy"
	if strings.HasPrefix(spec, "limits") {
		kind = "RateLimit"
	}
	fill := strings.NewReplacer("ONE", "per: Workload, requests: 1, every: 24h", "ANN", "[{name: x-user, values: [ann]}]", "ADMIN", "[{name: X-User, values: [admin]}]")
	return fmt.Sprintf("{kind: %s, name: %s, spec: {target: {namespaces: [shop], %s}, %s}}", kind, name, target, fill.Replace(spec))
}

// marker returns the spec of a policy that shows when a change is in effect: only it gives a reason for denying its path in upper case.
func marker(round int) string {
	return fmt.Sprintf("action: Deny, rules: [{to: [{paths: [/marker-%d]}]}]", round)
}

// tryVouched runs vouchedCases with each authorizer.
func tryVouched(t *testing.T, apply func(authorizer string, specs ...string), send func(path string, headers ...string) string) {
	for kind := range logins {
		for spec, requests := range vouchedCases {
			apply(login(kind), spec, askLogin)
			for i, r := range requests {
				// Nobody can know that this header is the authorizer's; package lint warns of that.
				if kind == "grpc-unlisted" && strings.Contains(r, "/public|") {
					continue
				}
				if parts := strings.Split(r, "|"); !strings.HasPrefix(send(parts[1], parts[2:]...), parts[0]) {
					t.Errorf("%s, %s: request %d, %q, has another status", kind, spec, i, r)
				}
			}
		}
	}
}

func TestPoliciesReadVouchedHeaders(t *testing.T) {
	for _, id := range []string{"web", "gate"} {
		t.Run(id, func(t *testing.T) {
			g, a := startGuarded(t, id), startAuthorizer(t)
			a.serve(g)
			round := 0
			apply := func(text string, specs ...string) {
				round++
				for i, spec := range append(specs, marker(round)) {
					text += "\n---\n" + vouchedPolicy(fmt.Sprint("p", i), "ports: [http]", spec)
				}
				documents, err := policy.ParseDocuments("test", []byte("---\n"+text))
				if err != nil {
					t.Fatal(err)
				}
				g.in.Policies = new(policy.Set{}.With(documents...).Enforced())
				g.push(t)
				eventually(t, "the policies", expect(g.callers[anyCaller].http, "GET", fmt.Sprint("https://", g.address, "/MARKER-", round), 403, "hanse: "))
				// With Envoy 1.38 the listener changes. The open connection must not skip the authorizer, which denies this path.
				if round == 1 && strings.HasPrefix(g.respond(t, "GET /x"), "200") {
					t.Error("an older connection skips the authorizer")
				}
				g.callers[anyCaller].http.CloseIdleConnections()
			}
			send := func(path string, headers ...string) string { return g.respond(t, "GET "+path, headers...) }

			apply(login("http"), "action: Deny, rules: [{to: [{paths: [/a], headers: ANN}]}]", "mode: DryRun, action: Deny, rules: [{to: [{headers: ANN}]}]", askLogin)
			send("/a")
			send("/b")
			if got := send("/A"); !strings.HasPrefix(got, "403 hanse: ") {
				t.Errorf("an ambiguous path gets no reason: %s", got)
			}
			stats, err := call(g.envoy.AdminHTTP, "GET",
				"http://admin"+fmt.Sprintf(meter.Path, url.QueryEscape(meter.Refusals)), "")
			counts := map[string]model.Refusals{}
			for _, r := range new(meter.Meter).Read(meter.Parse([]byte(stats.body)), nil).Refusals {
				counts[r.Service+" "+r.Policy] = counts[r.Service+" "+r.Policy].Plus(r.Refusals)
			}
			if err != nil || counts["shop/payments p0"].Refused == 0 || counts["shop/payments p1"].WouldRefuse == 0 {
				t.Errorf("the meter counts %+v, %v", counts, err)
			}

			apply(login("http"), "action: Custom, authorizer: login, rules: [{to: [{headers: ANN}]}]", askLogin, "action: Custom, authorizer: login, rules: [{to: [{paths: [/other]}]}]",
				"action: Allow, rules: [{to: [{headers: [{name: x-hanse-principal, values: ['"+anyCaller+"']}]}]}]")
			a.questions()
			if got, checks := send("/headers", "x-hanse-principal: forged"), a.questions(); len(checks) != 2 || !strings.Contains(got, "X-User: ann") || strings.Contains(got, "forged") {
				t.Errorf("with several Custom policies: checks %q, response %s", checks, got)
			}
			tryVouched(t, apply, send)
		})
	}
}

func TestIngressReadsVouchedHeaders(t *testing.T) {
	const target = "gateways: [public]"
	e := startEdge(t, gatewayWith("clients: {trustedAddresses: [127.0.0.2]}", plainListener), toCart)
	e.in.Workloads = append(e.in.Workloads, startAuthorizer(t).workloads(here.Zone)...)
	base, round := e.documents, 0
	tryVouched(t, func(authorizer string, specs ...string) {
		e.documents, round = base, round+1
		e.apply(authorizer, vouchedPolicy("p0", target, specs[0]), vouchedPolicy("p1", target, specs[1]),
			vouchedPolicy("marker", target, marker(round)))
		e.want(e.get, visit{path: fmt.Sprint("/MARKER-", round)}, "403 hanse: ")
		eventually(t, "the listener", e.envoy.Settled)
	}, func(path string, headers ...string) string { return e.get(visit{path: path, headers: headers}) })

	byHeader := func(name, cart, next string) string {
		const rule = "{matches: [{headers: [{name: %s, type: RegularExpression, value: '%s'}]}], backendRefs: [{name: %s, port: 80}]}"
		e.documents = base
		return edgeRoute("HTTPRoute", "cart", "", fmt.Sprintf("rules: ["+rule+", "+rule+"]", name, next, "next", name, cart, "cart"))
	}
	const forged = "x-user: admin"
	e.apply(byHeader("x-user", "ann", "admin"), login("http"), vouchedPolicy("p", target, askLogin))
	e.want(e.get, visit{path: "/public", headers: []string{forged}}, "404 hanse: no route")
	e.want(e.get, visit{}, "200 cart")
	e.want(e.get, visit{headers: []string{forged}}, "200 cart")
	for _, most := range []int{1024, 3 << 19, rerouteBuffer + 1} {
		e.apply(fmt.Sprintf("{kind: TrafficPolicy, name: small, spec: {target: {namespaces: [shop], services: [cart]}, body: {maxBytes: %d}}}", most))
		chunked := func(n int) visit {
			return visit{path: slowly, headers: []string{"Transfer-Encoding: chunked", "", fmt.Sprintf("%x", n), strings.Repeat("a", n), "0"}}
		}
		e.want(e.get, chunked(most), "200 cart")
		e.want(e.get, chunked(most+1), "413")
	}

	corp := newTokenIssuer(t, "https://login.example.org", "k1")
	provider, route := corp.provider("corp"), byHeader("x-user", "ann", "admin")
	provider.Spec.ClaimHeaders = []policy.ClaimHeader{{Header: "x-user", Claim: "sub"}}
	e.documents, e.keys = base.With(policy.DocumentOf(provider)), map[string]string{"corp": corp.keys()}
	e.apply(route, vouchedPolicy("p", target, "action: Allow, rules: [{tokens: [{provider: corp}]}, {}]"))
	e.want(e.get, visit{headers: []string{forged}}, "404 hanse: no route")
	e.want(e.get, visit{headers: []string{forged, "authorization: Bearer " + corp.token(nil)}}, "200 cart")

	e.apply(byHeader("x-forwarded-for", "192.*", "10.*"))
	e.want(e.get, visit{from: "127.0.0.2", headers: []string{"x-forwarded-for: 10.0.0.1, 192.0.2.1"}}, "200 cart")
}
