package meter

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// The counters of outcomes have the requests that clients cancel before a response, and the endpoints' counters tell which clusters got them. An outdated
// Envoy has no such counter. Its cancellations are what is missing in the balance of attempts: each one was answered, tried elsewhere, is under way or was
// cancelled.
//
// An attempt under way may have its answer already, as a stream or a long download has. Envoy does not tell how many do, and each hides one cancelled call
// until it ends. So calls may be reported late. A request that waits for its retry can be taken for a cancelled one, and so can the end of a stream, once for
// each call that a failed connection has lost meanwhile.

// connectionFailed is the counter of attempts whose connection failed. Those that had one before are counted twice, as upstream_rq_total has them, too.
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

// balance returns how many calls to an Envoy cluster were cancelled, less those under way that have their answer already.
func (c Counters) balance(stat string) int64 {
	name := "cluster." + stat + "."
	return int64(c.attempts(stat) - c.numbers[name+retried] - c.numbers[name+"upstream_rq_completed"] - c.open[stat])
}

// cancellations are what is known of an Envoy cluster of which calls may have been cancelled.
type cancellations struct {
	// told is the balance up to which calls were reported.
	told int64
	// spare counts the aborted attempts for which no call was reported.
	spare uint64
	// unanswered counts the attempts that ended without an answer, by the cluster that got them. shares are its last growth.
	unanswered map[place]int64
	shares     map[place]uint64
}

// grown returns how many calls were cancelled since the last reading. aborted counts the attempts that Envoy has ended since then, and failing is set if
// connections have failed.
func (s *cancellations) grown(balance, open int64, aborted uint64, failing bool) uint64 {
	// Not more calls can have their answer than are under way. What is missing beyond them is an error of the balance.
	s.told = min(s.told, balance+open)
	most := aborted
	if !failing {
		most += s.spare
	}
	n := min(uint64(max(balance-s.told, 0)), most)
	s.spare += aborted - n
	s.told += int64(n)
	if failing {
		s.told = max(s.told, balance)
	}
	return n
}

// countCancelled reports the calls that were cancelled since the last reading, which has left before.
func (m *Meter) countCancelled(d differences, before, now Counters, hosts hosts) {
	for stat, s := range m.cancelled {
		if now.attempts(stat) < before.attempts(stat) {
			// Envoy has made the cluster anew, or it is gone.
			delete(m.cancelled, stat)
		} else if s.spare > 0 {
			m.aborted[stat] += 0
		}
	}
	unanswered := hosts.unanswered(m.aborted)
	for stat, aborted := range m.aborted {
		s := m.cancelled[stat]
		if s == nil {
			s = &cancellations{}
			if now.attempts(stat) >= before.attempts(stat) {
				// Nothing was cancelled until then.
				s.told = max(0, before.balance(stat))
			}
			m.cancelled[stat] = s
		}
		n := m.abandoned[stat]
		if name := "cluster." + stat + "." + connectionFailed; m.Outdated {
			n = s.grown(now.balance(stat), int64(now.open[stat]), aborted, now.numbers[name] != before.numbers[name])
		}
		s.learn(unanswered[stat])
		for to, part := range divide(n, s.shares) {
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
func (h hosts) unanswered(of map[string]uint64) map[string]map[place]int64 {
	out := map[string]map[place]int64{}
	if len(of) == 0 {
		return out
	}
	for k, host := range h {
		stat := k.stat()
		if _, wanted := of[stat]; !wanted || host.connected == 0 {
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
	m.cancelled, m.aborted = map[string]*cancellations{}, map[string]uint64{}
	for name := range now.numbers {
		if stat, counter, ok := clusterCounter(name); ok && (aborts(counter) || counter == connectionFailed) {
			m.aborted[stat] = 0
		}
	}
	unanswered := hosts.unanswered(m.aborted)
	for stat := range m.aborted {
		m.cancelled[stat] = &cancellations{told: now.balance(stat) + int64(now.open[stat]), unanswered: unanswered[stat]}
	}
}
