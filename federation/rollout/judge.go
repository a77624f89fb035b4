package rollout

import (
	"fmt"
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/chance"
)

// Counts are the requests to one version.
type Counts struct {
	Calls     uint64 `json:"calls" doc:"Requests that received a response"`
	Failed    uint64 `json:"failed" doc:"Requests that failed or were slower than the guard allows"`
	Rejected  uint64 `json:"rejected,omitempty" doc:"Requests that got a 4xx response, or a gRPC status for 401, 403 or 429"`
	Cancelled uint64 `json:"cancelled,omitempty" doc:"Requests that their client cancelled before the response. Not included in calls"`
	Retried   uint64 `json:"retried,omitempty" doc:"Attempts that failed at a ready workload and were retried"`
}

func (c Counts) plus(o Counts) Counts {
	return Counts{c.Calls + o.Calls, c.Failed + o.Failed, c.Rejected + o.Rejected, c.Cancelled + o.Cancelled, c.Retried + o.Retried}
}

// sent returns the number of requests that have ended.
func (c Counts) sent() uint64 { return c.Calls + c.Cancelled }

// Succeeded reports whether some request has got a response that is no error.
func (c Counts) Succeeded() bool { return c.Calls > c.Failed+c.Rejected }

// fault is a way in which requests go wrong. Each is compared by itself, so that a service's usual 404s hide no 500s.
type fault struct {
	count func(Counts) uint64
	text  string
}

var faults = [...]fault{
	{func(c Counts) uint64 { return c.Failed }, "failed"},
	{func(c Counts) uint64 { return c.Rejected }, "were rejected"},
	{func(c Counts) uint64 { return c.Cancelled }, "were cancelled by their clients"},
	{func(c Counts) uint64 { return c.Retried }, "had to be retried"},
}

// rate returns the number of faults per request.
func (f fault) rate(c Counts) float64 { return float64(f.count(c)) / float64(max(1, c.sent())) }

// suspect reports whether the canary's rate exceeds the stable version's by more than some percentage points, be it by chance.
func (f fault) suspect(l Look, points int32) bool {
	return f.rate(l.Canary)-f.rate(l.Stable) > float64(points)/100
}

// fewestFailed is the number of faults that are judged when there is nothing to compare them with.
const fewestFailed = 10

// worse reports whether the canary is suspect by more than chance explains.
func (f fault) worse(l Look, points int32) bool {
	canary := f.count(l.Canary)
	switch {
	case !f.suspect(l, points) || l.Canary.sent() == 0:
		return false
	case l.Stable.sent() == 0:
		return canary >= fewestFailed
	}
	return !chance.Explains(canary, canary+f.count(l.Stable), float64(l.Canary.sent())/float64(l.Canary.sent()+l.Stable.sent()))
}

// Look is what clients saw of both versions between two moments.
type Look struct{ Canary, Stable Counts }

func (l Look) plus(o Look) Look { return Look{l.Canary.plus(o.Canary), l.Stable.plus(o.Stable)} }

// due returns the number of requests that are the canary's share.
func (l Look) due(weight int32) uint64 {
	return (l.Canary.sent() + l.Stable.sent()) * uint64(max(0, weight)) / 100
}

// recentLooks is the number of looks that tell whether something has become worse lately, however long all went well before.
const recentLooks = 12

// watch is what some clients saw since a step began.
type watch struct {
	// all is the sum of all looks, recent has the last ones, and dry is the sum of those since the canary's last request.
	all, dry Look
	recent   []Look
	// earlier are the stable version's requests in earlier steps.
	earlier Counts
	// bad has, for each fault, the number of looks in a row after which the canary was worse, counting only those with that fault.
	bad [len(faults)]int
}

func (w watch) add(l Look, weight int32, g policy.RolloutGuard) watch {
	w.all, w.dry = w.all.plus(l), w.dry.plus(l)
	if l.Canary.sent() > 0 {
		w.dry = Look{}
	}
	w.recent = append(slices.Clone(w.recent[max(0, len(w.recent)+1-recentLooks):]), l)
	for i, f := range faults {
		switch {
		case !f.worse(w.compared(w.all, weight), *g.MaxErrors) && !f.worse(w.compared(w.lately(), weight), *g.MaxErrors):
			w.bad[i] = 0
		case f.count(l.Canary) > 0:
			w.bad[i]++
		}
	}
	return w
}

func (w watch) lately() (sum Look) {
	for _, l := range w.recent {
		sum = sum.plus(l)
	}
	return sum
}

