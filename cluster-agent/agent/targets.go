package agent

import (
	"github.com/hanse-mesh/hanse/api/model"
)

// scrapeTargets returns the processes of a VM site whose metrics other machines can read. Pods are found by the API
// server's objects.
func (a *queries) scrapeTargets() []model.ScrapeTarget {
	out := []model.ScrapeTarget{}
	if a.kube != nil {
		return out
	}
	if address := a.opts.MetricsAddress; address != "" {
		out = append(out, model.ScrapeTarget{Address: address, Process: "agent", Name: a.opts.Cluster})
	}
	for _, r := range a.site.Reports() {
		if r.Connected && r.MetricsAddress != "" {
			out = append(out, model.ScrapeTarget{Address: r.MetricsAddress, Process: "proxy", Name: r.Workload})
		}
	}
	return out
}
