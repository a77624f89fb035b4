package explain

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/process/processtest"
)

func explained(t *testing.T, in Input, q Question) Explanation {
	t.Helper()
	e, err := Explain(in, q)
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// scenarios are federations with one fault each, and the first thing that the explanation must say about it.
var scenarios = map[string]struct {
	plant func(*Input, *Question)
	// first must be part of the first problem, summary of the summary; empty is not looked at.
	first, summary string
}{
	"well": {func(*Input, *Question) {}, "", "requests go to eu (eu/a) 100 %"},
	"cluster": {func(in *Input, q *Question) {
		q.Proxy, in.InForce = "", nil
		in.Facts.Workloads[0].Locality = at("eu", "c")
	}, "", ""},
	"route": {func(in *Input, _ *Question) {
		ninetyNine := int32(99)
		in.Facts.Policies = &policy.Enforced{HTTPRoutes: []policy.HTTPRoute{{Name: "canary", Spec: policy.HTTPRouteSpec{
			ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: "shop", Name: "payments"}},
			Rules: []policy.HTTPRouteRule{
				{BackendRefs: []policy.HTTPBackendRef{{Name: "payments", Weight: &ninetyNine}, {Name: "payments", Clusters: []string{"us"}}}},
				{Matches: []policy.HTTPRouteMatch{{Path: &policy.HTTPPathMatch{Value: "/v2"}}}, BackendRefs: []policy.HTTPBackendRef{{Name: "payments-v2"}}},
			},
		}}}}
	}, "HTTPRoute canary: backend payments-v2.shop is not reachable from cluster eu, so its share of the traffic fails",
		"HTTPRoute canary routes the requests; for its share to the service itself, requests go to eu"},
	"wrong region name": {func(in *Input, _ *Question) { in.Facts.Failover[0].Spec.Failover[0].To = []string{"su"} },
		`FailoverPolicy near: `, ""},
	"export rule missing": {func(in *Input, _ *Question) {
		in.Facts.Exports, in.Facts.Imports, in.Facts.Workloads = nil, nil, in.Facts.Workloads[:1]
	}, "no ExportRule exports service shop/payments of cluster asia to cluster eu: add one", "requests have no destination: no ExportRule"},
	"export rule for others": {func(in *Input, _ *Question) {
		in.Facts.Exports[0].Spec.To, in.Facts.Imports, in.Facts.Workloads = []string{"asia"}, nil, in.Facts.Workloads[:1]
	}, "ExportRule shop exports service shop/payments of cluster asia, but not to cluster eu: add it to the rule's 'to'", "requests have no destination"},
	"import rule missing": {func(in *Input, _ *Question) {
		in.Facts.Takes = []policy.ImportRule{{Name: "hr-only", Spec: policy.ImportRuleSpec{To: []string{"eu"}, From: []string{"*"}, Namespaces: []string{"hr"}}}}
		in.Facts.Imports, in.Facts.Workloads = nil, in.Facts.Workloads[:1]
	}, "ImportRule hr-only limits what cluster eu imports, and no rule includes service shop/payments of cluster asia: add it to one of them", "requests have no destination: ImportRule"},
	"rate limit": {func(in *Input, _ *Question) {
		limits := []policy.CallLimit{{Per: policy.PerCaller, Requests: 100, Every: "1s"}, {Per: policy.PerCluster, Requests: 5000, Every: "1m"}}
		in.Facts.Policies = &policy.Enforced{RateLimits: []policy.RateLimit{
			{Name: "busy", Spec: policy.RateLimitSpec{Target: policy.Target{Clusters: []string{"us"}, Namespaces: []string{"shop"}}, Limits: limits}},
			{Name: "tried", Spec: policy.RateLimitSpec{Target: policy.Target{Namespaces: []string{"*"}}, Mode: policy.ModeDryRun, Limits: limits[:1]}},
			{Name: "other", Spec: policy.RateLimitSpec{Target: policy.Target{Namespaces: []string{"hr"}}, Limits: limits}},
		}}
	}, "", "requests go to eu (eu/a) 100 %"},
	"denied namespace": {func(in *Input, _ *Question) {
		us := in.Facts.Members["us"]
		us.ExportNamespaces = []string{"hr"}
		in.Facts.Members = map[model.ClusterName]model.Cluster{"eu": in.Facts.Members["eu"], "us": us}
		in.Facts.Imports, in.Facts.Workloads = nil, in.Facts.Workloads[:1]
	}, "the join token of cluster us does not allow it to export namespace shop", "requests have no destination"},
	"denied identity": {func(in *Input, _ *Question) {
		in.Facts.Imports[0].Record.Identities = []string{"spiffe://asia.acme/ns/shop/sa/payments"}
	}, "not the cluster's to claim", ""},
	"authorization refuses": {func(in *Input, _ *Question) {
		from := []policy.CallerMatch{{Namespaces: []string{"bank"}}}
		in.Facts.Policies = &policy.Enforced{Authorization: []policy.AuthorizationPolicy{
			{Name: "bank-only", Spec: policy.AuthorizationPolicySpec{
				Target: policy.Target{Namespaces: []string{"shop"}, Clusters: []string{"us"}}, Action: policy.ActionAllow, Rules: []policy.AuthorizationRule{{From: from}},
			}},
			{Name: "read-only", Spec: policy.AuthorizationPolicySpec{
				Target: policy.Target{Namespaces: []string{"shop"}}, Action: policy.ActionDeny, Mode: policy.ModeDryRun,
				Rules: []policy.AuthorizationRule{{To: []policy.RequestMatch{{Methods: []string{"POST", "PUT"}, Paths: []string{"/v1/*"}}}}},
			}},
		}}
	}, "requests that arrive in cluster us are denied: no AuthorizationPolicy allows spiffe://eu.acme/ns/shop/sa/web", "requests go to eu"},
	"tokens are demanded": {func(in *Input, _ *Question) {
		pay := policy.ClaimMatch{Name: "groups", Values: []string{"pay", "admin"}}
		admin := policy.ClaimMatch{Name: "roles", Within: []string{"realm_access"}, Values: []string{"admin"}}
		users := func(name, action, cluster string, r policy.AuthorizationRule) policy.AuthorizationPolicy {
			return policy.AuthorizationPolicy{Name: name, Spec: policy.AuthorizationPolicySpec{
				Target: policy.Target{Namespaces: []string{"shop"}, Clusters: []string{cluster}}, Action: action, Rules: []policy.AuthorizationRule{r},
			}}
		}
		in.Facts.Policies = &policy.Enforced{
			Authorization: []policy.AuthorizationPolicy{
				users("users", policy.ActionAllow, "us", policy.AuthorizationRule{Tokens: []policy.TokenMatch{{Provider: "corp", Claims: []policy.ClaimMatch{pay, admin}}, {Provider: "corp"}}}),
				users("writers", policy.ActionAllow, "us", policy.AuthorizationRule{To: []policy.RequestMatch{{Methods: []string{"POST"}}}, Tokens: []policy.TokenMatch{{Provider: "corp"}}}),
				users("guests", policy.ActionDeny, "us", policy.AuthorizationRule{Tokens: []policy.TokenMatch{{Provider: "away"}}}),
				users("partners", policy.ActionAllow, "eu", policy.AuthorizationRule{Tokens: []policy.TokenMatch{{Provider: "unknown"}}}),
			},
			JWTProviders: []policy.JWTProvider{{Name: "away"}, {Name: "corp"}}, Keys: map[string]string{"corp": "{}"},
		}
	}, "requests that arrive in cluster eu are denied: no AuthorizationPolicy allows spiffe://eu.acme/ns/shop/sa/web: add it to a rule of a policy with action Allow; there is no JWTProvider unknown", "requests go to eu (eu/a) 100 %, and are denied there"},
	"an authorizer decides": {func(in *Input, _ *Question) {
		ask := func(name string, r policy.AuthorizationRule) policy.AuthorizationPolicy {
			return policy.AuthorizationPolicy{Name: name, Spec: policy.AuthorizationPolicySpec{
				Target: policy.Target{Namespaces: []string{"shop"}, Clusters: []string{"us"}}, Action: policy.ActionCustom, Authorizer: "opa", Rules: []policy.AuthorizationRule{r},
			}}
		}
		in.Facts.Policies = &policy.Enforced{
			Authorization: []policy.AuthorizationPolicy{
				ask("all", policy.AuthorizationRule{}), ask("some", policy.AuthorizationRule{To: []policy.RequestMatch{{Methods: []string{"POST"}}}}),
				ask("others", policy.AuthorizationRule{From: []policy.CallerMatch{{Namespaces: []string{"bank"}}}}),
			},
			Authorizers: []policy.ExternalAuthorizer{{Name: "opa", Spec: policy.ExternalAuthorizerSpec{FailOpen: true}}},
		}
	}, "", "requests go to eu"},
	"expired certificate": {func(in *Input, _ *Question) {
		ended := noon.Add(-time.Minute)
		in.InForce.CertificateExpiresAt = &ended
	}, "the certificate of proxy web-1 expired at 2026-03-01T11:59:00Z", "requests fail: the certificate of proxy web-1 expired"},
	"no plain pod can call": {func(in *Input, q *Question) {
		q.Proxy, in.InForce = "", nil
		in.Pods = []model.SiteProblem{{Code: model.ProblemKubernetes, Text: "nodes cannot be read"}, {Code: model.ProblemPodsCutOff, Text: "no pod of Deployment hanse-egress is ready"}}
	}, "no pod of Deployment hanse-egress is ready", "requests fail: no pod of Deployment hanse-egress is ready"},
	"reaches nobody": {func(in *Input, _ *Question) {
		in.Facts.Workloads = in.Facts.Workloads[:1]
		for _, points := range in.Facts.Gateways {
			for i := range points {
				points[i].Reach = route.ReachBad
			}
		}
		for i := range in.Gateways {
			in.Gateways[i].Own, in.Gateways[i].Reachable, in.Gateways[i].LastError = "bad", "bad", "timed out"
		}
	}, "gateway gw of asia at 198.51.100.1:15443 is unreachable", "no endpoint is known to be healthy; requests are tried at"},
	"misspelt": {func(_ *Input, q *Question) { q.Service.Name = "paymnets" },
		"no service shop/paymnets is known here: did you mean shop/payments?", "requests have no destination: no service shop/paymnets is known here: did you mean shop/payments?"},
	"nack": {func(in *Input, _ *Question) {
		in.InForce.Acknowledged, in.InForce.Newest = 40, false
		in.InForce.Nacks = []model.Nack{{TypeURL: "type/Cluster", Reason: "no such field", At: noon}}
	}, "rejected part of its configuration and keeps the last valid one: no such field", ""},
	"behind": {func(in *Input, _ *Question) {
		in.InForce.Acknowledged, in.InForce.Newest, in.InForce.Reason = 40, false, "its Envoy is slow"
	},
		"proxy web-1 has not applied this configuration yet: its Envoy is slow", ""},
	"gateway unreachable": {func(in *Input, _ *Question) {
		in.Facts.Gateways["us"][0].Reach = route.ReachBad
		g := in.find("gw-1")
		g.Own, g.Reachable, g.LastError, g.BadFor = "bad", "bad", "connection refused", []model.ClusterName{"asia"}
	}, "gateway gw-1 of us at 192.0.2.1:15443 is unreachable (own probes: bad since 2026-03-01T11:00:00Z (connection refused))", ""},
	"degraded path": {func(in *Input, _ *Question) {
		in.Facts.Gateways["asia"][0].Degraded, in.find("gw").Degraded = true, true
	}, "the path to gateway gw of asia at 198.51.100.1:15443 has much higher latency", ""},
	"draining": {func(in *Input, _ *Question) {
		in.Facts.Gateways["us"][1].Draining, in.find("gw-2").Draining = true, true
	}, "gateway gw-2 of us at 192.0.2.2:15443 is out of rotation", ""},
	"fails its calls": {func(in *Input, _ *Question) {
		in.Facts.Workloads[1].Health = model.WorkloadHealth{Reason: "60 % of its last 50 calls failed", LeftOut: noon.Add(12 * time.Second)}
	}, "workload pay-1 of this cluster is not ready: 60 % of its last 50 calls failed; it receives requests again in 12s", ""},
	"draining workloads": {func(in *Input, _ *Question) {
		for i := range in.Facts.Workloads[1:] {
			in.Facts.Workloads[i+1].Health.Draining = true
		}
	}, "workload pay-1 of this cluster is draining", "requests go to us (us/a) 100 %"},
	"no gateway": {func(in *Input, _ *Question) { delete(in.Facts.Gateways, "us"); in.Gateways = in.Gateways[:1] },
		"cluster us exports the service, but has no known gateway", ""},
	"stale feed": {func(in *Input, _ *Question) {
		in.Facts.Imports[0].Stale, in.Origins[1].Stale, in.Origins[1].AgeSeconds = true, true, 400
	}, "the exports of cluster us are stale: its agent has been silent for 6m40s", ""},
	"conflict": {func(in *Input, _ *Question) { in.Facts.Imports[0].Record.Ports[0].Protocol = model.ProtocolTCP },
		"port 80 of service shop/payments is http in workload pay-1 of cluster eu but tcp in cluster us", ""},
	"no bundle":  {func(in *Input, _ *Question) { in.Facts.Bundles = in.Facts.Bundles[:2] }, "no trusted bundle for trust domain us.acme (cluster us)", "requests go to eu"},
	"not called": {func(in *Input, _ *Question) { in.Facts.Workloads[0].Upstreams = nil }, "proxy web-1 does not expose the service to its workload", "requests fail: proxy web-1 does not expose the service"},
	"pods": {func(in *Input, q *Question) {
		asPods(in, q)
		in.Facts.Workloads[1].Health.Ready = false
	}, "workload pay-1 of this cluster is not ready", "requests go to eu"},
	"no egress port": {func(in *Input, q *Question) {
		asPods(in, q)
		in.Facts.EgressPorts = nil
	}, "egress gateway egress does not expose the port", "requests fail: egress gateway egress does not expose the port"},
	"pods beside Envoys": {func(in *Input, q *Question) {
		asPods(in, q)
		r := in.Facts.Imports[0].Record
		r.Identities, r.Capacity = []string{"spiffe://us.acme/ns/shop/sa/payments"}, []model.Capacity{{Locality: at("us", "b"), Ready: 5, Total: 5}}
		in.Facts.Workloads = in.Facts.Workloads[:1]
	}, "", "requests go to us (us/a)"},
	"no port of several": {func(in *Input, q *Question) {
		in.Facts.Workloads[1].Ports = append(in.Facts.Workloads[1].Ports, model.WorkloadPort{Port: model.Port{Name: "admin", Number: 81, Protocol: model.ProtocolHTTP}})
		q.Port = ""
	}, "", "at port http, requests go to eu (eu/a) 100 %; for the other ports, explain shop/payments:admin"},
	"wrong port": {func(_ *Input, q *Question) { q.Port = "grpc" }, `service has no port "grpc": specify one of http (80)`, "requests have no destination"},
	"left out by policy": {func(in *Input, _ *Question) { in.Facts.Failover[0].Spec.Failover[0].Only = true },
		"", ""},
	"traffic policies": {func(in *Input, _ *Question) {
		shop := policy.Target{Namespaces: []string{"shop"}}
		in.Facts.Policies = &policy.Enforced{Traffic: []policy.TrafficPolicy{
			{Name: "all", Spec: policy.TrafficPolicySpec{Target: policy.Target{Namespaces: []string{"*"}}, Timeouts: &policy.TrafficTimeouts{Request: "30s"}}},
			{Name: "shop", Spec: policy.TrafficPolicySpec{Target: shop, Timeouts: &policy.TrafficTimeouts{Request: "10s", Connect: "2s"}, TCP: &policy.TrafficTCP{Idle: "1h"}}},
			{Name: "test", Spec: policy.TrafficPolicySpec{Target: shop, From: []string{"eu"}, Fault: &policy.TrafficFault{
				Until: "2026-03-01T15:00:00Z", Abort: &policy.TrafficAbort{Status: 503, Percent: 10},
			}}},
		}}
	}, "TrafficPolicy test injects faults into these requests until 2026-03-01T15:00:00Z", "requests go to eu (eu/a) 100 %"},
	"outside": {func(in *Input, _ *Question) { outside(in, "shop") }, "", "requests leave the federation for api.example.com:80, and on connection failure for 192.0.2.1:80"},
	"matched outside": {func(in *Input, _ *Question) {
		outside(in, "shop")
		s := &in.Facts.Policies.External[0].Spec
		s.Steps, s.Match, s.TLS.ClientCertificate = nil, &policy.ExternalMatch{CIDRs: []string{"10.40.0.0/16"}}, "own"
	}, "applies only when a pod with an injected sidecar connects to 10.40.0.0/16", "requests have no destination"},
	"limits by user": {func(in *Input, _ *Question) {
		target := policy.Target{Namespaces: []string{"shop"}, Clusters: []string{"us"}}
		in.Facts.Policies = &policy.Enforced{
			Keys:         map[string]string{"corp": "{}"},
			JWTProviders: []policy.JWTProvider{{Name: "corp", Spec: policy.JWTProviderSpec{Cookie: "id", ClaimHeaders: []policy.ClaimHeader{{Header: "x-user", Claim: "sub"}}}}},
			Authorization: []policy.AuthorizationPolicy{{Name: "users", Spec: policy.AuthorizationPolicySpec{
				Target: target, Action: policy.ActionAllow, Rules: []policy.AuthorizationRule{{Tokens: []policy.TokenMatch{{Provider: "corp"}}}},
			}}},
			RateLimits: []policy.RateLimit{{Name: "users", Spec: policy.RateLimitSpec{Target: target, Limits: []policy.CallLimit{{
				Per: policy.PerCluster, Requests: 5, Every: "1m", Key: &policy.LimitKey{Claim: &policy.LimitClaim{Provider: "corp", Name: "sub"}},
				Match: &policy.LimitMatch{To: []policy.RequestMatch{{Paths: []string{"/search"}}}, NotTokens: []policy.TokenMatch{{Provider: "staff"}}},
			}}}}},
		}
	}, "", "requests go to eu"},
	"kept inside": {func(in *Input, _ *Question) { outside(in, "hr") }, "service is outside the federation, and ExternalService partner does not allow client spiffe://eu.acme/ns/shop/sa/web",
		"requests have no destination: the service is external"},
	"fails back": {func(in *Input, _ *Question) {
		in.Facts.Ramps = map[route.RampKey]uint32{
			{Service: pay, Cluster: "eu", Locality: at("eu", "a")}: 25,
			{Service: pay, Cluster: "us", Locality: at("us", "a")}: route.HeldDown,
		}
	}, "", ""},
}

