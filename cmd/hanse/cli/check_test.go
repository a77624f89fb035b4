package cli

import (
	"bytes"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/diagnose/gather"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
)

// fakeAPI answers from a map of paths; answers of one node stand under ADDRESS/PATH. Lists come one item at a time.
type fakeAPI struct {
	clock   *clock.Fake
	answers map[string]any
}

func (a *fakeAPI) Get(ctx context.Context, path string, out any) (gather.Seen, error) {
	return a.At(ctx, "", path, out)
}

func (a *fakeAPI) At(_ context.Context, address, path string, out any) (gather.Seen, error) {
	m := gather.Seen{
		Sent: a.clock.Now(), Received: a.clock.Now().Add(20 * time.Millisecond), Header: http.Header{rest.AgeHeader: {"0.2"}},
		Certificate: &x509.Certificate{NotBefore: sitetest.Start, NotAfter: sitetest.Start.Add(90 * 24 * time.Hour)},
	}
	u, err := url.Parse(path)
	if err != nil {
		return m, err
	}
	v, ok := a.answers[address+u.Path]
	if !ok {
		v, ok = a.answers[u.Path]
	}
	if err, failed := v.(error); failed {
		return m, err
	}
	if !ok {
		return m, fmt.Errorf("no %s", path)
	}
	if list, isList := v.([]any); isList {
		v = pageOf(list, u.Query().Get("continue"))
	}
	text, err := json.Marshal(v)
	if err != nil {
		return m, err
	}
	return m, json.Unmarshal(text, out)
}

func pageOf(list []any, after string) rest.List[any] {
	at := 0
	_, _ = fmt.Sscan(after, &at)
	if at >= len(list) {
		return rest.List[any]{Items: []any{}}
	}
	return rest.List[any]{Items: list[at : at+1], Continue: fmt.Sprint(at + 1)}
}

// fakeFederation is two nodes of an older release and two clusters with nothing wrong.
func fakeFederation() *fakeAPI {
	c := clock.NewFake(sitetest.Start)
	view := func(name string, age float64) rest.ClusterView {
		member := model.Cluster{Name: model.ClusterName(name), Region: name + "-west", TrustDomain: name + ".test", ExportNamespaces: []string{"shop"}, JoinedAt: sitetest.Start.Add(-time.Hour)}
		return rest.ClusterView{
			Cluster: member, Feed: &rest.Feed{AgeSeconds: age, Instance: "one"}, Status: &model.SiteStatus{AgentVersion: "v1"},
			Gateways: []model.Gateway{{Name: "gw", Address: "10.0.0.1", Port: 7722}},
		}
	}
	agent := model.AgentClock{Now: sitetest.Start, Version: "v1"}
	node := func(name string) rest.NodeView {
		return rest.NodeView{Node: model.Node{Name: name, RESTAddress: name + ":1", ProtocolMax: 3}, Alive: true}
	}
	a := &fakeAPI{clock: c, answers: map[string]any{
		"/v1/status":     rest.Status{Federation: "test", Node: "n1", Leader: "n1", Version: "v1", Now: sitetest.Start},
		"n2:1/v1/status": rest.Status{Federation: "test", Node: "n2", Leader: "n1", Version: "v1", Now: sitetest.Start},
		"/v1/nodes":      []any{node("n1"), node("n2")},
		"/v1/clusters":   []any{view("eu", 1), view("us", 2)},
		"/v1/services": []any{rest.ServiceView{ServiceKey: sitetest.ExportOf("cart").Service, Offers: []rest.Offer{{
			Cluster: "us", ImportedBy: []model.ClusterName{"eu"}, Ports: []model.Port{{Number: 80}}, Capacity: []model.Capacity{{Locality: model.Locality{Region: "us-west"}, Ready: 1, Total: 2}},
		}}}},
		"/v1/failover-policies": []any{policy.FailoverPolicy{Name: "default", Spec: policy.FailoverPolicySpec{Failover: []policy.RegionOrder{{From: "eu-west", To: []string{"us-west"}}}}}},
		"/v1/export-rules":      []any{policy.ExportRule{Name: "shop", Spec: policy.ExportRuleSpec{From: []string{"*"}, Namespaces: []string{"shop"}, To: []string{"*"}}}},
		"/v1/tokens":            []any{model.Token{ID: "ann", Kind: model.TokenOperator}},
		"/v1/overview":          rest.Overview{Counting: rest.Counting{Judged: true}},
		"/v1/check":             gather.ErrNoSuchPath,
		"/v1/verdicts":          []any{},
		"/v1/trust-domains":     []any{rest.TrustDomain{Name: "eu.test", Bundle: &rest.TrustBundle{Roots: []rest.TrustRoot{{Subject: "CN=eu", NotAfter: sitetest.Start.Add(1000 * 24 * time.Hour)}}}}},
		"/v1/agents/eu/clock":   agent, "/v1/agents/us/clock": agent,
		"/v1/agents/eu/gateways": []any{model.GatewayFinding{Cluster: "us", Gateway: "gw", Address: "10.0.0.1:7722", Reachable: "good"}}, "/v1/agents/us/gateways": []any{},
	}}
	for _, d := range policy.Descriptors() {
		if path := "/v1/" + d.Path(); a.answers[path] == nil {
			a.answers[path] = []any{}
		}
	}
	return a
}

