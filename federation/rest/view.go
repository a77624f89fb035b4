package rest

import (
	"reflect"
	"regexp"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/federation/view"
)

// The types of the read model, under the names of their schemas.
type (
	NodeView       = view.Node
	ClusterView    = view.Cluster
	Feed           = view.Feed
	ServiceView    = view.Service
	Offer          = view.Offer
	GatewayView    = view.Gateway
	VerdictView    = view.Verdict
	WorkloadView   = view.Workload
	Calls          = view.Calls
	CallsOfCluster = view.CallsOfCluster
)

// What the API reads besides the replicated state.
type (
	Catalog  = view.Catalog
	Live     = view.Live
	LiveFeed = view.LiveFeed
)

// viewType matches the types, and lists of them, whose schemas end in "View".
var viewType = regexp.MustCompile(`\bview\.(Node|Cluster|Service|Gateway|Verdict|Workload)\]?$`)

// graphType matches the parts of the service graph and its history, whose schemas begin with "Graph".
var graphType = regexp.MustCompile(`\bgraph\.(Cluster|Node|Edge|Traffic|Reason|Rollout|Problem|Past)$|\bhistory\.\w+$`)

func nameOfSchema(t reflect.Type, hint string) string {
	if viewType.MatchString(t.String()) {
		return huma.DefaultSchemaNamer(t, hint) + "View"
	}
	if name, ok := strings.CutPrefix(strings.TrimLeft(t.String(), "*"), "impact."); ok && name != "Impact" {
		return "Impact" + name
	}
	if graphType.MatchString(t.String()) {
		return "Graph" + huma.DefaultSchemaNamer(t, hint)
	}
	return huma.DefaultSchemaNamer(t, hint)
}

// view returns the read model for one request.
func (s *service) view() *view.View { return s.monitor.View(s.Consensus.View()) }

func (s *service) nodes() []NodeView {
	leader, _, _ := s.Consensus.Leader()
	return s.view().Nodes(leader)
}