// outside makes the service one outside the federation, for callers in a namespace.
func outside(in *Input, namespace string) {
	in.Facts.Workloads, in.Facts.Imports = in.Facts.Workloads[:1], nil
	in.Facts.Policies = &policy.Enforced{External: []policy.ExternalService{{Name: "partner", Spec: policy.ExternalServiceSpec{
		Namespace: "shop", Service: "payments", Ports: []policy.ExternalPort{{Name: "http", Number: 80, Protocol: "http"}}, TLS: &policy.ExternalTLS{ServerName: "api.example.com"},
		Steps: []policy.ExternalStep{{Addresses: []string{"api.example.com"}}, {Addresses: []string{"192.0.2.1"}}}, From: []policy.ExternalCaller{{Namespaces: []string{namespace}}},
	}}}}
}

// asPods replaces the workloads by ones without an Envoy, and asks for an egress gateway.
func asPods(in *Input, q *Question) {
	f := &in.Facts
	f.Workloads[0] = model.Workload{
		ID: "egress", Namespace: model.SystemNamespace, ServiceAccount: model.EgressServiceAccount, Locality: at("eu", "a"),
		Health: model.WorkloadHealth{Ready: true}, Egress: &model.WorkloadEgress{Bind: "::"},
	}
	q.Proxy = "egress"
	for i := range f.Workloads[1:] {
		w := &f.Workloads[i+1]
		w.Plain, w.InboundPort, w.Ports = true, 0, []model.WorkloadPort{{Port: http, Target: w.Address + ":8080"}}
	}
	f.EgressPorts = map[snapshot.EgressPort]uint16{{Service: pay, Number: 80}: 20000}
	r := f.Imports[0].Record
	r.Terminated, r.Capacity, r.Identities = r.Capacity, nil, nil
}