func (a *fakeAPI) gatherer() *gather.Gatherer {
	return &gather.Gatherer{Api: a, Clock: a.clock, Say: func(string, ...any) {}}
}

// checked runs a check on a fake federation and returns what it prints.
func (a *fakeAPI) checked(t *testing.T, o checkOptions) (checkResult, string) {
	t.Helper()
	g := a.gatherer()
	g.Only = model.ClusterName(o.cluster)
	got, err := g.Gather(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	result := o.judge(got)
	var text bytes.Buffer
	printCheck(&text, result, got, o)
	return result, text.String()
}

func TestCheckMentionsInformationalFindings(t *testing.T) {
	result := checkResult{Findings: []diagnose.Finding{{Severity: diagnose.Info, Code: "plain-clients"}}}
	if got := countText(result); got != "no problems found, but see 1 informational finding" {
		t.Error(got)
	}
}

func TestCheckOfAHealthyFederation(t *testing.T) {
	result, text := fakeFederation().checked(t, checkOptions{})
	if len(result.Findings) != 0 {
		t.Errorf("it finds %+v", result.Findings)
	}
	for _, want := range []string{"federation test: 2 nodes, 2 clusters, 1 service", "✓ nodes: 2 alive", "✓ clocks\n", "✓ gateways: eu→us\n", "✓ policies: 2\n", "no problems found"} {
		if !strings.Contains(text, want) {
			t.Errorf("it does not print %q:\n%s", want, text)
		}
	}
}

func TestCheckFindsAndMarks(t *testing.T) {
	f := fakeFederation()
	f.answers["n2:1/v1/status"] = errors.New("connection refused")
	f.answers["/v1/agents/us/clock"] = model.AgentClock{Now: sitetest.Start.Add(time.Minute), Version: "v1"}
	f.answers["/v1/tokens"] = errors.New("it needs the role admin")
	result, text := f.checked(t, checkOptions{})
	if result.Errors != 1 || result.Unchecked != 1 {
		t.Errorf("%+v", result)
	}
	for _, want := range []string{
		"✗ clocks\n    ✗ agent/us  [clock-skew]\n      its clock is 1m0s ahead of the nodes' clocks\n", "to do: synchronize the clock", "? certificates\n",
		"? not looked at", "? node/n2  [not-looked-at]\n      could not be checked (connection refused)", "? tokens  [not-looked-at]", "1 error; 2 could not be checked",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("it does not print %q:\n%s", want, text)
		}
	}
}

// socketAPI asks one node by its socket, as --socket does.
type socketAPI struct{ *fakeAPI }

func (a socketAPI) Get(ctx context.Context, path string, out any) (gather.Seen, error) {
	seen, err := a.fakeAPI.Get(ctx, path, out)
	seen.Certificate = nil
	return seen, err
}

func (socketAPI) At(context.Context, string, string, any) (gather.Seen, error) {
	return gather.Seen{}, gather.ErrBySocket
}

