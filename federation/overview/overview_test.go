package overview

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/finding"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/view"
)

// A code that is renamed must not make clusters look well that are away.
func TestOverviewKnowsTheCodesByWhichItJudges(t *testing.T) {
	var codes []diagnose.Code
	for _, g := range finding.Groups() {
		codes = append(codes, g.Codes()...)
	}
	for _, code := range []diagnose.Code{regionLost, clusterLost, neverPublished, feedSilent, feedStale, unreached, noGateway, gatewaysOut, nothingReady} {
		if !slices.Contains(codes, code) {
			t.Errorf("there is no finding %q", code)
		}
	}
}

var names = []model.ClusterName{"ap", "eu", "us"}

// genFacts draws a federation of three clusters with calls between them and findings of all kinds.
func genFacts(t *rapid.T) Facts {
	f := Facts{Seconds: 10}
	var clusters []diagnose.Cluster
	for _, name := range names {
		clusters = append(clusters, diagnose.Cluster{Cluster: view.Cluster{Cluster: model.Cluster{Name: name, Region: string(name)}}})
	}
	cluster := rapid.SampledFrom(names)
	service := rapid.SampledFrom([]string{"a", "b", "c"})
	var services []view.Service
	for _, name := range []string{"a", "b", "c"} {
		s := view.Service{ServiceKey: model.ServiceKey{Namespace: "shop", Name: name}}
		for _, c := range names {
			if rapid.Bool().Draw(t, "offers") {
				s.Offers = append(s.Offers, view.Offer{Cluster: c, Capacity: []model.Capacity{{Ready: rapid.Uint32Range(0, 2).Draw(t, "ready"), Total: 2}}})
			}
		}
		services = append(services, s)
	}
	f.Report = diagnose.Report{Clusters: diagnose.Have(clusters), Services: diagnose.Have(services)}
	for range rapid.IntRange(0, 6).Draw(t, "calls") {
		to := model.ClusterName("")
		if rapid.Bool().Draw(t, "served") {
			to = cluster.Draw(t, "to")
		}
		requests := rapid.Uint64Range(0, 50).Draw(t, "requests")
		f.Calls = append(f.Calls, model.PairCalls{
			CallPair: model.CallPair{Service: "shop/" + service.Draw(t, "service"), CallerCluster: cluster.Draw(t, "from"), ServingCluster: to},
			Calls:    model.Calls{Requests: requests, ServerErrors: rapid.Uint64Range(0, requests).Draw(t, "errors"), Cancelled: rapid.Uint64Range(0, 20).Draw(t, "cancelled")},
		})
	}
	seen := map[fault]bool{}
	for range rapid.IntRange(0, 8).Draw(t, "findings") {
		x := diagnose.Finding{
			Severity: rapid.SampledFrom([]diagnose.Severity{diagnose.Error, diagnose.Warning}).Draw(t, "severity"),
			Code:     rapid.SampledFrom([]diagnose.Code{neverPublished, feedSilent, feedStale, unreached, noGateway, "nack"}).Draw(t, "code"),
			Subject: rapid.SampledFrom([]string{"cluster/%s", "gateway/%s/gw", "path/eu/%s", "node/%s", "proxy/%s/web", "federation%.0s"}).
				Draw(t, "subject"),
			Clusters: []model.ClusterName{cluster.Draw(t, "about")},
		}
		x.Subject = fmt.Sprintf(x.Subject, x.Clusters[0])
		if at := (faultOf(x)); !seen[at] {
			seen[at] = true
			f.Findings = append(f.Findings, x)
		}
	}
	slices.SortStableFunc(f.Findings, func(a, b diagnose.Finding) int { return len(a.Severity) - len(b.Severity) })
	f.Since = Since{}.Seen(time.Unix(1, 0), f.Findings)
	return f
}