func TestScenarios(t *testing.T) {
	for name, s := range scenarios {
		t.Run(name, func(t *testing.T) {
			in, q := world()
			s.plant(&in, &q)
			e := explained(t, in, q)
			if s.first != "" && (len(e.Problems) == 0 || !strings.Contains(e.Problems[0], s.first)) {
				t.Errorf("the problems are %q, first must be %q", e.Problems, s.first)
			}
			if !strings.Contains(e.Summary, s.summary) {
				t.Errorf("the summary is %q, not %q", e.Summary, s.summary)
			}
			golden(t, name, e)
		})
	}
}

func golden(t *testing.T, name string, e Explanation) {
	t.Helper()
	got, err := json.MarshalIndent(e, "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	got = append(got, '\n')
	processtest.Golden(t, strings.ReplaceAll(name, " ", "-")+".json", got)
}

func TestNothingIsWrongWhereAllIsWell(t *testing.T) {
	in, q := world()
	if e := explained(t, in, q); len(e.Problems) != 0 {
		t.Errorf("problems %q", e.Problems)
	}
}

func TestAStrangerIsNotExplained(t *testing.T) {
	in, q := world()
	q.Proxy = "nobody"
	if _, err := Explain(in, q); err == nil || !strings.Contains(err.Error(), `cluster eu has no proxy "nobody"`) {
		t.Errorf("got %v", err)
	}
	in.Facts.Revoked = map[string]snapshot.Revoked{in.Facts.TrustDomain: {Workloads: []model.RevokedWorkload{{Workload: "nobody"}}}}
	if _, err := Explain(in, q); err == nil || !strings.Contains(err.Error(), `"nobody" of cluster eu was revoked`) {
		t.Errorf("after a revocation: %v", err)
	}
}

func TestWhichPolicyCounts(t *testing.T) {
	in, q := world()
	all, some := policy.RegionOrder{From: "*", To: []string{"asia"}}, policy.RegionOrder{From: "eu", To: []string{"us"}}
	in.Facts.Failover = []policy.FailoverPolicy{
		{Name: "all", Spec: policy.FailoverPolicySpec{Failover: []policy.RegionOrder{all}}},
		{Name: "shop", Spec: policy.FailoverPolicySpec{Namespace: "shop", Failover: []policy.RegionOrder{some}}},
		{Name: "us-only", Spec: policy.FailoverPolicySpec{Namespace: "shop", Services: []string{"payments"}, Failover: []policy.RegionOrder{{From: "us", To: []string{"eu"}}}}},
	}
	p := explained(t, in, q).Policy
	if p.Name != "shop" || len(p.Others) != 1 || p.Others[0] != "all" || p.Order.From != "eu" {
		t.Errorf("got %+v", p)
	}
}

func TestStepsAreExplained(t *testing.T) {
	in, q := world()
	order := policy.RegionOrder{From: "eu", Failback: &policy.Failback{Manual: true}, Steps: []policy.FailoverStep{{Clusters: []string{"eu", "us"}, Weights: map[string]int{"eu": 80, "us": 20}}}}
	in.Facts.Failover = []policy.FailoverPolicy{{Name: "pay", Spec: policy.FailoverPolicySpec{Failover: []policy.RegionOrder{order}}}}
	in.Facts.Ramps = map[route.RampKey]uint32{{Service: pay, Cluster: "asia", Locality: at("asia", "")}: route.HeldDown}
	e := explained(t, in, q)
	var facts []string
	for _, p := range e.Priorities {
		for _, g := range p.Groups {
			facts = append(facts, string(g.Cluster)+": "+strings.Join(g.Facts, "; "))
		}
	}
	text := strings.Join(facts, "\n")
	for _, want := range []string{
		"eu: step 1 of FailoverPolicy pay, with weight 80 of 100", "us: step 1 of FailoverPolicy pay, with weight 20 of 100",
		"asia: not in any step of FailoverPolicy pay", "until you run 'hanse failback pay'",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing in\n%s", want, text)
		}
	}
}

