package rest_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/rest"
)

// unoffered is an agent's answer about a service that nobody offers it.
const unoffered = `{"cluster":"eu","service":{"namespace":"shop","name":"payments"},"summary":"calls go nowhere","problems":["no ExportRule","guess"],
 "permissions":[{"cluster":"asia","offered":false,"allowed":true,"reason":"guess"},{"cluster":"us","offered":false,"allowed":false,"reason":"rule missing"}],
 "policy":{"reason":"none"},"priorities":[],"leftOut":[],"whatIf":[]}`

func TestExplain(t *testing.T) {
	g := newGroup(t)
	joined(g, "eu", 1)
	us := joined(g, "us", 2)
	joined(g, "asia", 3)
	unexported := func(name, reason string) model.SiteProblem {
		return model.SiteProblem{
			Code:    model.ProblemExportRuleMissing,
			Subject: model.RecordKey(model.ServiceKey{Namespace: "shop", Name: name}),
			Text:    "service " + name + ".shop is not exported: " + reason,
		}
	}
	status := &model.SiteStatus{}
	status.SetProblems([]model.SiteProblem{
		unexported("payments", "no export rule opens it: add an ExportRule"), unexported("other", "x"),
	})
	publish(g, us, start, model.Record{Status: status})
	g.live.refused["asia"] = []string{"service/shop/payments: not the cluster's to claim", "service/shop/other: x"}
	g.agents["lead"].answers = map[string]string{"eu explain": unoffered}
	defer g.started("lead")()
	var got rest.Explanation
	g.do("lead", http.MethodGet, "/v1/explain?cluster=eu&proxy=web-1&service=shop/payments&port=http", "").ok(http.StatusOK, &got)
	if want := `eu explain {"proxy":"web-1","service":{"namespace":"shop","name":"payments"},"port":"http"}`; g.agents["lead"].asked[0] != want {
		t.Errorf("asked was %s, want %s", g.agents["lead"].asked[0], want)
	}
	reasons := map[model.ClusterName]string{}
	for _, p := range got.Permissions {
		reasons[p.Cluster] = p.Reason
	}
	if want := "its record is rejected: service/shop/payments: not the cluster's to claim"; reasons["asia"] != want || reasons["us"] != "rule missing" {
		t.Errorf("the reasons are %q", reasons)
	}
	want := []string{
		"no ExportRule",
		"cluster asia: its record is rejected: service/shop/payments: not the cluster's to claim",
		"cluster us: service payments.shop is not exported: no export rule opens it: add an ExportRule",
	}
	if !slices.Equal(got.Problems, want) {
		t.Errorf("the problems are\n%s\nwant\n%s", strings.Join(got.Problems, "\n"), strings.Join(want, "\n"))
	}
	for query, status := range map[string]int{
		"":                                 http.StatusUnprocessableEntity,
		"?cluster=eu":                      http.StatusUnprocessableEntity,
		"?cluster=eu&service=payments":     http.StatusUnprocessableEntity,
		"?cluster=eu&service=shop/Pay":     http.StatusUnprocessableEntity,
		"?cluster=xx&service=shop/pay":     http.StatusNotFound,
		"?cluster=&service=shop/pay":       http.StatusUnprocessableEntity,
		"?cluster=asia&service=shop/pay":   http.StatusServiceUnavailable,
		"?cluster=eu%2F..&service=shop/py": http.StatusNotFound,
	} {
		g.do("lead", http.MethodGet, "/v1/explain"+query, "").problem(status)
	}
}

// The callers' agent cannot know that: it is counted where calls arrive.
func TestExplainNamesSilentAuthorizers(t *testing.T) {
	g := newGroup(t)
	joined(g, "eu", 1)
	joined(g, "us", 2)
	g.do("lead", http.MethodPost, "/v1/apply", `{"documents":[
		{"kind":"ExternalAuthorizer","name":"opa","spec":{"service":{"namespace":"shop","name":"opa","port":"grpc"},"protocol":"GRPC"}},
		{"kind":"AuthorizationPolicy","name":"refunds","spec":{"target":{"namespaces":["shop"]},"action":"Custom","authorizer":"opa","rules":[{}]}}]}`).ok(http.StatusOK, nil)
	refusals := func(policies string) string {
		return `{"cluster":"eu","service":{"namespace":"shop","name":"payments"},"problems":[],"permissions":[
			{"cluster":"us","offered":true,"allowed":true,"authorization":{"policies":[` + policies + `],"allowed":true,"text":""}}],"policy":{"reason":"none"}}`
	}
	g.agents["lead"].answers = map[string]string{
		"eu explain": refusals(`"refunds"`),
		"us calls":   `{"refusals":[{"service":"shop/payments","cluster":"us","policy":"refunds","refused":3,"unanswered":2},{"service":"shop/payments","cluster":"us","policy":"other","refused":3}]}`,
	}
	defer g.started("lead")()
	problems := func() []string {
		t.Helper()
		var got rest.Explanation
		g.do("lead", http.MethodGet, "/v1/explain?cluster=eu&service=shop/payments", "").ok(http.StatusOK, &got)
		return slices.DeleteFunc(got.Problems, func(p string) bool { return !strings.HasPrefix(p, "ExternalAuthorizer") })
	}
	if got := problems(); len(got) != 1 || !strings.Contains(got[0], "ExternalAuthorizer opa did not respond to checks for 2 requests in cluster us") {
		t.Errorf("the problems are %q", got)
	}
	g.agents["lead"].set("eu explain", refusals(`"web-only"`))
	if got := problems(); len(got) != 0 {
		t.Errorf("of a service about which nobody is asked: %q", got)
	}
}

