package diagnose

import "github.com/hanse-mesh/hanse/api/model"

// Proxies read their counters up to a second apart, so their windows differ by as much. When a fault begins or ends at
// the edge of a window, a service's clients can have counted error responses that its own proxies, with the failed
// upstream requests behind them, count in another window.

// skewPercent is the share of a window by which two proxies' windows can differ.
const skewPercent = 10

// unconfirmed returns how many of a symptom's error responses the service's own proxies have not reported, as far as
// the skew can be the reason. The rest is from servers that report nothing, such as pods without a sidecar.
func (t *traffic) unconfirmed(s *symptom) uint64 {
	if s.reason.Reason != model.OutcomeError {
		return 0
	}
	missing := s.affected()
	for _, o := range t.outcomes {
		if o.Inbound && o.Reason.Fails() {
			missing -= min(missing, uint64(o.Count))
		}
	}
	return min(missing, s.requests*skewPercent/100)
}

// toExplain returns the number of affected requests with which the symptoms of upstreams are compared. A proxy reports
// its error responses and its failed upstream requests together, so those two can be compared whatever the skew.
func (s *symptom) toExplain() uint64 {
	if s.onlyClientsKnow() {
		return s.affected()
	}
	return s.affected() - s.unconfirmed
}

// onlyClientsKnow reports whether all of a symptom's evidence from the service's own proxies may be in another window.
func (s *symptom) onlyClientsKnow() bool { return s.unconfirmed > 0 && s.unconfirmed == s.affected() }