func TestPercentText(t *testing.T) {
	for percent, want := range map[float64]string{0: "0 %", 0.001: "<1 %", 0.999: "<1 %", 1: "1 %", 99.4: "99 %", 100: "100 %"} {
		if got := PercentText(percent); got != want {
			t.Errorf("%v is %q, want %q", percent, got, want)
		}
	}
}

// Calls to the only gateway are tried even when it is known to be dead. That they would get through if it came back is the answer that is asked for.
func TestAWhatIfTellsWhetherCallsWouldGetThrough(t *testing.T) {
	in, q := world()
	in.Facts.Workloads, in.Facts.Imports = in.Facts.Workloads[:1], in.Facts.Imports[:1]
	in.Facts.Gateways["us"] = in.Facts.Gateways["us"][:1]
	for _, c := range []struct {
		reach        route.Reachability
		change, want string
	}{
		{route.ReachBad, "gateway gw-1 of us at 192.0.2.1:15443 could be reached", "requests would succeed, going to us (us/a) 100 %"},
		{route.ReachGood, "no gateway of cluster us could be reached", "requests would fail: no remaining endpoint is known to be healthy. They would be tried at us (us/a) 100 %"},
	} {
		in.Facts.Gateways["us"][0].Reach = c.reach
		e := explained(t, in, q)
		at := slices.IndexFunc(e.WhatIf, func(w WhatIf) bool { return w.Change == c.change })
		if at < 0 || !e.WhatIf[at].Differs || e.WhatIf[at].Text != "if "+c.change+", "+c.want {
			t.Errorf("if %s: %+v", c.change, e.WhatIf)
		}
	}
}

