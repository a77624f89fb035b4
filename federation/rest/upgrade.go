package rest

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/federation/upgrade"
)

// Upgrade says which commands the federation writes, and which ones its nodes know. While those differ, the release before can run again.
type Upgrade struct {
	Written uint32            `json:"written" doc:"The newest Raft command version that the federation writes"`
	Known   uint32            `json:"known" doc:"The newest version that all nodes support, which committing the upgrade enables. 0 while any node's version is unknown"`
	Nodes   []model.NodeBuild `json:"nodes" doc:"The release that each node runs"`
}

const upgradePath = "/v1/upgrade"

func (s *service) registerUpgrade(api huma.API) {
	const tag = "Members"
	huma.Register(api, described(operation(tag, "get-upgrade", http.MethodGet, upgradePath, "Get the nodes' releases and whether an upgrade is committed"),
		"The responding node queries all others. Until an upgrade is committed, nothing is written that the previous release cannot read."), s.getUpgrade)
	commit := operation(tag, "commit-upgrade", http.MethodPost, upgradePath+"/commit",
		"Commit to the release that all nodes and agents run")
	huma.Register(api, described(commit, "Requires the admin role. Enables the new release's features; afterwards "+
		"no node or agent can run the previous release. The request is rejected while a node is not responding, or "+
		"a node or an agent has not reported the new release."), s.commitUpgrade)
}

func (s *service) upgrade(ctx context.Context) Upgrade {
	u := Upgrade{Written: s.Consensus.View().CommandVersion(), Known: model.CurrentVersion, Nodes: s.Builds(ctx)}
	for _, n := range u.Nodes {
		u.Known = min(u.Known, n.CommandVersion)
	}
	return u
}

func (s *service) getUpgrade(ctx context.Context, _ *struct{ ReadOptions }) (*struct{ Body Upgrade }, error) {
	return &struct{ Body Upgrade }{s.upgrade(ctx)}, nil
}

func (s *service) commitUpgrade(ctx context.Context, in *struct {
	DryRun bool `query:"dryRun" doc:"Validate the request and report the changes without writing anything"`
	// A list would make the parameters of the Go client incomparable.
	ExcludeClusters string `query:"excludeClusters" doc:"Comma-separated clusters that are not responding, and whose agents the commit does not wait for. Such an agent gets no changes until it is upgraded"`
}) (*struct{ Body Written }, error) {
	if err := callerOf(ctx).May(access.Administer, nil); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	u := s.upgrade(ctx)
	if err := checkNodeBuilds(u); err != nil {
		return nil, huma.Error409Conflict(err.Error())
	}
	at := s.view()
	excluded := mapped(strings.FieldsFunc(in.ExcludeClusters, func(r rune) bool { return r == ',' }),
		func(name string) model.ClusterName { return model.ClusterName(name) })
	for _, name := range excluded {
		if _, member := at.State.Clusters[name]; !member {
			return nil, huma.Error422UnprocessableEntity(fmt.Sprintf(
				"cannot exclude %.80q: 'hanse cluster list' shows the members", name))
		}
	}
	if u.Known <= u.Written {
		return &struct{ Body Written }{Written{Index: s.Consensus.View().Index, DryRun: in.DryRun}}, nil
	}
	if err := upgrade.CheckAgents(upgrade.Agents(at.Clusters()), u.Known, excluded); err != nil {
		return nil, huma.Error409Conflict("the upgrade cannot be committed yet: " + err.Error())
	}
	r, err := s.do(ctx, write{command: state.CommitUpgrade{Version: u.Known}, verb: access.Administer, options: WriteOptions{DryRun: in.DryRun}})
	if err != nil {
		return nil, err
	}
	return &struct{ Body Written }{Written{Index: r.Index, Changed: r.Changed, DryRun: in.DryRun}}, nil
}

// checkNodeBuilds returns an error unless all nodes are known to run this release.
func checkNodeBuilds(u Upgrade) error {
	const rule = "All nodes must run the new release, because the previous one cannot run after the commit"
	for _, n := range u.Nodes {
		if n.Problem != "" {
			return fmt.Errorf("node %s: %s. %s; remove permanently lost nodes with 'hanse node remove'",
				n.Node, n.Problem, rule)
		}
	}
	for _, n := range u.Nodes {
		if n.CommandVersion < model.CurrentVersion {
			return fmt.Errorf("node %s runs %s. %s", n.Node, n.Version, rule)
		}
	}
	return nil
}
