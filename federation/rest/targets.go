package rest

import (
	"context"
	"net/http"
	"sync"

	"github.com/danielgtaylor/huma/v2"

	"github.com/hanse-mesh/hanse/api/model"
)

// TargetGroup is what Prometheus' HTTP service discovery reads: addresses with labels that all their metrics get.
type TargetGroup struct {
	Targets []string          `json:"targets" doc:"Addresses from which Prometheus scrapes /metrics" example:"[\"10.0.0.7:7720\"]"`
	Labels  map[string]string `json:"labels" doc:"Labels added to the metrics: hanse_cluster, hanse_region, hanse_process (agent or proxy) and hanse_name"`
}

// targets remembers what each site's agent has answered last. While it is away, its processes go on, and must be scraped more than ever.
type targets struct {
	mu   sync.Mutex
	last map[model.ClusterName][]model.ScrapeTarget
}

func (s *service) registerTargets(api huma.API) {
	op := described(operation("Agents", "list-prometheus-targets", http.MethodGet, "/v1/prometheus-targets", "List the agents and proxies that Prometheus can scrape"),
		"Uses the Prometheus HTTP service discovery format (`http_sd_configs`). "+
			"Lists the processes of VM clusters whose `--health-listen` address is reachable from "+
			"other hosts; by default it is on loopback. In Kubernetes, Prometheus discovers pods itself. If an agent does not respond, its last response is used.")
	huma.Register(api, op, func(ctx context.Context, _ *struct{ ReadOptions }) (*struct{ Body []TargetGroup }, error) {
		out := []TargetGroup{}
		clusters := s.Consensus.View().ClusterList()
		for i, list := range s.askTargets(ctx, clusters) {
			for _, t := range list {
				out = append(out, TargetGroup{Targets: []string{t.Address}, Labels: map[string]string{
					"hanse_cluster": string(clusters[i].Name), "hanse_region": clusters[i].Region, "hanse_process": t.Process, "hanse_name": t.Name,
				}})
			}
		}
		return &struct{ Body []TargetGroup }{out}, ctx.Err()
	})
}

// askTargets asks all agents at once, and returns the processes of each cluster.
func (s *service) askTargets(ctx context.Context, clusters []model.Cluster) [][]model.ScrapeTarget {
	names := mapped(clusters, func(c model.Cluster) model.ClusterName { return c.Name })
	answers, failures := askAll[[]model.ScrapeTarget](ctx, s, names, callsPatience, model.QueryTargets, struct{}{})
	s.targets.mu.Lock()
	defer s.targets.mu.Unlock()
	known := make(map[model.ClusterName][]model.ScrapeTarget, len(clusters))
	for i, c := range clusters {
		if failures[i] != nil {
			answers[i] = s.targets.last[c.Name]
		}
		known[c.Name] = answers[i]
	}
	s.targets.last = known
	return answers
}
