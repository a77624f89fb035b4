package rest

import (
	"context"
	"net/http"
	"strconv"

	"github.com/danielgtaylor/huma/v2"
)

// ClusterOption limits a list to one cluster.
type ClusterOption struct {
	Cluster string `query:"cluster" maxLength:"63" doc:"Filter by cluster" example:"eu"`
}

func (s *service) registerSites(api huma.API) {
	const gatewaysPath, verdictsPath, tag = "/v1/gateways", "/v1/verdicts", "Sites"
	type options struct {
		ReadOptions
		PageOptions
		ClusterOption
	}
	huma.Register(api, operation(tag, "list-gateways", http.MethodGet, gatewaysPath, "List all gateways by cluster and name"),
		func(_ context.Context, in *options) (*struct{ Body List[GatewayView] }, error) {
			items := keep(s.view().Gateways(), func(g GatewayView) bool { return in.Cluster == "" || string(g.Cluster) == in.Cluster })
			out, err := page(byKey(items, gatewayKey), gatewayKey, in.PageOptions, gatewaysPath, in.Cluster)
			return &struct{ Body List[GatewayView] }{out}, err
		})
	huma.Register(api, operation(tag, "list-verdicts", http.MethodGet, verdictsPath, "List gateway probe results by probing cluster"),
		func(_ context.Context, in *struct {
			ReadOptions
			PageOptions
			ClusterOption
			Prober string `query:"prober" maxLength:"63" doc:"Filter by probing cluster" example:"us"`
		}) (*struct{ Body List[VerdictView] }, error) {
			items := keep(s.view().Verdicts(), func(v VerdictView) bool {
				return (in.Cluster == "" || string(v.Cluster) == in.Cluster) && (in.Prober == "" || string(v.Prober) == in.Prober)
			})
			out, err := page(byKey(items, verdictKey), verdictKey, in.PageOptions, verdictsPath, in.Cluster, in.Prober)
			return &struct{ Body List[VerdictView] }{out}, err
		})
	huma.Register(api, described(operation(tag, "list-workloads", http.MethodGet, workloadsPath, "List the sites' workloads by cluster and ID"),
		"As reported by the sites' agents, up to 200 per site. For larger sites, query the agent for the full list."),
		func(_ context.Context, in *options) (*struct{ Body List[WorkloadView] }, error) {
			items := keep(s.view().Workloads(), func(w WorkloadView) bool { return in.Cluster == "" || string(w.Cluster) == in.Cluster })
			out, err := page(byKey(items, workloadKey), workloadKey, in.PageOptions, workloadsPath, in.Cluster)
			return &struct{ Body List[WorkloadView] }{out}, err
		})
}

func gatewayKey(g GatewayView) string {
	return joinKey(string(g.Cluster), g.Name, g.Address, portKey(g.Port))
}
func workloadKey(w WorkloadView) string { return joinKey(string(w.Cluster), w.Workload) }
func verdictKey(v VerdictView) string {
	return joinKey(string(v.Prober), string(v.Cluster), v.Gateway, v.Address, portKey(v.Port))
}

func portKey(port uint16) string { return strconv.Itoa(int(port)) }
