package overview

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/view"
)

// Nowhere is a service whose calls from some clusters have nowhere to go: they reach none of its ready workloads. The workloads need not be down. What a
// region published last, before it was lost, says that they are ready.
type Nowhere struct {
	Service  string              `json:"service" doc:"NAMESPACE/NAME"`
	From     []model.ClusterName `json:"from" doc:"Clusters that have no ready endpoint for the service; at most five"`
	Clusters int                 `json:"clusters" doc:"Total number of such clusters"`
}

// The lists of such services and of their clusters have bounds.
const (
	mostNowhere     = 1000
	mostNowhereFrom = 5
)

// nowhere returns the services that clusters may call in vain.
func nowhere(r diagnose.Report, reach reachability) []Nowhere {
	out := []Nowhere{}
	for _, s := range r.Services.Value() {
		if len(out) == mostNowhere {
			break
		}
		if from := reach.stranded(s); len(from) > 0 {
			out = append(out, Nowhere{Service: nameOf(s), From: from[:min(len(from), mostNowhereFrom)], Clusters: len(from)})
		}
	}
	return out
}

// stranded returns the clusters that may call a service and reach nothing of it that is ready, sorted.
func (r reachability) stranded(s view.Service) []model.ClusterName {
	// Of most services everything is within reach: they need no look at each of their callers.
	if !slices.ContainsFunc(s.Offers, func(o view.Offer) bool { return !o.Serves() || r.shut[o.Cluster] }) {
		return nil
	}
	served := map[model.ClusterName]bool{}
	for _, o := range s.Offers {
		served[o.Cluster] = served[o.Cluster] || o.Serves()
		for _, from := range o.ImportedBy {
			served[from] = served[from] || o.Serves() && r.reaches(from, o.Cluster)
		}
	}
	maps.DeleteFunc(served, func(_ model.ClusterName, is bool) bool { return is })
	return slices.Sorted(maps.Keys(served))
}
