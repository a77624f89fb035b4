package meter

import (
	"strings"

	"github.com/hanse-mesh/hanse/gateway/accesslog"
)

// A client may keep a gRPC stream open until its deadline, at which the server resets it or responds DEADLINE_EXCEEDED.
// Envoy counts both as errors of the endpoint, so the counters of outcomes take them off again.

// addExpired notes streams that have lasted until their deadline.
func (m *Meter) addExpired(c accesslog.Counter, n uint64) {
	switch port, ours := applicationPort(c.Cluster); {
	case ours:
		a := m.unfinished[port]
		a.expired += n
		m.unfinished[port] = a
	case c.Inbound:
		// A gateway's requests are counted at their clients.
	case c.ServingCluster == "":
		m.explain(Name(c.Cluster), "", n)
	default:
		m.failuresOf(Name(c.Cluster)).expired[c.ServingCluster] += n
	}
}

// expiredSince returns the Envoy clusters that have had such streams since the last reading. Their endpoints must be
// read with them, or a later reading would find the errors alone.
func (m *Meter) expiredSince(now Counters) []string {
	var out []string
	for name, n := range now.numbers {
		rest, ok := strings.CutPrefix(name, outcomePrefix)
		if !ok || n == m.last.numbers[name] {
			continue
		}
		if c, _ := accesslog.ParseCounter(rest); c.Expired {
			out = append(out, c.Cluster)
		}
	}
	return out
}