func TestALostServiceIsTheReason(t *testing.T) {
	in, q := world()
	e := explained(t, in, q)
	before := e.Summary
	if e.Lost("eu", "it was lost"); e.Summary != before || len(e.Problems) != 0 {
		t.Errorf("calls go on, and it says %q", e.Summary)
	}
	in.Facts.Workloads, in.Facts.Imports = in.Facts.Workloads[:1], nil
	e = explained(t, in, q)
	if e.Lost("us", "it was lost"); e.Summary != "requests have no destination: cluster us: it was lost" || len(e.Problems) != 1 {
		t.Errorf("%q, problems %q", e.Summary, e.Problems)
	}
}

// The callers' agent does not know what no rule opens to its cluster: a node does, and takes a wrong guess back.
func TestAServiceThatIsKnownElsewhereIsNotMisspelt(t *testing.T) {
	in, q := world()
	q.Service.Name = "payment"
	e := explained(t, in, q)
	if e.DidYouMean == nil || e.DidYouMean.Name != "payments" {
		t.Fatalf("the agent suggests %v", e.DidYouMean)
	}
	before := len(e.Problems)
	e.Misspelt([]model.ServiceKey{pay, q.Service})
	if e.DidYouMean != nil || len(e.Problems) != before-1 || e.Summary != "requests have no destination: "+e.Problems[0] {
		t.Errorf("%q, problems %q", e.Summary, e.Problems)
	}
}

func TestAnUnreadyWriterWouldNotBeTried(t *testing.T) {
	in, q := world()
	in.Facts.Failover = []policy.FailoverPolicy{{Name: "db", Spec: policy.FailoverPolicySpec{
		Namespace: q.Service.Namespace, Services: []string{q.Service.Name}, Failover: []policy.RegionOrder{{From: policy.Any, Active: string(in.Facts.Cluster)}},
	}}}
	const want = "if no workload of this cluster were ready, requests would have no destination"
	if e := explained(t, in, q); !slices.ContainsFunc(e.WhatIf, func(w WhatIf) bool { return w.Text == want }) {
		t.Errorf("got %+v", e.WhatIf)
	}
}

func TestTheAgeOfAnUnusedGatewaysProbeIsShown(t *testing.T) {
	probed := time.Date(2026, 3, 1, 11, 0, 0, 0, time.UTC)
	for unused, want := range map[bool]string{false: "own probes: good", true: "own probes: good, last probed 2026-03-01T11:00:00Z because the cluster is not in use"} {
		if got := ownProbes(model.GatewayFinding{Own: "good", Reachable: "good", Unused: unused, Probed: &probed}); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
