package rest

import (
	"context"
	"encoding/base64"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

const clustersPath, nodesPath = "/v1/clusters", "/v1/nodes"

func (s *service) registerMembers(api huma.API) {
	const tag = "Members"
	huma.Register(api, operation(tag, "list-clusters", http.MethodGet, clustersPath, "List the member clusters by name"), s.listClusters)
	huma.Register(api, operation(tag, "get-cluster", http.MethodGet, clustersPath+"/{name}", "Get a member cluster"), s.getCluster)
	remove := operation(tag, "remove-cluster", http.MethodDelete, clustersPath+"/{name}", "Remove a cluster from the federation")
	huma.Register(api, described(remove, "Its services, trust bundle and agent are no longer accepted, effective immediately. The tokens that it joined with are revoked."), s.removeCluster)
	s.registerClusterLabels(api)
	huma.Register(api, operation(tag, "list-nodes", http.MethodGet, nodesPath, "List the federation nodes by name"), s.listNodes)
	huma.Register(api, operation(tag, "get-node", http.MethodGet, nodesPath+"/{name}", "Get a federation node"), s.getNode)
	forget := operation(tag, "remove-node", http.MethodDelete, nodesPath+"/{name}", "Remove a stopped federation node")
	huma.Register(api, described(forget, "The node is removed from the Raft group and no longer counts toward quorum. A node that is still responding must be "+
		"stopped first. To join again under the same name, it needs a new token and an empty data directory."), s.removeNode)
}

// RegionOption limits a list to one region.
type RegionOption struct {
	Region string `query:"region" maxLength:"63" doc:"Filter by region" example:"eu"`
}

func (s *service) listClusters(ctx context.Context, in *struct {
	ReadOptions
	PageOptions
	RegionOption
}) (*struct{ Body List[ClusterView] }, error) {
	v, name := s.Consensus.View(), func(c ClusterView) string { return string(c.Name) }
	items := keep(s.view().Clusters(), func(c ClusterView) bool { return in.Region == "" || c.Region == in.Region })
	out, err := page(mapped(items, s.scope(ctx).Cluster), name, in.PageOptions, clustersPath, in.Region)
	return &struct{ Body List[ClusterView] }{versioned(out, v, model.KindCluster, name)}, err
}

func (s *service) getCluster(ctx context.Context, in *struct {
	NameInPath
	ReadOptions
}) (*tagged[ClusterView], error) {
	for _, c := range s.view().Clusters() {
		if string(c.Name) == in.Name {
			c = s.scope(ctx).Cluster(c)
			return &tagged[ClusterView]{etag(s.Consensus.View(), model.Ref{Kind: model.KindCluster, Name: in.Name}), c}, nil
		}
	}
	return nil, missing("cluster", in.Name)
}

func (s *service) removeCluster(ctx context.Context, in *struct {
	NameInPath
	CAEnd string `query:"caEnd" maxLength:"400" pattern:"^[-_A-Za-z0-9]*$" patternDescription:"base64url without padding" doc:"A statement, signed with the key of the cluster's CA, that the CA is retired. Other clusters then accept the next CA of this trust domain as they would a new cluster's. Without it, they reject the next CA until 'hanse trust forget' is run"`
	WriteOptions
}) (*writtenAnswer, error) {
	end, warnings := s.endOfCA(model.ClusterName(in.Name), in.CAEnd)
	return s.write(ctx, write{
		command: state.RemoveCluster{Name: model.ClusterName(in.Name), CAEnd: end}, verb: access.Administer,
		on: model.Ref{Kind: model.KindCluster, Name: in.Name}, options: in.WriteOptions,
	}, warnings...)
}

// endOfCA reads the signature with which a member's CA has ended itself. One that the CA has not made is left out with a warning: the cluster leaves all the
// same.
func (s *service) endOfCA(name model.ClusterName, text string) (end []byte, warnings []string) {
	if text == "" {
		return nil, nil
	}
	v := s.Consensus.View()
	domain := v.Clusters[name].TrustDomain
	signature, err := base64.RawURLEncoding.DecodeString(text)
	held, unread := bundle.Parse(v.Bundles[domain])
	if err != nil || unread != nil || !bundle.EndedBy(held, model.EndedCA{TrustDomain: domain, Signature: signature}) {
		return nil, []string{"caEnd is not signed by the cluster's CA and has no effect: other clusters reject its next CA until 'hanse trust forget' is run"}
	}
	return signature, nil
}

func (s *service) listNodes(_ context.Context, in *struct {
	ReadOptions
	PageOptions
	RegionOption
}) (*struct{ Body List[NodeView] }, error) {
	v, name := s.Consensus.View(), func(n NodeView) string { return n.Name }
	items := keep(s.nodes(), func(n NodeView) bool { return in.Region == "" || n.Region == in.Region })
	out, err := page(items, name, in.PageOptions, nodesPath, in.Region)
	return &struct{ Body List[NodeView] }{versioned(out, v, model.KindNode, name)}, err
}

func (s *service) getNode(_ context.Context, in *struct {
	NameInPath
	ReadOptions
}) (*tagged[NodeView], error) {
	for _, n := range s.nodes() {
		if n.Name == in.Name {
			return &tagged[NodeView]{etag(s.Consensus.View(), model.Ref{Kind: model.KindNode, Name: in.Name}), n}, nil
		}
	}
	return nil, missing("node", in.Name)
}

func (s *service) removeNode(ctx context.Context, in *struct {
	NameInPath
	WriteOptions
}) (*writtenAnswer, error) {
	if err := callerOf(ctx).May(access.Administer, nil); err != nil {
		return nil, huma.Error403Forbidden(err.Error())
	}
	if in.Name == s.Node || s.Live.Alive()[in.Name] {
		return nil, huma.Error409Conflict("node " + in.Name + " is still responding: stop its process, then remove it; if it has just stopped, try again in a few seconds")
	}
	return s.write(ctx, write{
		command: state.RemoveNode{Name: in.Name}, verb: access.Administer, on: model.Ref{Kind: model.KindNode, Name: in.Name}, options: in.WriteOptions,
	})
}