// Laws: kinds leave no problem out and count none twice; no part of the calls is larger than all of them; and the state is that of the worst problem.
func TestLawsOfSums(t *testing.T) {
	const rounding = 1e-9
	rapid.Check(t, func(t *rapid.T) {
		f := genFacts(t)
		o := Of(f)
		if len(o.Problems) != len(f.Findings) || o.Errors+o.Warnings != len(f.Findings) {
			t.Fatalf("%d findings become %d problems, %d errors and %d warnings", len(f.Findings), len(o.Problems), o.Errors, o.Warnings)
		}
		count := 0
		for i, k := range o.Kinds {
			count += k.Count
			if k.Failing > o.Failing+rounding {
				t.Fatalf("%.1f calls fail by %s, and %.1f in all", k.Failing, k.Code, o.Failing)
			}
			if i > 0 && o.Kinds[i-1].Severity == k.Severity && o.Kinds[i-1].Failing < k.Failing {
				t.Fatalf("the worst does not come first: %+v", o.Kinds)
			}
			for _, p := range o.Problems {
				if p.Code == k.Code && p.Severity == k.Severity && p.Failing > k.Failing {
					t.Fatalf("%s fails more calls than all of its kind", p.Subject)
				}
			}
		}
		if count != len(f.Findings) {
			t.Fatalf("%d findings are %d in kinds", len(f.Findings), count)
		}
		calls, failing := 0.0, 0.0
		for _, w := range o.Traffic {
			calls, failing = calls+w.Calls, failing+w.Failing
		}
		if max(calls-o.Calls, o.Calls-calls, failing-o.Failing, o.Failing-failing) > rounding {
			t.Fatalf("the ways add up to %.1f and %.1f, want %.1f and %.1f", calls, failing, o.Calls, o.Failing)
		}
		want := OK
		if o.Errors > 0 {
			want = Error
		} else if o.Warnings > 0 {
			want = Warning
		}
		if o.State != want {
			t.Fatalf("state %s, want %s", o.State, want)
		}
	})
}

// Law: a fault is as old as the first of the looks that have found it without a gap.
func TestLawSince(t *testing.T) {
	faults := []diagnose.Finding{{Code: "nack", Subject: "a"}, {Code: "nack", Subject: "b"}, {Code: "node-dead", Subject: "a"}}
	rapid.Check(t, func(t *rapid.T) {
		var since Since
		first := map[int]time.Time{}
		for n := range rapid.IntRange(1, 8).Draw(t, "looks") {
			now := time.Unix(int64(n), 0)
			var found []diagnose.Finding
			for i, x := range faults {
				if !rapid.Bool().Draw(t, "there") {
					delete(first, i)
					continue
				}
				found = append(found, x)
				if _, known := first[i]; !known {
					first[i] = now
				}
			}
			since = since.Seen(now, found)
		}
		for i, x := range faults {
			if got := since.Of(x); !got.Equal(first[i]) {
				t.Fatalf("%s of %s is there since %s, want %s", x.Code, x.Subject, got, first[i])
			}
		}
	})
}

// A trouble that changes its name has not begun anew.
func TestATroubleThatGrowsKeepsItsBeginning(t *testing.T) {
	at := func(minute int) time.Time { return time.Unix(int64(minute)*60, 0) }
	finding := func(code diagnose.Code, subject string) diagnose.Finding {
		return diagnose.Finding{Code: code, Subject: subject}
	}
	missing, stale := finding(noGateway, "cluster/us"), finding(feedStale, "cluster/us")
	for _, c := range []struct {
		name  string
		looks [][]diagnose.Finding
		want  time.Time
	}{
		{"its only gateway dies and is forgotten", [][]diagnose.Finding{{finding(unreached, "gateway/us/a")}, {finding(unreached, "gateway/us/a")}, {missing}}, at(0)},
		{"the other gateway dies later", [][]diagnose.Finding{{finding(unreached, "gateway/us/a")}, {finding(unreached, "gateway/us/a"), finding(unreached, "gateway/us/b")}, {missing}}, at(1)},
		{"another cluster's gateway has died", [][]diagnose.Finding{{finding(unreached, "gateway/eu/a")}, {missing}}, at(1)},
		{"its gateway has come back in between", [][]diagnose.Finding{{finding(unreached, "gateway/us/a")}, {}, {missing}}, at(2)},
		{"its gateways were drained", [][]diagnose.Finding{{finding(gatewaysOut, "cluster/us")}, {missing}, {missing}}, at(0)},
		{"it falls silent for long", [][]diagnose.Finding{{finding(feedSilent, "cluster/us")}, {stale}}, at(0)},
	} {
		var since Since
		for i, found := range c.looks {
			since = since.Seen(at(i), found)
		}
		if got := since.Of(c.looks[len(c.looks)-1][0]); !got.Equal(c.want) {
			t.Errorf("%s: since %s, want %s", c.name, got.UTC(), c.want.UTC())
		}
	}
}

