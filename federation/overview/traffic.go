package overview

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// mostTraffic is the largest number of pairs of clusters in an overview.
const mostTraffic = 5000

// Traffic sums the calls from one cluster to another, or within one. Rates are per second.
type Traffic struct {
	From model.ClusterName `json:"from" doc:"Client cluster"`
	To   model.ClusterName `json:"to,omitempty" doc:"Serving cluster; absent if there was none or it is unknown"`
	// Calls are HTTP and gRPC calls and TCP sessions.
	Calls   float64 `json:"calls" doc:"HTTP and gRPC requests and new TCP connections per second"`
	Failing float64 `json:"failing" doc:"Requests and connections per second that failed with a server error or found no endpoint"`
	// Elsewhere are those that left the callers' region although a cluster there offers the service.
	Elsewhere float64 `json:"elsewhere" doc:"Requests and connections per second sent to another region although the client's region also runs the service"`
	P50       int     `json:"p50" doc:"Median latency in milliseconds; 0 means unknown"`
	P99       int     `json:"p99" doc:"99th percentile latency in milliseconds; 0 means unknown"`
}

// way is a pair of clusters.
type way struct{ from, to model.ClusterName }

// traffic sums calls by clusters, the busiest first.
func traffic(f Facts) []Traffic {
	sums, elsewhere := map[way]model.Calls{}, map[way]uint64{}
	homes := homesOf(f)
	for _, c := range f.Calls {
		w := way{c.CallerCluster, c.ServingCluster}
		sums[w] = sums[w].Plus(c.Calls)
		if homes.left(c.CallPair) {
			elsewhere[w] += c.Uses()
		}
	}
	out := make([]Traffic, 0, len(sums))
	for w, c := range sums {
		out = append(out, Traffic{
			From: w.from, To: w.to, Calls: perSecond(c.Uses(), f.Seconds), Failing: perSecond(c.Failed(), f.Seconds),
			Elsewhere: perSecond(elsewhere[w], f.Seconds), P50: c.Quantile(50), P99: c.Quantile(99),
		})
	}
	slices.SortFunc(out, func(a, b Traffic) int {
		return cmp.Or(cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To))
	})
	return out[:min(len(out), mostTraffic)]
}

// homes knows in which regions services are offered.
type homes struct {
	regions map[model.ClusterName]string
	offered map[home]bool
}

type home struct{ region, service string }

func homesOf(f Facts) homes {
	out := homes{regions: map[model.ClusterName]string{}, offered: map[home]bool{}}
	for _, c := range f.Report.Clusters.Value() {
		out.regions[c.Name] = c.Region
	}
	for _, s := range f.Report.Services.Value() {
		for _, o := range s.Offers {
			out.offered[home{out.regions[o.Cluster], s.Namespace + "/" + s.Name}] = true
		}
	}
	return out
}

// left reports whether calls left their callers' region although it offers the service.
func (h homes) left(p model.CallPair) bool {
	own, serving := h.regions[p.CallerCluster], h.regions[p.ServingCluster]
	return p.ServingCluster != "" && own != serving && h.offered[home{own, p.Service}]
}

func perSecond(n uint64, seconds int) float64 {
	if seconds == 0 {
		return 0
	}
	return float64(n) / float64(seconds)
}

// mostFailing is the largest number of services in an overview whose calls fail.
const mostFailing = 10

// FailingService is a service of which calls fail, for whatever reason: there need be no problem that a node can see.
type FailingService struct {
	Service string            `json:"service" doc:"NAMESPACE/NAME"`
	Calls   float64           `json:"calls" doc:"Requests and new TCP connections per second"`
	Failing float64           `json:"failing" doc:"Requests and connections per second that failed with a server error or found no endpoint"`
	From    model.ClusterName `json:"from" doc:"Cluster that sent most of the failed requests"`
}

// failingServices returns the services with the most failing calls.
func failingServices(f Facts) []FailingService {
	out := []FailingService{}
	for _, s := range servicesBy(f, model.Calls.Failed) {
		out = append(out, FailingService{s.service, perSecond(s.calls, f.Seconds), perSecond(s.part, f.Seconds), s.from})
	}
	return out[:min(len(out), mostFailing)]
}

// part is the number of a service's calls that had the same fate, of all its calls, and the cluster from which most of these came.
type part struct {
	service     string
	calls, part uint64
	from        model.ClusterName
}

// servicesBy returns the services of whose calls some had a fate, those with the most such calls first.
func servicesBy(f Facts, fate func(model.Calls) uint64) []part {
	type way struct {
		service string
		from    model.ClusterName
	}
	calls, parts, ways := map[string]uint64{}, map[string]uint64{}, map[way]uint64{}
	for _, c := range f.Calls {
		if c.Service == model.OtherCalls {
			continue
		}
		calls[c.Service] += c.Uses()
		parts[c.Service] += fate(c.Calls)
		ways[way{c.Service, c.CallerCluster}] += fate(c.Calls)
	}
	worst := map[string]way{}
	for w, n := range ways {
		if best := worst[w.service]; n > ways[best] || n == ways[best] && w.from < best.from {
			worst[w.service] = w
		}
	}
	var out []part
	for service, n := range parts {
		if n > 0 {
			out = append(out, part{service, calls[service], n, worst[service].from})
		}
	}
	slices.SortFunc(out, func(a, b part) int { return cmp.Or(cmp.Compare(b.part, a.part), cmp.Compare(a.service, b.service)) })
	return out
}
