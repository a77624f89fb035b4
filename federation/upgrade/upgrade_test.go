package upgrade

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/view"
)

func TestCheckStart(t *testing.T) {
	features := policy.Features()
	oldEnvoy := []model.ProxyStatus{{Workload: "web"}, {Workload: "cart", RestartPending: true}}
	rejected := []model.SiteProblem{{Code: model.ProblemProxyUnsupported, Text: "proxy web is rejected"}}
	for name, c := range map[string]struct {
		node   uint32
		status *model.SiteStatus
		want   string
	}{
		"the previous release": {node: model.PreviousVersion, status: &model.SiteStatus{Enforces: features}},
		"no status yet":        {node: model.PreviousVersion},
		"an older node":        {node: model.PreviousVersion - 1, want: "node n1 runs a release before"},
		"an older agent": {
			node: model.PreviousVersion, status: &model.SiteStatus{Enforces: features[:len(features)-1]},
			want: "the agent of cluster eu runs a release before",
		},
		"an older Envoy": {
			node: model.PreviousVersion, status: &model.SiteStatus{Enforces: features, Proxies: oldEnvoy},
			want: "has started (cart): with",
		},
		"a rejected proxy": {
			node: model.PreviousVersion, status: &model.SiteStatus{Protocol: model.CurrentVersion, Problems: rejected},
			want: "cluster eu: proxy web is rejected",
		},
		"an upgrade that has begun": {node: model.CurrentVersion, status: &model.SiteStatus{Proxies: oldEnvoy}},
	} {
		nodes := []view.Node{{Node: model.Node{Name: "n1", ProtocolMax: c.node}}}
		err := CheckStart(nodes, []view.Cluster{{Cluster: model.Cluster{Name: "eu"}, Status: c.status}})
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestCheckAgents(t *testing.T) {
	const current, previous = model.CurrentVersion, model.PreviousVersion
	for name, c := range map[string]struct {
		agent    Agent
		excluded []model.ClusterName
		want     string
	}{
		"upgraded":            {agent: Agent{Protocol: current, Responding: true}},
		"upgraded and silent": {agent: Agent{Protocol: current}, want: "is not responding"},
		"silent and excluded": {agent: Agent{Protocol: previous}, excluded: []model.ClusterName{"eu"}},
		"connected and excluded": {
			agent: Agent{Protocol: previous, Responding: true}, excluded: []model.ClusterName{"eu"},
			want: "cannot be excluded",
		},
		"with rejected proxies": {
			agent: Agent{Protocol: current, Responding: true, RejectsProxies: true}, want: "rejects proxies",
		},
	} {
		c.agent.Cluster = "eu"
		err := CheckAgents([]Agent{c.agent}, current, c.excluded)
		if (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}