// Otherwise the change that has caused the second fault would seem to have come after it.
func TestASecondFaultOfAServiceIsNotAsOldAsTheVictimsOfTheFirst(t *testing.T) {
	const ledger = "service/shop/ledger"
	failing := diagnose.Finding{Code: "requests-failing", Group: finding.Traffic, Subject: ledger}
	rejected := diagnose.Finding{Code: "requests-rejected", Group: finding.Traffic, Subject: ledger}
	victim := diagnose.Finding{Code: failing.Code, Group: finding.Traffic, Subject: "service/shop/web", Cause: ledger}
	first, second := time.Unix(60, 0), time.Unix(120, 0)
	since := Since{}.Seen(first, []diagnose.Finding{failing, victim}).Seen(second, []diagnose.Finding{rejected, victim})
	if got := since.Of(rejected); !got.Equal(second) {
		t.Errorf("the rejections began at %s, want %s", got.UTC(), second.UTC())
	}
}

func TestWhatADeadRegionCosts(t *testing.T) {
	offer := func(c model.ClusterName, ready uint32) view.Offer {
		return view.Offer{Cluster: c, Capacity: []model.Capacity{{Ready: ready, Total: 2}}}
	}
	service := func(name string, offers ...view.Offer) view.Service {
		return view.Service{ServiceKey: model.ServiceKey{Namespace: "shop", Name: name}, Offers: offers}
	}
	silent := func(c string) diagnose.Finding {
		return diagnose.Finding{Severity: diagnose.Warning, Code: feedSilent, Subject: "cluster/" + c}
	}
	f := Facts{
		Seconds: 10, Findings: []diagnose.Finding{silent("ap"), silent("us")},
		Report: diagnose.Report{Services: diagnose.Have([]view.Service{
			service("both", offer("ap", 1), offer("us", 1)), service("one", offer("us", 2), offer("eu", 0)), service("safe", offer("us", 1), offer("eu", 1)), service("dead", offer("us", 0)),
		})},
		Calls: []model.PairCalls{
			{CallPair: model.CallPair{Service: "shop/one", CallerCluster: "eu", ServingCluster: "us"}, Calls: model.Calls{Requests: 30, ServerErrors: 20}},
			{CallPair: model.CallPair{Service: "shop/one", CallerCluster: "eu"}, Calls: model.Calls{Connections: 10, Refused: 10}},
		},
	}
	o := Of(f)
	if got, want := o.Kinds[0].Effect, "2.0 requests/s fail; no other cluster exports shop/both, shop/one"; got != want {
		t.Errorf("both together cost %q, want %q", got, want)
	}
	if got, want := o.Problems[1].Effect, "2.0 requests/s fail; no other cluster exports shop/one"; got != want {
		t.Errorf("us alone costs %q, want %q", got, want)
	}
	quiet := f
	quiet.Calls = nil
	if got, want := Of(quiet).Problems[1].Effect, "traffic continues while the workloads run; no other cluster exports shop/one"; got != want {
		t.Errorf("a dead agent alone costs %q, want %q", got, want)
	}
	if got, want := o.FailingServices, (FailingService{"shop/one", 4, 3, "eu"}); len(got) != 1 || got[0] != want {
		t.Errorf("failing are %+v, want %+v", got, want)
	}
	if o.Problems[0].Effect != "" || o.Failing != 3 {
		t.Errorf("ap alone costs %q; %.1f requests/s fail in all", o.Problems[0].Effect, o.Failing)
	}
}

