package rest

import (
	"cmp"
	"context"
	"net/http"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
)

// Acknowledgement reports which proxies of the federation have applied a change.
type Acknowledgement struct {
	// Index is the Raft index of the change.
	Index uint64 `json:"index"`
	// Acknowledged is true when every connected proxy of every cluster asked about has applied it.
	Acknowledged bool                     `json:"acknowledged"`
	Clusters     []ClusterAcknowledgement `json:"clusters"`
}

// ClusterAcknowledgement is one cluster's part of an Acknowledgement.
type ClusterAcknowledgement struct {
	Cluster model.ClusterName `json:"cluster"`
	// Acknowledged is true when its agent has reported that every connected proxy has applied the change.
	Acknowledged bool `json:"acknowledged"`
	model.SiteAcknowledgement
	// Problem says why its agent cannot be asked; empty when it has answered.
	Problem string `json:"problem,omitempty"`
}

type acknowledgedInput struct {
	ReadOptions
	Index   uint64 `query:"index" doc:"Raft index of the change, as returned by the write. 0 means the latest index known to the node or, with consistent=true, to the leader"`
	Cluster string `query:"cluster" maxLength:"63" doc:"Query only this cluster"`
}

func (s *service) registerAcknowledged(api huma.API) {
	op := described(operation("Agents", "get-acknowledged", http.MethodGet, "/v1/acknowledged", "Show which proxies have applied a change"),
		"Queries the agents of all clusters. A change that does not affect a proxy is considered acknowledged once the proxy's agent has received it.")
	op.Errors = []int{http.StatusNotFound}
	huma.Register(api, op, func(ctx context.Context, in *acknowledgedInput) (*struct{ Body Acknowledgement }, error) {
		out, err := s.acknowledged(ctx, in)
		return &struct{ Body Acknowledgement }{out}, err
	})
}

func (s *service) acknowledged(ctx context.Context, in *acknowledgedInput) (Acknowledgement, error) {
	v := s.Consensus.View()
	out := Acknowledgement{Index: in.Index, Acknowledged: true, Clusters: []ClusterAcknowledgement{}}
	out.Index = cmp.Or(out.Index, v.Index)
	for _, c := range v.ClusterList() {
		if in.Cluster == "" || in.Cluster == string(c.Name) {
			out.Clusters = append(out.Clusters, ClusterAcknowledgement{Cluster: c.Name})
		}
	}
	if in.Cluster != "" && len(out.Clusters) == 0 {
		return out, huma.Error404NotFound("no cluster " + in.Cluster + ": see 'hanse cluster list'")
	}
	names := mapped(out.Clusters, func(c ClusterAcknowledgement) model.ClusterName { return c.Cluster })
	request := model.AcknowledgedRequest{Index: out.Index}
	answers, failures := askAll[model.SiteAcknowledgement](ctx, s, names, passOnTimeout, model.QueryAcknowledged, request)
	for i := range out.Clusters {
		out.Clusters[i].take(out.Index, s.scope(ctx).Acknowledgement(answers[i]), failures[i])
		out.Acknowledged = out.Acknowledged && out.Clusters[i].Acknowledged
	}
	return out, ctx.Err()
}

// take notes what the cluster's agent has answered of a change, or why it has not.
func (c *ClusterAcknowledgement) take(index uint64, answer model.SiteAcknowledgement, failure error) {
	answer.Waiting = orEmpty(answer.Waiting)
	c.SiteAcknowledgement = answer
	if failure != nil {
		c.Problem = failure.Error()
		return
	}
	c.Acknowledged = answer.Follows(index)
}
