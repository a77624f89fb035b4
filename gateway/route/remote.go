package route

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// remote appends one source for a whole other cluster. A gateway picks among all ready workloads of its cluster and can not be told to keep to a
// zone; so all of the cluster's capacity counts, in the tier of the nearest locality that serves.
//
// Capacity of other tiers that does not serve still counts in the total of its own tier: its calls must not fall upon its neighbours alone. It counts
// the same whether it is dead, out of reach or held down, so that flapping moves nobody else's calls.
func (r *Request) remote(capacity []RemoteCapacity, to []source) []source {
	s := source{cluster: capacity[0].Cluster, points: sorted(r.Gateways[capacity[0].Cluster], comparePoint)}
	if s.cluster == r.Cluster || len(s.points) == 0 {
		return to
	}
	s.mix = r.mixOf(capacity)
	rank, locality, serves := r.nearest(capacity)
	if rank == rankNever {
		return to
	}
	serves = serves && reachable(s.points)
	behind := 0
	if allStale(capacity) {
		behind = rankStale
	}
	if s.degraded = degraded(s.points); s.degraded {
		behind += rankDegraded
	}
	s.rank, s.locality = rank+behind, locality
	for _, c := range capacity {
		s.ready += float64(c.Ready)
		own, total := r.rank(c.Cluster, c.Locality), float64(max(c.Ready, c.Total))
		switch {
		case own == rankNever && !s.mix.includes(c):
			// No endpoint leads to it.
		case serves && own >= rank:
			s.total += total
			s.addReady(float64(c.Ready), r.ramp(c.Cluster, c.Locality, c.Terminated))
		case own == rank:
			s.total += total
		case own != rankNever:
			to = append(to, source{cluster: s.cluster, locality: c.Locality, rank: own + behind, total: total, absent: true})
		}
	}
	return append(to, s)
}

// nearest returns the tier of a cluster: that of its nearest locality that serves; without one, of the nearest that is ready but held down; without
// that, of the nearest at all.
func (r *Request) nearest(capacity []RemoteCapacity) (rank int, l model.Locality, serves bool) {
	const serving, held, dead = 0, 1, 2
	ranks, places := [3]int{rankNever, rankNever, rankNever}, [3]model.Locality{}
	best := dead
	for _, c := range capacity {
		state := dead
		switch {
		case c.Ready == 0:
		case r.ramp(c.Cluster, c.Locality, c.Terminated) == HeldDown:
			state = held
		default:
			state = serving
		}
		best = min(best, state)
		if n := r.rank(c.Cluster, c.Locality); n < ranks[state] {
			ranks[state], places[state] = n, c.Locality
		}
	}
	if best == serving && ranks[serving] == rankNever && ranks[held] != rankNever {
		best = held
	}
	return ranks[best], places[best], best == serving
}

// allStale reports whether nothing of a cluster was confirmed lately.
func allStale(capacity []RemoteCapacity) bool {
	return !slices.ContainsFunc(capacity, func(c RemoteCapacity) bool { return !c.Stale })
}