// A lost region is one problem, which costs what its parts cost; its workloads do not count as ready, and those who do not reach it have no fault.
func TestALostRegionIsOneProblem(t *testing.T) {
	gateways := []model.Gateway{{Name: "gw"}}
	report := diagnose.Report{
		Nodes: diagnose.Have([]diagnose.Node{
			{Node: view.Node{Node: model.Node{Name: "n1", Region: "eu"}, Alive: true}, Self: diagnose.Have(diagnose.NodeSelf{Leader: "n1", Sights: []diagnose.Sight{{Cluster: "eu"}, {Cluster: "us", Age: time.Minute}}})},
			{Node: view.Node{Node: model.Node{Name: "n2", Region: "us"}}}, {Node: view.Node{Node: model.Node{Name: "n3", Region: "ap"}, Alive: true}}, {Node: view.Node{Node: model.Node{Name: "n4", Region: "ap"}, Alive: true}}, {Node: view.Node{Node: model.Node{Name: "n5", Region: "ap"}, Alive: true}},
		}),
		Clusters: diagnose.Have([]diagnose.Cluster{
			{Cluster: view.Cluster{Cluster: model.Cluster{Name: "eu", Region: "eu"}, Feed: &view.Feed{}, Gateways: gateways}}, {Cluster: view.Cluster{Cluster: model.Cluster{Name: "us", Region: "us"}, Feed: &view.Feed{}, Gateways: gateways}},
		}),
		Services: diagnose.Have([]view.Service{
			{ServiceKey: model.ServiceKey{Namespace: "shop", Name: "both"}, Offers: []view.Offer{{Cluster: "eu", ImportedBy: names, Capacity: []model.Capacity{{Ready: 1, Total: 1}}}, {Cluster: "us", ImportedBy: names, Capacity: []model.Capacity{{Ready: 2, Total: 2}}}}},
			{ServiceKey: model.ServiceKey{Namespace: "shop", Name: "one"}, Offers: []view.Offer{{Cluster: "us", ImportedBy: names, Capacity: []model.Capacity{{Ready: 3, Total: 3}}}}},
		}),
		Verdicts: diagnose.Have([]diagnose.Path{{From: "eu", To: "us", Gateway: "gw", State: diagnose.Unreached}}),
	}
	for i := range report.Nodes.Value() {
		report.Nodes.Value()[i].ProtocolMax = model.CurrentVersion
	}
	findings := Faults(diagnose.Diagnose(report))
	began := time.Unix(100, 0)
	var before []diagnose.Finding
	for _, x := range findings {
		if x.Code == unreached {
			before = append(before, x)
		}
	}
	o := Of(Facts{Report: report, Findings: findings, Since: Since{}.Seen(began, before).Seen(began.Add(time.Minute), findings), Seconds: 10, Calls: []model.PairCalls{
		{CallPair: model.CallPair{Service: "shop/one", CallerCluster: "eu"}, Calls: model.Calls{Connections: 10, Refused: 10}},
		{CallPair: model.CallPair{Service: "shop/both", CallerCluster: "eu", ServingCluster: "us"}, Calls: model.Calls{Requests: 20, ServerErrors: 20}},
	}})
	if len(o.Kinds) != 1 || o.Errors != 1 || o.Warnings != 0 || len(o.Problems) < 4 {
		t.Fatalf("%d errors, %d warnings, %d problems in all: %+v", o.Errors, o.Warnings, len(o.Problems), o.Kinds)
	}
	if k := o.Kinds[0]; k.Subjects[0] != "region/us" || k.Effect != "3.0 requests/s fail; no other cluster exports shop/one" || !k.Since.Equal(began) {
		t.Errorf("%+v", k)
	}
	if eu, us := o.Clusters[0], o.Clusters[1]; eu.Worst != OK || eu.Ready != 1 || us.Worst != Error || us.Ready != 0 || us.Total != 5 {
		t.Errorf("eu %+v\nus %+v", eu, us)
	}
}

