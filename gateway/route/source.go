package route

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// source is what becomes a Group: this cluster's endpoints in one locality, or another cluster.
type source struct {
	cluster  model.ClusterName
	locality model.Locality
	rank     int
	// ring divides rankRest: it is the distance at which the source's ring begins.
	ring time.Duration
	// ready is the capacity that can be reached: steady is used in full, climbing fails back and is used by the factor ramp only, and the rest is held
	// down.
	ready, steady, climbing, total float64
	ramp                           float64
	local                          []LocalEndpoint
	points                         []GatewayPoint
	// mix is the workloads behind its points.
	mix mix
	// absent is set for capacity of a cluster that does not serve in this tier: it needs no endpoints to count in the tier's total.
	absent bool
	// degraded is set when all paths to it are degraded.
	degraded bool
	// left is set when a draining gateway was left out, and unready counts the pods that were.
	left    bool
	unready int
	// healthy, spare and bad are the source's endpoints, set by place.
	healthy, spare, bad span
	// part is the source's part of all calls, set by divide.
	part float64
	// gives is set if a shift has taken some of that.
	gives bool
	// factor is the overprovisioning of all tiers; weight is the cluster's in its step, 0 where the ready capacity decides.
	factor, weight float64
}

const (
	rankZone = iota
	rankRegion
	rankOrder
	// maxOrder is the number of regions or steps in the policy's order that get tiers of their own: those listed later share one.
	maxOrder = 100
	rankRest = rankOrder + maxOrder
	// rankDegraded is added to the rank of a cluster that only degraded paths lead to, rankStale to that of stale capacity.
	rankDegraded = rankRest + 1
	rankStale    = 2 * rankDegraded
	// rankNever is the rank of what the policy leaves out.
	rankNever = math.MaxInt
)

// The ranks of the callers' own cluster with Request.Home.
const rankHomeZone, rankHome = -2, -1

// maxPriorities is Envoy's limit of priorities; the tiers that would need more share one.
const maxPriorities = 128

// rank returns the tier of a cluster's locality as a number; smaller is nearer.
func (r *Request) rank(c model.ClusterName, l model.Locality) int {
	if r.Order.Excludes(c) {
		return rankNever
	}
	if r.Home != 0 && c == r.Cluster {
		if r.Home == HomeByZone && l == r.From {
			return rankHomeZone
		}
		return rankHome
	}
	place, named := placeIn(&r.Order, c, l)
	if l.Region == r.From.Region && !named && !r.HomePlaced {
		if l.Zone == r.From.Zone {
			return rankZone
		}
		return rankRegion
	}
	if place >= 0 {
		return rankOrder + min(place, maxOrder-1)
	}
	if r.Order.Only {
		return rankNever
	}
	return rankRest
}

// addReady counts ready capacity of one locality. Where several localities of a source climb, the lowest percentage counts for all: calls can not be
// directed to one of them.
func (s *source) addReady(ready float64, percent uint32) {
	switch {
	case ready == 0 || percent == HeldDown:
	case percent >= whole:
		s.steady += ready
	default:
		if ramp := float64(percent) / whole; s.climbing == 0 || ramp < s.ramp {
			s.ramp = ramp
		}
		s.climbing += ready
	}
}

// ramp returns the percentage of its share that the capacity of a locality may take.
func (r *Request) ramp(c model.ClusterName, l model.Locality, terminated bool) uint32 {
	limit, drained := r.Drains[c]
	if !drained {
		limit = whole
	}
	if percent, limited := r.Ramps[RampKey{Service: r.Service, Cluster: c, Locality: l, Terminated: terminated}]; limited {
		return min(percent, limit)
	}
	return limit
}

// overprovisioning returns the factor by which a tier's ready capacity counts.
func (r *Request) overprovisioning() float64 {
	if r.Order.SpillBelow == 0 {
		return overprovisioning
	}
	return 100 / float64(r.Order.SpillBelow)
}

// weight returns the weight of a cluster in the step that names it; 0 when it has none.
func (r *Request) weight(c model.ClusterName) float64 {
	for i := range r.Order.Steps {
		if w, weighted := r.Order.Steps[i].Weights[string(c)]; weighted {
			return float64(w)
		}
	}
	return 0
}

// collect appends the sources that the policy admits, nearest first.
func collect(r *Request, to []source) []source {
	local := sorted(r.Local, compareLocal)
	for len(local) > 0 {
		n := 1
		for n < len(local) && local[n].Locality == local[0].Locality {
			n++
		}
		if rank := r.rank(r.Cluster, local[0].Locality); rank != rankNever {
			to = append(to, source{cluster: r.Cluster, locality: local[0].Locality, rank: rank, local: local[:n]})
		}
		local = local[n:]
	}
	remote := sorted(r.Remote, compareRemote)
	for len(remote) > 0 {
		n := 1
		for n < len(remote) && remote[n].Cluster == remote[0].Cluster {
			n++
		}
		to = r.remote(remote[:n], to)
		remote = remote[n:]
	}
	factor := r.overprovisioning()
	for i := range to {
		if to[i].factor = factor; to[i].rank >= rankZone {
			to[i].weight = r.weight(to[i].cluster)
		} else if to[i].rank == rankHome && r.Order.SpillBelow == 0 {
			to[i].factor = math.MaxUint32
		}
	}
	if r.NearestFirst() {
		r.setRings(to)
	}
	slices.SortFunc(to, func(a, b source) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.ring, b.ring), cmp.Compare(a.cluster, b.cluster), a.locality.Compare(b.locality))
	})
	return to
}

// SortLocal sorts endpoints into the order in which Assign is fastest.
func SortLocal(e []LocalEndpoint) { slices.SortFunc(e, compareLocal) }

// SortRemote sorts capacities into the order in which Assign is fastest.
func SortRemote(c []RemoteCapacity) { slices.SortFunc(c, compareRemote) }

// SortPoints sorts gateway points into the order in which Assign is fastest.
func SortPoints(p []GatewayPoint) { slices.SortFunc(p, comparePoint) }

func compareLocal(a, b LocalEndpoint) int {
	return cmp.Or(a.Locality.Compare(b.Locality), cmp.Compare(a.Address, b.Address), cmp.Compare(a.Port, b.Port),
		compareFlag(a.Plain, b.Plain), cmp.Compare(a.Weight, b.Weight))
}

func compareRemote(a, b RemoteCapacity) int {
	return cmp.Or(cmp.Compare(a.Cluster, b.Cluster), a.Locality.Compare(b.Locality), compareFlag(a.Terminated, b.Terminated),
		cmp.Compare(a.Ready, b.Ready), cmp.Compare(a.Total, b.Total), compareFlag(a.Stale, b.Stale))
}

func compareFlag(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	default:
		return 1
	}
}

func comparePoint(a, b GatewayPoint) int {
	return cmp.Or(cmp.Compare(a.Address, b.Address), cmp.Compare(a.Port, b.Port), cmp.Compare(a.Reach, b.Reach))
}

// sorted returns s when it is sorted, else a sorted copy.
func sorted[T any](s []T, compare func(a, b T) int) []T {
	if slices.IsSortedFunc(s, compare) {
		return s
	}
	s = slices.Clone(s)
	slices.SortFunc(s, compare)
	return s
}
