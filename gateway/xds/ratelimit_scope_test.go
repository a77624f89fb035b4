package xds

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/policy"
)

// scopedLimits has limits, and requests in their order as STATUS|PATH|HEADER…. ONE stands for a bucket of one request.
var scopedLimits = map[string][]string{
	"{ONE, match: {to: [{paths: [/login]}]}}": {
		"200|/", "200|/login", "429|/login?a", "429|/LOGIN/", "429|/%6cogin", "429|/a/../login", "429|/login;a", "200|/logins", "200|/",
	},
	"{ONE, match: {to: [{paths: [/a]}]}}, {ONE, match: {to: [{headers: [{name: x-bot, values: [b]}]}]}}": {
		"200|/a", "200|/|x-bot: b", "429|/a", "429|/|x_bot: a, b", "200|/|x-bot: c",
	},
	"{ONE, key: {header: X-Key}}": {
		"200|/|x-key: a", "429|/|x-key: a", "200|/|x-key: b", "200|/", "429|/", "200|/|x-key: shared", "429|/|x-key: c|x-key: d", "429|/|x-key: e|x_key: a",
		"200|/|x-key: LONG1", "200|/|x-key: LONG2", "429|/|x-key: LONG1", "200|/|x-key: \xff", "200|/|x-key: \xfe", "429|/|x-key: \xff",
	},
	"{ONE, key: {header: host}}": {"200|/|host: a.example", "429|/|host: A.example.:80", "200|/|host: b.example"},
	"{ONE, key: {path: true}}": {
		"200|/a/b", "429|/a/b?c", "429|/A//./%62;c/", "200|/a/c", "200|/x/../a/b", "429|/y/%2e%2e/a/b", "429|/a/%2562", "429|/a/b;%2fx", "200|/",
	},
	"{ONE, key: {claim: {provider: corp, name: sub}}}":                                      {"200|/|ANN", "429|/|ANN", "429|/|PAYING", "200|/|BOB", "200|/", "429|/|FORGED"},
	"{ONE, key: {claim: {provider: absent, name: sub}}}":                                    {"200|/|ANN", "429|/|BOB"},
	"{ONE, match: {tokens: [{provider: corp, claims: [{name: sub, values: [ann]}]}]}}":      {"200|/|ANN", "429|/|ANN", "200|/|BOB", "200|/"},
	"{ONE, match: {notTokens: [{provider: corp, claims: [{name: plan, values: [paid]}]}]}}": {"200|/|ANN", "429|/", "429|/|FORGED", "200|/|PAYING", "200|/|PAYING"},
	"{ONE, match: {notTokens: [{provider: absent}]}}":                                       {"200|/|ANN", "429|/|ANN"},
	// Requests over the narrow limit do not use up the wide one.
	"{per: Workload, requests: 4, every: 24h}, {per: Caller, requests: 1, every: 24h, key: {header: k}, match: {to: [{paths: [/a]}]}}": {
		"200|/a|k: 1", "429|/a|k: 1", "429|/a|k: 1", "200|/a|k: 2", "200|/|k: 1", "200|/|k: 1", "429|/",
	},
}

func testScopedLimits(t *testing.T, g *guarded, corp *tokenIssuer) {
	const bearer = "authorization: Bearer "
	fill := strings.NewReplacer("ONE", "per: Workload, requests: 1, every: 24h", "LONG", strings.Repeat("x", 9000),
		"ANN", bearer+corp.token(nil), "BOB", bearer+corp.token(map[string]any{"sub": "bob"}), "PAYING", bearer+corp.token(map[string]any{"plan": "paid"}),
		"FORGED", bearer+newTokenIssuer(t, corp.url, "k1").token(map[string]any{"sub": "eve", "plan": "paid"}))
	try := func(mode, limits string, requests ...string) {
		docs, err := policy.ParseDocuments("f", fmt.Appendf(nil, "{kind: RateLimit, name: a, spec: {target: {namespaces: [shop]}, mode: %s, limits: [%s]}}", mode, fill.Replace(limits)))
		if err != nil {
			t.Fatal(err)
		}
		g.in.Policies.RateLimits = []policy.RateLimit{*docs[0].Policy.(*policy.RateLimit)}
		g.enforceAll(t)
		for i, r := range requests {
			parts := strings.Split(fill.Replace(r), "|")
			if status, _ := g.send(t, parts[1], parts[2:]...); fmt.Sprint(status) != parts[0] {
				t.Errorf("%s: request %d, %q: status %d", limits, i, r, status)
			}
		}
	}
	for limits, requests := range scopedLimits {
		try(policy.ModeEnforce, limits, requests...)
	}
	try(policy.ModeDryRun, "{ONE, key: {path: true}, match: {to: [{notPaths: [/c]}]}}", "200|/a", "200|/a", "200|/b", "200|/c", "200|/c")
	if n := statistics(t, g.envoy, `trial_.*\.rate_limited`); n != 1 {
		t.Errorf("the dry run counts %d requests, want 1", n)
	}
	if n := statistics(t, g.envoy, `.*lua\.errors`); n != 0 {
		t.Errorf("%d errors in Lua", n)
	}
}