func TestServicesThatHaveNowhereToGo(t *testing.T) {
	gateway := []model.Gateway{{Name: "gw"}}
	path := func(from, to model.ClusterName, state diagnose.PathState) diagnose.Path {
		return diagnose.Path{From: from, To: to, Gateway: "gw", State: state}
	}
	offer := func(c model.ClusterName, ready uint32, importers ...model.ClusterName) view.Offer {
		return view.Offer{Cluster: c, ImportedBy: importers, Capacity: []model.Capacity{{Ready: ready, Total: 1}}}
	}
	report := diagnose.Report{
		Clusters: diagnose.Have([]diagnose.Cluster{
			{Cluster: view.Cluster{Cluster: model.Cluster{Name: "ap"}, Gateways: gateway}}, {Cluster: view.Cluster{Cluster: model.Cluster{Name: "eu"}, Gateways: gateway}},
			{Cluster: view.Cluster{Cluster: model.Cluster{Name: "us"}, Gateways: gateway}}, {Cluster: view.Cluster{Cluster: model.Cluster{Name: "sa"}}},
		}),
		// us is lost, and eu does not reach ap.
		Verdicts: diagnose.Have([]diagnose.Path{
			path("ap", "us", diagnose.Unreached), path("eu", "us", diagnose.Unreached), path("eu", "ap", diagnose.Unreached), path("ap", "eu", diagnose.Reached),
			path("us", "eu", diagnose.Untried),
		}),
	}
	for name, c := range map[string]struct {
		offers []view.Offer
		want   []model.ClusterName
	}{
		"ready at home":            {[]view.Offer{offer("eu", 1, "ap", "us")}, nil},
		"in the lost region only":  {[]view.Offer{offer("us", 1, "ap", "eu")}, []model.ClusterName{"ap", "eu"}},
		"one way is closed":        {[]view.Offer{offer("ap", 1, "eu", "us")}, []model.ClusterName{"eu"}},
		"there is another way":     {[]view.Offer{offer("us", 1, "ap", "eu"), offer("eu", 1, "ap")}, nil},
		"the other one is not his": {[]view.Offer{offer("us", 1, "ap", "eu"), offer("eu", 1)}, []model.ClusterName{"ap"}},
		"nothing is ready":         {[]view.Offer{offer("eu", 0, "ap")}, []model.ClusterName{"ap", "eu"}},
		"without a gateway":        {[]view.Offer{offer("sa", 1, "eu")}, []model.ClusterName{"eu"}},
	} {
		t.Run(name, func(t *testing.T) {
			report.Services = diagnose.Have([]view.Service{{ServiceKey: model.ServiceKey{Namespace: "shop", Name: "one"}, Offers: c.offers}})
			var got []model.ClusterName
			for _, n := range Of(Facts{Report: report}).Nowhere {
				got = n.From
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("calls have nowhere to go from %v, want %v", got, c.want)
			}
		})
	}
}

// One site that reaches nobody must neither make all others look lost, nor hide the one that is.
func TestASiteThatReachesNobodyDoesNotHideALostRegion(t *testing.T) {
	f := Facts{Seconds: 10, Calls: []model.PairCalls{{CallPair: model.CallPair{Service: "shop/one", CallerCluster: "eu", ServingCluster: "us"}, Calls: model.Calls{Connections: 9, Refused: 9}}}}
	var clusters []diagnose.Cluster
	var paths []diagnose.Path
	for _, to := range names {
		clusters = append(clusters, diagnose.Cluster{Cluster: view.Cluster{Cluster: model.Cluster{Name: to}, Gateways: []model.Gateway{{Name: "gw"}}}})
		f.Findings = append(f.Findings, diagnose.Finding{Severity: diagnose.Error, Code: unreached, Subject: "gateway/" + string(to) + "/gw"})
		for _, from := range append([]model.ClusterName{"depot"}, names...) {
			state := diagnose.Reached
			if from == "depot" || to == "us" {
				state = diagnose.Unreached
			}
			if from != to {
				paths = append(paths, diagnose.Path{From: from, To: to, Gateway: "gw", State: state})
			}
		}
	}
	f.Report = diagnose.Report{Clusters: diagnose.Have(clusters), Verdicts: diagnose.Have(paths)}
	o := Of(f)
	if first := o.Kinds[0].Subjects[0]; first != "gateway/us/gw" {
		t.Errorf("%s is named first", first)
	}
	for _, c := range o.Clusters {
		if want := map[bool]ClusterState{true: ClusterUnreached, false: ClusterOK}[c.Name == "us"]; c.State != want {
			t.Errorf("%s is %s, want %s", c.Name, c.State, want)
		}
	}
}

func TestAWarningAboutOneGatewayDoesNotExplainFailedRequests(t *testing.T) {
	for severity, want := range map[diagnose.Severity]string{diagnose.Warning: "", diagnose.Error: "3.0 requests/s fail"} {
		o := Of(Facts{
			Findings: []diagnose.Finding{{Severity: severity, Code: unreached, Subject: "gateway/us/gw-1"}}, Seconds: 10,
			Calls: []model.PairCalls{{CallPair: model.CallPair{Service: "shop/one", CallerCluster: "eu", ServingCluster: "us"}, Calls: model.Calls{Requests: 30, ServerErrors: 30}}},
		})
		if o.Problems[0].Effect != want || o.Failing != 3 {
			t.Errorf("%s: effect %q; %.1f requests/s fail in all", severity, o.Problems[0].Effect, o.Failing)
		}
	}
}

