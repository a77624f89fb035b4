package meter

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// The counters of outcomes have the requests that clients cancel before a response, and the endpoints' counters tell
// which clusters got them.

// connectionFailed is the counter of attempts whose connection failed.
const connectionFailed = "upstream_rq_pending_failure_eject"

// aborts reports whether a counter is for attempts that this Envoy has ended itself. It does so when a call is cancelled, when a caller leaves a stream, and
// when a time limit is over.
func aborts(counter string) bool {
	return counter == "upstream_rq_tx_reset" || counter == "upstream_rq_cancelled" || counter == "upstream_cx_destroy_local_with_active_rq"
}

// attempts returns how many attempts to call an Envoy cluster there were, those included that got no connection.
func (c Counters) attempts(stat string) uint64 {
	name := "cluster." + stat + "."
	return c.numbers[name+"upstream_rq_total"] + c.numbers[name+"upstream_rq_cancelled"] + c.numbers[name+connectionFailed] +
		c.numbers[name+"upstream_rq_pending_overflow"] + c.numbers[name+"upstream_cx_none_healthy"]
}

// cancellations are what is known of an Envoy cluster of which calls may have been cancelled.
type cancellations struct {
	// unanswered counts the attempts that ended without an answer, by the cluster that got them. shares are its last growth.
	unanswered map[place]int64
	shares     map[place]uint64
}

// countCancelled reports the calls that were cancelled since the last reading, which has left before.
func (m *Meter) countCancelled(d differences, before, now Counters, hosts hosts) {
	maps.DeleteFunc(m.cancelled, func(stat string, _ *cancellations) bool {
		// Envoy has replaced the cluster, or it is gone.
		return now.attempts(stat) < before.attempts(stat)
	})
	unanswered := hosts.unanswered(m.aborted)
	for stat := range m.aborted {
		s := m.cancelled[stat]
		if s == nil {
			s = &cancellations{}
			m.cancelled[stat] = s
		}
		s.learn(unanswered[stat])
		for to, part := range divide(m.abandoned[stat], s.shares) {
			if to == "" {
				to = onlyCluster(stat)
			}
			d.addCalls(stat, to, model.Calls{Cancelled: part})
		}
	}
}

// learn takes the attempts that ended without an answer, nil if they were not read. Endpoints are read a moment later than the calls: where they tell nothing
// new, the last shares still hold.
func (s *cancellations) learn(unanswered map[place]int64) {
	shares := map[place]uint64{}
	for to, n := range unanswered {
		if more := n - s.unanswered[to]; more > 0 {
			shares[to] = uint64(more)
		} else if len(unanswered) == 1 {
			shares[to] = 1
		}
	}
	if len(shares) > 0 {
		s.shares = shares
	}
	if unanswered != nil {
		s.unanswered = unanswered
	}
}

// divide returns the parts of n calls by shares.
func divide(n uint64, shares map[place]uint64) map[place]uint64 {
	if len(shares) == 0 {
		return map[place]uint64{"": n}
	}
	var all, sum, given uint64
	for _, share := range shares {
		all += share
	}
	out := map[place]uint64{}
	for _, to := range slices.Sorted(maps.Keys(shares)) {
		sum += shares[to]
		out[to] = n*sum/all - given
		given += out[to]
	}
	return out
}

// unanswered counts the attempts that ended without an answer, by Envoy cluster and the cluster that got them. It looks at the given Envoy clusters only.
func (h hosts) unanswered(of map[string]bool) map[string]map[place]int64 {
	out := map[string]map[place]int64{}
	if len(of) == 0 {
		return out
	}
	for k, host := range h {
		stat := k.stat()
		if !of[stat] || host.connected == 0 {
			continue
		}
		if out[stat] == nil {
			out[stat] = map[place]int64{}
		}
		out[stat][host.place()] += int64(host.connected - host.answered - host.errors - host.calls)
	}
	return out
}

// skipCancelled takes the calls that were cancelled before a reading for reported.
func (m *Meter) skipCancelled(now Counters, hosts hosts) {
	m.cancelled, m.aborted = map[string]*cancellations{}, map[string]bool{}
	for name := range now.numbers {
		if stat, counter, ok := clusterCounter(name); ok && (aborts(counter) || counter == connectionFailed) {
			m.aborted[stat] = true
		}
	}
	unanswered := hosts.unanswered(m.aborted)
	for stat := range m.aborted {
		m.cancelled[stat] = &cancellations{unanswered: unanswered[stat]}
	}
}
