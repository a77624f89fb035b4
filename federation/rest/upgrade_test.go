package rest_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// foundedBefore is a node that the federation sends the commands of the release before.
func foundedBefore(name string) model.Node {
	n := node(name, "eu")
	n.CommandMax = model.PreviousVersion
	return n
}

// uncommitted returns a federation whose nodes run this release since an upgrade.
func uncommitted(t *testing.T) *group {
	t.Helper()
	g := newGroup(t)
	g.state = state.New(bundle.Accept)
	g.apply(state.InitFederation{
		Name: "acme", Root: []byte("root"), Node: foundedBefore("lead"), OperatorToken: kept(g.operator),
	})
	g.apply(state.PutNode{Node: foundedBefore("follow")})
	g.builds = []model.NodeBuild{{Node: "lead", CommandVersion: model.CurrentVersion}}
	return g
}

func TestTheCommitWaitsForAgents(t *testing.T) {
	g := uncommitted(t)
	report := func(c model.Cluster, at time.Time, protocol uint32) {
		publish(g, c, at, model.Record{Status: &model.SiteStatus{Protocol: protocol, Enforces: policy.Features()}})
	}
	commit := func(query string) answer { return g.do("follow", http.MethodPost, "/v1/upgrade/commit"+query, "") }
	report(joined(g, "eu", 1), start, 0)
	report(joined(g, "sa", 4), start, model.CurrentVersion)
	report(joined(g, "us", 2), start.Add(-time.Hour), 0)
	joined(g, "ap", 3)

	commit("?excludeClusters=ap,eu,us").problem(http.StatusConflict, "in eu, the agent or its standby")
	g.apply(state.RemoveCluster{Name: "eu"})
	commit("?dryRun=true").problem(http.StatusConflict, "in ap, us, the agent is not responding")
	commit("?excludeClusters=us").problem(http.StatusConflict, "in ap, the agent is not responding")
	commit("?excludeClusters=ap,us,uss").problem(http.StatusUnprocessableEntity, "uss")
	if got := g.state.View().CommandVersion(); got != model.PreviousVersion {
		t.Fatalf("a rejected request has committed to version %d", got)
	}
	commit("?excludeClusters=ap,us").ok(http.StatusOK, nil)
	if got := g.state.View().CommandVersion(); got != model.CurrentVersion {
		t.Errorf("the federation has committed to version %d", got)
	}
}

func TestAnUpgradeIsCommittedOnceAllNodesKnowIt(t *testing.T) {
	g := uncommitted(t)
	newest := model.NodeBuild{Node: "lead", Version: "v2", CommandVersion: model.CurrentVersion}
	previous := model.NodeBuild{Node: "follow", Version: "v1", CommandVersion: model.PreviousVersion}
	for _, c := range []struct {
		builds []model.NodeBuild
		query  string
		status int
		says   string
	}{
		{[]model.NodeBuild{newest, {Node: "follow", Problem: "it is not responding"}}, "", http.StatusConflict, "node follow: it is not responding"},
		{builds: []model.NodeBuild{newest, previous}, status: http.StatusConflict, says: "node follow runs v1"},
		{[]model.NodeBuild{newest, newest}, "?dryRun=true", http.StatusOK, `"changed":true`},
		{[]model.NodeBuild{newest, newest}, "", http.StatusOK, `"changed":true`},
		{[]model.NodeBuild{newest, newest}, "", http.StatusOK, `"changed":false`},
	} {
		g.builds = c.builds
		if c.query == "" && c.says == `"changed":true` {
			// The dry run before has changed nothing.
			if got := g.state.View().CommandVersion(); got != model.PreviousVersion {
				t.Fatalf("commands of version %d are written before the commit", got)
			}
		}
		r := g.do("follow", http.MethodPost, "/v1/upgrade/commit"+c.query, "")
		if r.status != c.status || !strings.Contains(string(r.body), c.says) {
			t.Errorf("%+v: status %d: %s", c, r.status, r.body)
		}
	}
	if got := g.state.View().CommandVersion(); got != model.CurrentVersion {
		t.Errorf("commands of version %d are written after the commit", got)
	}
	if r := g.do("lead", http.MethodGet, "/v1/upgrade", ""); !strings.Contains(string(r.body), `"version":"v2"`) {
		t.Errorf("status %d: %s", r.status, r.body)
	}
}
