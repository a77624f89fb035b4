package rest

import (
	"cmp"
	"context"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// UnexportedOption adds the services that the catalog lacks.
type UnexportedOption struct {
	Unexported bool `query:"unexported" doc:"Also query the agents for services that are not exported. The header Hanse-Missing-Clusters names those that did not respond"`
}

// MissingHeader names the clusters whose unexported services a response lacks.
const MissingHeader = "Hanse-Missing-Clusters"

// partial is a response that may lack what only some clusters' agents know.
type partial[T any] struct {
	Missing string `header:"Hanse-Missing-Clusters" doc:"Clusters whose unexported services or workloads may be missing, because their agents do not respond"`
	Body    T
}

const (
	// unexportedTimeout is short, because a list of services is needed most while an agent hangs.
	unexportedTimeout = 1500 * time.Millisecond
	// maxUnexportedPages bounds what one agent can make a node hold.
	maxUnexportedPages = 40
)

// services returns the services that a request selects, and the clusters whose agents did not respond.
func (s *service) services(ctx context.Context, q model.UnexportedRequest, o UnexportedOption) ([]ServiceView, string) {
	v := s.view()
	exported := v.Services(func(k model.ServiceKey) bool {
		return cmp.Or(q.Namespace, k.Namespace) == k.Namespace && cmp.Or(q.Name, k.Name) == k.Name
	})
	if !o.Unexported {
		return exported, ""
	}
	ctx, cancel := context.WithTimeout(ctx, unexportedTimeout)
	defer cancel()
	clusters := keep(v.Clusters(), func(c ClusterView) bool { return c.Status != nil && c.Status.UnexportedTotal > 0 })
	records, complete := make([][]model.ServiceRecord, len(clusters)), make([]bool, len(clusters))
	var all sync.WaitGroup
	for i, c := range clusters {
		all.Go(func() { records[i], complete[i] = s.unexported(ctx, c.Name, q) })
	}
	all.Wait()
	var silent []string
	byCluster := map[model.ClusterName][]model.ServiceRecord{}
	for i, c := range clusters {
		if byCluster[c.Name] = records[i]; !complete[i] {
			silent = append(silent, string(c.Name))
		}
	}
	return v.WithUnexported(exported, byCluster), model.Few(silent, 10)
}

func (s *service) unexported(ctx context.Context, cluster model.ClusterName, q model.UnexportedRequest) (out []model.ServiceRecord, complete bool) {
	for range maxUnexportedPages {
		var page model.UnexportedServices
		err := s.question(ctx, cluster, model.QueryUnexported, q, &page)
		if out = append(out, page.Services...); err != nil || !page.More || len(out) == 0 {
			return out, err == nil
		}
		q.After = out[len(out)-1].Service
	}
	return out, false
}
