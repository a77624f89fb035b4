package xds

import (
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/policy"
)

// send makes a GET request with its path and its headers, NAME: VALUE, exactly as they are written.
func (g *guarded) send(t *testing.T, path string, headers ...string) (status int, body string) {
	t.Helper()
	r, err := http.NewRequest(http.MethodGet, "https://"+g.address, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.URL.Opaque = "//" + g.address + path
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		if r.Header.Add(name, value); name == "host" {
			r.Host, r.URL.Opaque = value, path
		}
	}
	response, err := g.callers[anyCaller].http.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

func TestClaimsCookiesAndScopedLimits(t *testing.T) {
	for _, id := range []string{"web", "gate"} {
		t.Run(id, func(t *testing.T) {
			g, corp := startGuarded(t, id), newTokenIssuer(t, "https://login.example.org", "k1")
			header, cookie := corp.provider("corp"), corp.provider("browser")
			header.Spec.ClaimHeaders = []policy.ClaimHeader{{Header: "X-User", Claim: "v"}, {Header: "x-user-role", Claim: "r\"ô\\le\n", Within: []string{"a.b"}}}
			cookie.Spec.Cookie, cookie.Spec.ClaimHeaders = "id_token", header.Spec.ClaimHeaders
			for name, test := range map[string]func(*testing.T, *guarded, *tokenIssuer){"claims": testClaimHeaders, "cookies": testCookies, "limits": testScopedLimits} {
				g.in.Policies = &policy.Enforced{JWTProviders: []policy.JWTProvider{cookie, header}, Keys: map[string]string{"corp": corp.keys(), "browser": corp.keys()}}
				t.Run(name, func(t *testing.T) { test(t, g, corp) })
			}
		})
	}
}

// optionalToken is a policy that has the providers' tokens verified, and requires none.
func optionalToken() policy.AuthorizationPolicy {
	p := tokenPolicy(policy.ActionAllow, policy.TokenMatch{Provider: "corp"}, policy.TokenMatch{Provider: "browser"})
	p.Spec.Rules = append(p.Spec.Rules, policy.AuthorizationRule{})
	return p
}

func testClaimHeaders(t *testing.T, g *guarded, corp *tokenIssuer) {
	sees := func(want string, headers ...string) {
		t.Helper()
		status, body := g.send(t, "/headers", append(headers, "x-user: forged", "x-user: twice", "x_user: forged", "x-user_role: forged")...)
		if got := strings.Join(regexp.MustCompile(`(?mi)^x.user[^\r]*`).FindAllString(body, -1), "|"); status != 200 || got != want {
			t.Errorf("%d with %q, want %q", status, got, want)
		}
	}
	bearer := func(v any) string {
		return "authorization: Bearer " + corp.token(map[string]any{"v": v, "nulls": []any{nil}})
	}
	role := corp.token(map[string]any{"a.b": map[string]any{"r\"ô\\le\n": "admin"}})
	g.enforceAll(t, optionalToken())
	sees("")
	sees("", "authorization: Bearer "+newTokenIssuer(t, "https://else.example.org", "k1").token(map[string]any{"v": "ann"}))
	sees("X-User-Role: admin", "cookie: id_token="+role)
	sees("X-User: ann", bearer("ann"), "cookie: id_token="+role)
	for want, v := range map[string]any{"Zoë": "Zoë", "false": false, "9007199254740991": 1<<53 - 1, "0.1": 0.1, "a,b%2Cc%25,3": []any{"a", "b,c%", 3}} {
		sees("X-User: "+want, bearer(v))
	}
	for _, v := range []any{nil, "a\r\nx-user-role: admin", " admin", 1<<53 + 1, map[string]any{"a": 1}, []any{}, []any{"a", []any{"b"}}} {
		sees("", bearer(v))
	}

	byHeader := optionalToken()
	byHeader.Spec.Rules = []policy.AuthorizationRule{
		{Tokens: []policy.TokenMatch{{Provider: "corp", Claims: []policy.ClaimMatch{claim("v", "nobody")}}}},
		{To: []policy.RequestMatch{{Headers: []policy.HeaderMatch{{Name: "x-user", Values: []string{"ann"}}}}}},
	}
	g.enforceAll(t, byHeader)
	g.wantStatus(t, 403, "a rule about a forged header", "x-user", "ann")
	sees("X-User: ann", bearer("ann"))

	g.in.Policies.Keys = nil
	g.enforceAll(t, optionalToken())
	sees("")
}

func testCookies(t *testing.T, g *guarded, corp *tokenIssuer) {
	fill := strings.NewReplacer("GOOD", corp.token(nil), "FORGED", newTokenIssuer(t, corp.url, "k1").token(nil), "EXPIRED", corp.token(map[string]any{"exp": 1}),
		"FOREIGN", newTokenIssuer(t, "https://else.example.org", "k1").token(nil))
	g.enforceAll(t, tokenPolicy(policy.ActionAllow, policy.TokenMatch{Provider: "browser"}))
	for want, cookies := range map[int][]string{
		200: {"id_token=GOOD", `a=1.2; id_token="GOOD"; b=ü`, "other=FORGED; id_token=GOOD; my_id_token=FORGED; next=/?id_token=1"},
		403: {"a=1", "other=GOOD", "id_token=", "id_token=deleted; a=1.2", "id_token=FOREIGN"},
		401: {
			"id_token=FORGED", "id_token=EXPIRED", "id_token=a.b.c", "id_token=a%2Eb%2Ec", "id_token =FORGED", "id_token=GOOD FORGED", "a=1, id_token=FORGED",
			"id_token=GOOD; id_token=FORGED", "id_token=; id_token=FORGED", "id_token=GOOD; ID_TOKEN=FORGED", "id_token=GOOD; id.token=FORGED",
			"id_token=GOOD; %69d_token=FORGED", "id_token=GOOD; a=1 id_token=FORGED", "id_token=GOOD; \u2003id_token=FORGED", "id_token=GOOD; \xa0id_token=FORGED",
		},
	} {
		for _, cookie := range cookies {
			g.wantStatus(t, want, cookie, "cookie", fill.Replace(cookie))
		}
	}
	g.wantStatus(t, 403, "the token in a header", "authorization", fill.Replace("Bearer GOOD"))
	g.enforceAll(t, optionalToken())
	for _, first := range []string{"authorization: Bearer GOOD", "cookie: id_token=GOOD"} {
		if status, _ := g.send(t, "/", fill.Replace(first), fill.Replace("cookie: id_token=FORGED")); status != 401 {
			t.Errorf("a forged cookie after %s: %d", first, status)
		}
	}
	g.in.Policies.Keys = nil
	g.enforceAll(t, optionalToken())
	g.wantStatus(t, 403, "a token without keys", "cookie", fill.Replace("id_token=GOOD"))
	g.wantStatus(t, 200, "another cookie without keys", "cookie", "a=1.2")
}