// A cluster that cannot offer a service is named although another one offers it, and so is one whose agent has published nothing.
func TestExplainNamesClustersThatCannotOffer(t *testing.T) {
	g := newGroup(t)
	joined(g, "eu", 1)
	us := joined(g, "us", 2)
	joined(g, "silent", 3)
	publish(g, us, start, model.Record{Status: &model.SiteStatus{}})
	g.live.refused["us"] = []string{"service/shop/payments: not the cluster's to claim"}
	g.agents["lead"].answers = map[string]string{"eu explain": `{"cluster":"eu","service":{"namespace":"shop","name":"payments"},"problems":[],
		"permissions":[{"cluster":"asia","offered":true,"allowed":true},{"cluster":"silent","offered":false,"allowed":true,"reason":"guess"}],"policy":{"reason":"none"}}`}
	defer g.started("lead")()
	var got rest.Explanation
	g.do("lead", http.MethodGet, "/v1/explain?cluster=eu&service=shop/payments", "").ok(http.StatusOK, &got)
	want := []string{
		"cluster silent: its agent has not published anything yet: check that it is running and can reach a federation node",
		"cluster us: its record is rejected: service/shop/payments: not the cluster's to claim",
	}
	if !slices.Equal(got.Problems, want) {
		t.Errorf("the problems are\n%s\nwant\n%s", strings.Join(got.Problems, "\n"), strings.Join(want, "\n"))
	}
}

func TestExplainLeadsWithTheClusterThatExportsTheService(t *testing.T) {
	g := newGroup(t)
	joined(g, "eu", 1)
	publish(g, joined(g, "dc1", 2), start, serviceRecord("shop", "cart", "dc1", 1, 1))
	publish(g, joined(g, "us", 3), start, serviceRecord("shop", "payments", "us", 1, 1))
	g.agents["lead"].answers = map[string]string{"eu explain": `{
		"cluster": "eu", "service": {"namespace": "shop", "name": "payments"}, "policy": {"reason": "none"},
		"summary": "requests have no destination: dc1 does not export it",
		"problems": ["dc1 does not export it", "no rule selects us"],
		"permissions": [
			{"cluster": "dc1", "allowed": true, "reason": "dc1 does not export it"},
			{"cluster": "us", "reason": "no rule selects us"}]}`}
	defer g.started("lead")()
	var got rest.Explanation
	g.do("lead", http.MethodGet, "/v1/explain?cluster=eu&service=shop/payments", "").ok(http.StatusOK, &got)
	want := []string{"no rule selects us", "dc1 does not export it"}
	if got.Summary != "requests have no destination: "+want[0] || !slices.Equal(got.Problems, want) {
		t.Errorf("the summary is %q, and the problems are %q", got.Summary, got.Problems)
	}
}

func TestExplainLeadsWithTheClusterWhoseRecordIsRejected(t *testing.T) {
	g := newGroup(t)
	joined(g, "eu", 1)
	publish(g, joined(g, "dc1", 2), start, serviceRecord("shop", "cart", "dc1", 1, 1))
	publish(g, joined(g, "us", 3), start, model.Record{Status: &model.SiteStatus{}})
	g.live.refused["us"] = []string{"service/shop/payments: not the cluster's to claim"}
	g.agents["lead"].answers = map[string]string{"eu explain": `{
		"cluster": "eu", "service": {"namespace": "shop", "name": "payments"}, "policy": {"reason": "none"},
		"summary": "requests have no destination: dc1 does not export it",
		"problems": ["dc1 does not export it", "us does not export it"],
		"permissions": [
			{"cluster": "dc1", "allowed": true, "reason": "dc1 does not export it"},
			{"cluster": "us", "allowed": true, "reason": "us does not export it"}]}`}
	defer g.started("lead")()
	var got rest.Explanation
	g.do("lead", http.MethodGet, "/v1/explain?cluster=eu&service=shop/payments", "").ok(http.StatusOK, &got)
	if !strings.HasPrefix(got.Summary, "requests have no destination: cluster us: its record is rejected") {
		t.Errorf("the summary is %q", got.Summary)
	}
}