// compared returns a look in which a stable version that gets no requests any more is represented by its earlier ones.
func (w watch) compared(l Look, weight int32) Look {
	if weight >= 100 {
		l.Stable = l.Stable.plus(w.earlier)
	}
	return l
}

// fewestDue is the number of requests of the canary's share after which it is noticed that they fail before they reach it.
const fewestDue = 20

// breach says how the canary is worse than the stable version; empty if it is not. One look is not enough: errors that come at once and end, as when a region
// dies, are not the canary's. from names the clients.
func (w watch) breach(weight int32, from string) string {
	for i, f := range faults {
		if all := w.compared(w.all, weight); w.bad[i] >= 2 {
			return fmt.Sprintf("%.1f %% of the canary's requests%s %s in this step, and %.1f %% of the stable version's", min(100, 100*f.rate(all.Canary)), from, f.text, min(100, 100*f.rate(all.Stable)))
		}
	}
	// A client's Envoy that does not know a route's backend counts the failure for the service that was requested.
	if due := w.dry.due(weight); due >= fewestDue && w.dry.Stable.Failed*2 >= due {
		return fmt.Sprintf("%d requests%s failed while none reached the canary: check that it has workloads, and is exported to its clients' clusters", w.dry.Stable.Failed, from)
	}
	return ""
}

// fine reports whether nothing looks wrong. A canary gets no larger share before it is known whether it was chance that it had more faults. With all
// requests at the canary, waiting would tell nothing new about the stable version.
func (w watch) fine(weight, points int32) bool {
	suspect := func(f fault) bool { return weight < 100 && f.suspect(w.all, points) }
	return w.bad == [len(faults)]int{} && !slices.ContainsFunc(faults[:], suspect) && w.dry.due(weight) == 0
}

// Seen is what clients saw since a step began, in all and by their cluster. The zero value is nothing.
type Seen struct {
	total    watch
	clusters map[model.ClusterName]watch
	silent   []model.ClusterName
}

// Add returns what was seen with another look, at a step with some weight.
func (s Seen) Add(p policy.Rollout, weight int32, t Traffic) Seen {
	looks, g := LookAt(p, t), p.Spec.Limits()
	out := Seen{s.total.add(looks.Sum(), weight, g), map[model.ClusterName]watch{}, t.Silent}
	for cluster := range s.clusters {
		looks[cluster] = looks[cluster].plus(Look{})
	}
	for cluster, l := range looks {
		out.clusters[cluster] = s.clusters[cluster].add(l, weight, g)
	}
	return out
}

// NextStep returns what is known when another step begins.
func (s Seen) NextStep() Seen {
	next := func(w watch) watch { return watch{earlier: w.earlier.plus(w.all.Stable)} }
	out := Seen{total: next(s.total), clusters: map[model.ClusterName]watch{}}
	for cluster, w := range s.clusters {
		out.clusters[cluster] = next(w)
	}
	return out
}

// breach says how the canary is worse for all clients, or for those of one cluster; empty if it is not.
func (s Seen) breach(weight int32) string {
	if reason := s.total.breach(weight, ""); reason != "" {
		return reason
	}
	for _, cluster := range slices.Sorted(maps.Keys(s.clusters)) {
		if reason := s.clusters[cluster].breach(weight, " from cluster "+string(cluster)); reason != "" {
			return reason
		}
	}
	return ""
}

// clusterPoints is the least tolerance, in percentage points, for the clients of a single cluster before they delay a step. One of many clusters always
// looks a little worse by chance.
const clusterPoints = 20

// proves reports whether the canary has served enough requests, and has served each cluster that sends some. A cluster whose agent is silent may be sending.
func (s Seen) proves(weight int32, g policy.RolloutGuard) bool {
	if s.total.all.Canary.Calls < uint64(max(0, *g.MinCalls)) || !s.total.fine(weight, *g.MaxErrors) {
		return false
	}
	for cluster, w := range s.clusters {
		lately, silent := w.lately(), slices.Contains(s.silent, cluster)
		sends := lately.Canary.sent()+lately.Stable.sent() > 0
		if *g.MinCalls > 0 && (silent || sends && !w.all.Canary.Succeeded()) || sends && !w.fine(weight, max(*g.MaxErrors, clusterPoints)) {
			return false
		}
	}
	return true
}

// expected is the number of requests after which a canary that gets none of them is noticed.
const expected = 100

// nowhere reports whether the canary gets hardly any of the requests that its share would be.
func (l Look) nowhere(weight int32) bool {
	due := l.due(weight)
	return due >= expected && l.Canary.sent() < due/10
}
