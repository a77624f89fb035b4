package rest

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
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
	huma.Register(api, operation(tag, "list-verdicts", http.MethodGet, verdictsPath, "List gateway probe results by probing cluster, except successes for unused clusters"),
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
	huma.Register(api, described(operation(tag, "list-workloads", http.MethodGet, workloadsPath,
		"List all workloads by cluster and ID"),
		"Nodes know up to 100 workloads of each cluster, and query the agents of larger clusters."),
		func(ctx context.Context, in *options) (*partial[List[WorkloadView]], error) {
			return s.listWorkloads(ctx, in.Cluster, in.PageOptions)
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

// listWorkloads returns one page of workloads. It queries only the agents whose workloads may be on it.
func (s *service) listWorkloads(ctx context.Context, cluster string, p PageOptions) (*partial[List[WorkloadView]], error) {
	after, _ := openContinue(p.Continue, scopeOf(workloadsPath, cluster)) // page rejects a malformed value.
	var items []WorkloadView
	var missing []string
	for _, c := range s.view().Clusters() {
		prefix := joinKey(string(c.Name), "")
		from, resumes := strings.CutPrefix(after, prefix)
		if c.Status == nil || cluster != "" && string(c.Name) != cluster || !resumes && prefix < after || len(items) > p.Limit {
			continue
		}
		if !resumes {
			from = ""
		}
		list, err := s.workloadsOf(ctx, c, from, p.Limit)
		if err != nil {
			missing = append(missing, string(c.Name))
		}
		for _, w := range list {
			if w.Workload > from {
				items = append(items, WorkloadView{Cluster: c.Name, ProxyStatus: w, AgeSeconds: c.Feed.AgeSeconds})
			}
		}
	}
	out, err := page(byKey(items, workloadKey), workloadKey, p, workloadsPath, cluster)
	return &partial[List[WorkloadView]]{strings.Join(missing, ","), out}, err
}

// workloadsOf returns all workloads of a cluster after a name, or more than limit of them. With an error, it returns those in the cluster's status.
func (s *service) workloadsOf(ctx context.Context, c ClusterView, after string, limit int) (out []model.ProxyStatus, _ error) {
	caller := callerOf(ctx)
	readable := func(w model.ProxyStatus) bool { return caller.MayRead(w.Namespace) }
	known := keep(c.Status.Proxies, readable)
	listed := len(c.Status.Proxies)
	if listed == c.Status.CountProxies().All && (c.Status.Totals != nil || listed != model.MaxListed) {
		return known, nil
	}
	for len(out) <= limit {
		var next []model.ProxyStatus
		if err := s.question(ctx, c.Name, model.QueryWorkloads, model.WorkloadRequest{Workload: after}, &next); err != nil {
			return known, err
		}
		if len(next) == 0 || next[len(next)-1].Workload <= after {
			break
		}
		out, after = append(out, keep(next, readable)...), next[len(next)-1].Workload
	}
	return out, nil
}
