package accesslog

import (
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/reflex"
)

// movedPrefix begins the names of the counters of MovedFormat.
const movedPrefix = "moved" + countedSeparator

// MovedFormat is Envoy's expression for the name of a client's counter of the requests that a server has refused.
const MovedFormat = movedPrefix + "%UPSTREAM_CLUSTER_RAW%"

// refusalSeparator follows the response flags in a format of WithRefusals.
const refusalSeparator = ",+"

// WithRefusals makes a format append a gate's cause to the response flags. A further field would change
// released listeners.
func WithRefusals(format string) string {
	const cause = refusalSeparator + "%RESP(" + reflex.RefusedHeader + ")%"
	return strings.Replace(format, formatOf(flags), formatOf(flags)+cause, 1)
}

// envoyFlags returns the response flags without a gate's cause.
func (s Said) envoyFlags() string {
	own, _, _ := strings.Cut(s.text(flags), refusalSeparator)
	return strings.TrimPrefix(own, "-")
}

// reasonByGate returns the reason for a response of a gate; empty for any other.
func reasonByGate(s Said) (model.OutcomeReason, string) {
	_, refusal, _ := strings.Cut(s[flags], refusalSeparator)
	switch refusal[:strings.Index(refusal, "/")+1] {
	case reflex.CauseFailing, reflex.CauseDown:
		return model.OutcomeDiverted, "refused for a retry elsewhere: the application has failed or hung"
	case reflex.CauseFull:
		return model.OutcomeDiverted, "refused for a retry elsewhere: the application has no spare capacity"
	case reflex.CauseDeclined:
		return model.OutcomeDiverted, model.DetailDeclined
	case reflex.CauseDenied:
		_, text := reasonByEnvoy(s)
		return model.OutcomeDiverted, "refused for a retry elsewhere: " + text
	case reflex.CauseShed:
		return model.OutcomeShed, "shed: the application has no room for a guest, and no other place took it"
	}
	return "", ""
}

// exceedsLimit reports whether a gate's circuit breaker has refused or shed a request.
func exceedsLimit(s Said) bool {
	_, refusal, _ := strings.Cut(s[flags], refusalSeparator)
	return strings.HasPrefix(refusal, reflex.CauseFull) || strings.HasPrefix(refusal, reflex.CauseShed)
}

// parseMoved reads the rest of a name that MovedFormat has made.
func parseMoved(envoyCluster string) (Counter, bool) {
	sni, _, _ := strings.Cut(envoyCluster, "|")
	key, _, ok := model.ServedAs(sni)
	if !ok || key.Validate() != nil {
		return Counter{}, false
	}
	return Counter{Outcome: model.Outcome{
		CallPair: model.CallPair{Service: key.Path()},
		Reason:   model.OutcomeMoved,
		Detail:   "retried after a failing or full workload had refused it",
	}}, true
}
