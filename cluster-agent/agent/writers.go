package agent

import (
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// strandedProblems reports the connections that a failover has left in another cluster. 'hanse cluster drain' reports
// those in a drained one.
func (v *serving) strandedProblems() []model.SiteProblem {
	s, drained := v.publisher.Current(), v.core.Global().Shares
	open := map[snapshot.Connections]bool{}
	v.site.OpenCalls(func(w model.Workload, calls []model.OpenCalls, _ bool) {
		for _, c := range calls {
			if _, draining := drained[c.ServingCluster]; !draining && c.ServingCluster != "" {
				namespace, name, _ := strings.Cut(c.Service, "/")
				open[snapshot.Connections{Service: model.ServiceKey{Namespace: namespace, Name: name}, From: w.Locality, To: c.ServingCluster}] = true
			}
		}
	})
	return s.Stranded(open)
}

// withStandbys marks the unready workloads of a cluster that is not active as no fault: only a database's primary passes its check.
func withStandbys(proxies []model.ProxyStatus, s *snapshot.Snapshot) []model.ProxyStatus {
	for i, p := range proxies {
		if w := s.Workload(p.Workload); w != nil && !p.Ready && w.AccessTo(0).Fence.Closed {
			proxies[i].Passing = true
		}
	}
	return proxies
}