func TestRefusedCallsDoNotFail(t *testing.T) {
	o := Of(Facts{Seconds: 10, Refusals: []model.RuleRefusals{
		{Refusals: model.Refusals{Refused: 30, WouldRefuse: 5}}, {Refusals: model.Refusals{Refused: 10}},
	}})
	if o.Refused != 4 || o.Failing != 0 {
		t.Errorf("%.1f/s are refused and %.1f/s fail, want 4 and 0", o.Refused, o.Failing)
	}
}

// The gateway that died is forgotten after some seconds: its cluster is out of reach as before.
func TestAClusterWithoutAGatewayIsNotReached(t *testing.T) {
	o := Of(Facts{
		Findings: []diagnose.Finding{{Severity: diagnose.Error, Code: noGateway, Subject: "cluster/us"}},
		Seconds:  10, Calls: []model.PairCalls{{CallPair: model.CallPair{Service: "shop/one", CallerCluster: "eu"}, Calls: model.Calls{Requests: 30, ServerErrors: 30}}},
		Report: diagnose.Report{
			Clusters: diagnose.Have([]diagnose.Cluster{{Cluster: view.Cluster{Cluster: model.Cluster{Name: "us"}}}}),
			Services: diagnose.Have([]view.Service{{
				ServiceKey: model.ServiceKey{Namespace: "shop", Name: "one"}, Offers: []view.Offer{{Cluster: "us", Capacity: []model.Capacity{{Ready: 1, Total: 1}}}},
			}}),
		},
	})
	if o.Clusters[0].State != ClusterUnreached || o.Problems[0].Effect != "3.0 requests/s fail; no other cluster exports shop/one" {
		t.Errorf("cluster %s, effect %q", o.Clusters[0].State, o.Problems[0].Effect)
	}
}

func TestWhatAnAgentLastToldIsSummedUp(t *testing.T) {
	node := func(sights ...diagnose.Sight) diagnose.Node {
		return diagnose.Node{Self: diagnose.Have(diagnose.NodeSelf{Sights: sights})}
	}
	proxies := []model.ProxyStatus{{Connected: true, Ready: true}, {Connected: true}, {Ready: true}}
	o := Of(Facts{Report: diagnose.Report{
		Nodes: diagnose.Have([]diagnose.Node{
			node(diagnose.Sight{Cluster: "eu", Age: 9 * time.Second}), node(diagnose.Sight{Cluster: "eu", Age: 2 * time.Second}, diagnose.Sight{Cluster: "us"}), {},
		}),
		Clusters: diagnose.Have([]diagnose.Cluster{
			{Cluster: view.Cluster{Cluster: model.Cluster{Name: "eu"}, Status: &model.SiteStatus{AgentVersion: "v2", Proxies: proxies}}}, {Cluster: view.Cluster{Cluster: model.Cluster{Name: "us"}}}, {Cluster: view.Cluster{Cluster: model.Cluster{Name: "new"}}},
		}),
	}})
	for i, want := range []*Agent{{HeardSeconds: 2, Version: "v2", Proxies: 3, ProxiesReady: 1}, {}, nil} {
		if got := o.Clusters[i].Agent; !reflect.DeepEqual(got, want) {
			t.Errorf("cluster %s: %+v, want %+v", o.Clusters[i].Name, got, want)
		}
	}
}

func TestAServiceThatIsDownComesBeforeOtherWarnings(t *testing.T) {
	warning := func(code diagnose.Code, subject string) diagnose.Finding {
		return diagnose.Finding{Severity: diagnose.Warning, Code: code, Subject: subject}
	}
	o := Of(Facts{Findings: []diagnose.Finding{warning("proxy-trouble", "proxy/eu/web"), warning(nothingReady, "service/shop/cart")}})
	if o.Kinds[0].Code != nothingReady {
		t.Errorf("%s comes first", o.Kinds[0].Code)
	}
}