// A single node can tell all by its socket. The others are named with what to do.
func TestCheckBySocket(t *testing.T) {
	f := fakeFederation()
	status := f.answers["/v1/status"].(rest.Status)
	status.Certificates = []model.CertificateExpiry{
		{Of: "node", ExpiresAt: sitetest.Start.Add(24 * time.Hour), LifeSeconds: 90 * 24 * 3600}, {Of: "root", ExpiresAt: sitetest.Start.Add(1000 * 24 * time.Hour)},
	}
	f.answers["/v1/status"] = status
	unseen := func() (subjects []string, all []diagnose.Finding) {
		t.Helper()
		g := f.gatherer()
		g.Api = socketAPI{f}
		got, err := g.Gather(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		for _, x := range (checkOptions{}).judge(got).Findings {
			if x.Group == diagnose.Unseen {
				subjects = append(subjects, x.Subject)
			} else {
				all = append(all, x)
			}
		}
		return subjects, all
	}
	subjects, found := unseen()
	if !slices.Equal(subjects, []string{"node/n2"}) || len(found) != 1 || found[0].Subject != "node/n1" || found[0].Code != "certificate-expiring" {
		t.Errorf("not looked at: %q; found: %+v", subjects, found)
	}
	status.Certificates = nil
	f.answers["/v1/status"] = status
	if subjects, _ := unseen(); !slices.Equal(subjects, []string{"node/n1/certificate", "node/n2"}) {
		t.Errorf("of a node of an older release, not looked at: %q", subjects)
	}
}

// The exit code is that of errors: a service that is down must not pass for well while it is called.
func TestCheckOfAServiceThatIsDown(t *testing.T) {
	for _, c := range []struct {
		name  string
		calls any
		want  [2]int
	}{
		{"it is called", rest.Calls{Calls: []model.PairCalls{{CallPair: model.CallPair{Service: "shop/cart"}, Calls: model.Calls{Requests: 3, ServerErrors: 3}}}}, [2]int{1, 0}},
		{"nobody calls it", rest.Calls{}, [2]int{0, 1}},
		{"the node is of an older release", gather.ErrNoSuchPath, [2]int{0, 2}},
	} {
		f := fakeFederation()
		f.answers["/v1/calls"] = c.calls
		down := f.answers["/v1/services"].([]any)[0].(rest.ServiceView)
		down.Offers[0].Capacity[0].Ready = 0
		if result, text := f.checked(t, checkOptions{}); result.Errors != c.want[0] || result.Warnings != c.want[1] {
			t.Errorf("%s: %d errors and %d warnings, want %v:\n%s", c.name, result.Errors, result.Warnings, c.want, text)
		}
	}
}

// What is asked for is shown, and what nobody could look at.
func TestCheckShowsWhatIsAskedFor(t *testing.T) {
	f := fakeFederation()
	f.answers["/v1/agents/us/clock"] = model.AgentClock{Now: sitetest.Start.Add(time.Minute)}
	f.answers["/v1/agents/eu/clock"] = errors.New("no session")
	subjects := func(o checkOptions) []string {
		result, _ := f.checked(t, o)
		var out []string
		for _, x := range result.Findings {
			out = append(out, x.Subject)
		}
		slices.Sort(out)
		return out
	}
	for name, c := range map[string]struct {
		options checkOptions
		want    []string
	}{
		"all":             {checkOptions{}, []string{"agent/eu", "agent/us"}},
		"a code":          {checkOptions{only: []string{"clock-skew"}}, []string{"agent/eu", "agent/us"}},
		"another code":    {checkOptions{only: []string{"nack"}}, []string{"agent/eu"}},
		"a cluster":       {checkOptions{cluster: "us"}, []string{"agent/us"}},
		"another cluster": {checkOptions{cluster: "eu"}, []string{"agent/eu"}},
	} {
		if got := subjects(c.options); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestCheckNeedsSomebodyWhoAnswers(t *testing.T) {
	f := fakeFederation()
	f.answers["/v1/status"] = process.WithCode(process.ExitUnavailable, errors.New("nobody"))
	if _, err := f.gatherer().Gather(t.Context()); process.CodeOf(err) != process.ExitUnavailable {
		t.Errorf("got %v", err)
	}
}

// An answer of another node must not be taken for the one of the node that was asked.
func TestCheckTellsWhoAnswers(t *testing.T) {
	f := fakeFederation()
	f.answers["n2:1/v1/status"] = f.answers["/v1/status"]
	result, _ := f.checked(t, checkOptions{})
	if len(result.Findings) != 1 || result.Findings[0].Subject != "node/n2" || !strings.Contains(result.Findings[0].Message, "a different node, n1, responds at its REST address n2:1") {
		t.Errorf("%+v", result.Findings)
	}
}

// Of the data that several nodes have, the newest counts; complaints of all nodes count.
func TestCheckJoinsWhatNodesSay(t *testing.T) {
	f := fakeFederation()
	old := rest.ClusterView{Cluster: model.Cluster{Name: "eu", Region: "eu-west"}, Feed: &rest.Feed{AgeSeconds: 60, Rivals: []string{"two"}}, Refused: []string{"gateways: no"}}
	f.answers["n2:1/v1/clusters"] = []any{old}
	result, _ := f.checked(t, checkOptions{})
	for _, want := range []string{"feed-stuck node/n2", "two-publishers cluster/eu", "record-refused record/eu/gateways"} {
		if !slices.ContainsFunc(result.Findings, func(x diagnose.Finding) bool { return string(x.Code)+" "+x.Subject == want }) {
			t.Errorf("no %s in %+v", want, result.Findings)
		}
	}
	if slices.ContainsFunc(result.Findings, func(x diagnose.Finding) bool { return x.Code == "gateway-missing" }) {
		t.Error("the older state counts")
	}
}

func TestCheckRefusesUnknownNames(t *testing.T) {
	if err := (checkOptions{only: []string{"nacks"}}).validate(); err == nil || !strings.Contains(err.Error(), "nack") {
		t.Errorf("got %v", err)
	}
	got, err := fakeFederation().gatherer().Gather(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := (checkOptions{cluster: "moon"}).member(got); err == nil || !strings.Contains(err.Error(), "eu, us") {
		t.Errorf("got %v", err)
	}
}

// A clock that is read in whole seconds is known to half a second.
func TestNodeClock(t *testing.T) {
	m := gather.Seen{Sent: sitetest.Start, Received: sitetest.Start.Add(200 * time.Millisecond), Header: http.Header{"Date": {sitetest.Start.Add(3 * time.Second).Format(http.TimeFormat)}}}
	if got := gather.NodeClock(time.Time{}, m).Value(); got.Ahead != 3400*time.Millisecond || got.Within != 600*time.Millisecond {
		t.Errorf("by the header: %+v", got)
	}
	if got := gather.NodeClock(sitetest.Start.Add(time.Second), m).Value(); got.Ahead != 900*time.Millisecond || got.Within != 100*time.Millisecond {
		t.Errorf("by its word: %+v", got)
	}
	if got := gather.NodeClock(time.Time{}, gather.Seen{}); got.Had() {
		t.Errorf("from nothing: %+v", got)
	}
}

func TestEveryKindIsCountedOrReportedAsUnreadable(t *testing.T) {
	for _, d := range policy.Descriptors() {
		a, path := fakeFederation(), "/v1/"+d.Path()
		a.answers["/v1/calls"], a.answers["/v1/rollouts/extra/status"] = rest.Calls{}, rest.RolloutProgress{}
		a.answers[path] = append(a.answers[path].([]any), map[string]string{"name": "extra"})
		got, err := a.gatherer().Gather(t.Context())
		if count := extentText(diagnose.Policies, got); err != nil || count != ": 3" {
			t.Errorf("with one more %s, check counts%s (%v)", d.Kind, count, err)
		}
		a.answers[path] = errors.New("planted")
		if _, text := a.checked(t, checkOptions{}); !strings.Contains(text, "planted") || strings.Contains(text, "✓ policies") {
			t.Errorf("check does not report that %s is unreadable:\n%s", d.Kind, text)
		}
		if _, missing, err := a.gatherer().ForDocuments(t.Context()); err != nil || !slices.Equal(missing, []string{d.Plural() + ": planted"}) {
			t.Errorf("with %s unreadable, analyze reports %q (%v)", d.Kind, missing, err)
		}
		if found, err := findKinds(d.Short); err != nil || found[0].name != string(d.Kind) {
			t.Errorf("%q is not %s: %v", d.Short, d.Kind, err)
		}
	}
}