// Whoever asks why calls go where they go is told of the same faults as whoever looks for faults, in the same words.
func TestExplainNamesWhatACheckFinds(t *testing.T) {
	g := newGroup(t)
	g.live.alive = map[string]bool{"lead": true, "follow": true}
	eu, us := joined(g, "eu", 1), joined(g, "us", 2)
	openRule(t, g, "shop", `{"from":["*"],"namespaces":["shop"],"to":["*"]}`)
	publish(g, us, start, serviceRecord("shop", "payments", "us", 1, 1), gateways("us"))
	publish(g, eu, start, serviceRecord("shop", "cart", "eu", 1, 1), gateways("eu"),
		model.Record{Verdicts: &model.VerdictSet{Cluster: "us", Verdicts: []model.Verdict{{Gateway: "gw", Address: "10.0.0.1", Port: 7722, Bad: true}}}})
	g.agents["lead"].answers = map[string]string{"eu explain": `{"cluster":"eu","service":{"namespace":"shop","name":"payments"},"problems":[],
		"summary":"nothing is known to work; calls are tried at us (us) 100 %","permissions":[{"cluster":"us","offered":true,"allowed":true}],"policy":{"reason":"none"},
		"priorities":[{"role":"known to be bad: tried only when nothing else is left","groups":[]}]}`}
	defer g.started("lead")()
	var got rest.Explanation
	g.do("lead", http.MethodGet, "/v1/explain?cluster=eu&service=shop/payments", "").ok(http.StatusOK, &got)
	if len(got.Findings) != 1 || got.Findings[0].Code != "gateway-unreachable" || got.Findings[0].Subject != "gateway/us/gw" {
		t.Fatalf("it finds %+v", got.Findings)
	}
	if want := got.Findings[0].Subject + " " + got.Findings[0].Message; got.Fails != want || !strings.HasSuffix(got.Summary, ": "+want) {
		t.Errorf("calls fail because %q: %s", got.Fails, got.Summary)
	}
	if got.Recent != nil {
		t.Errorf("nobody has counted calls: %+v", got.Recent)
	}
	g.agents["lead"].set("eu calls", `{"calls":[{"service":"shop/payments","callerCluster":"eu","requests":7,"serverErrors":5},{"service":"shop/cart","callerCluster":"eu","requests":1}]}`)
	g.do("lead", http.MethodGet, "/v1/explain?cluster=eu&service=shop/payments", "").ok(http.StatusOK, &got)
	if want := (rest.RecentCalls{Calls: 7, Failed: 5}); got.Recent == nil || *got.Recent != want {
		t.Errorf("of recent calls it says %+v", got.Recent)
	}
	// A misspelt name is not known to the callers' agent, and to the nodes it is.
	g.agents["lead"].set("eu explain", `{"cluster":"eu","service":{"namespace":"shop","name":"paymnets"},"problems":["nobody offers it"],"permissions":[],"policy":{"reason":"none"}}`)
	g.do("lead", http.MethodGet, "/v1/explain?cluster=eu&service=shop/paymnets", "").ok(http.StatusOK, &got)
	if got.DidYouMean == nil || got.DidYouMean.Name != "payments" || !strings.Contains(got.Summary, "did you mean shop/payments?") {
		t.Errorf("of a misspelt service: %s", got.Summary)
	}
}

// The callers' own cluster is what a check says that it is, if its agent cannot be asked.
func TestExplainSaysWhyNobodyAnswers(t *testing.T) {
	g := newGroup(t)
	g.live.alive = map[string]bool{"lead": true, "follow": true}
	eu := joined(g, "eu", 1)
	publish(g, eu, start, serviceRecord("shop", "cart", "eu", 1, 1), gateways("eu"))
	defer g.started("lead")()
	g.clock.Advance(20 * time.Second)
	answer := g.do("lead", http.MethodGet, "/v1/explain?cluster=eu&service=shop/cart", "")
	answer.problem(http.StatusServiceUnavailable)
	if text := string(answer.body); !strings.Contains(text, "cluster/eu has been silent for 20s") || !strings.Contains(text, "hanse agent explain shop/cart") {
		t.Errorf("it says %s", text)
	}
}
