package explain

import (
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// shiftSettings says whether the requests leave a failing, full or slow place. It follows gateway/xds/refusals.go.
func (x *explainer) shiftSettings(a route.Assignment) []string {
	if !x.port.Port.Protocol.IsHTTP() {
		return nil
	}
	if !a.Adaptive {
		return []string{"requests are neither refused by failing or full workloads nor shifted: " + x.fixedBecause()}
	}
	if len(route.Options(x.port.Request)) == 1 {
		return append(x.refusals(), "no other zone or cluster can serve these requests, so they cannot leave theirs")
	}
	slow := "requests stay in a cluster that is slow but succeeds (shiftSlow: false)"
	if x.port.Request.Order.ShiftSlow {
		slow = "requests also leave a cluster that is slow but succeeds (shiftSlow: true)"
	}
	return append(x.refusals(), slow)
}

// fixedBecause returns the reason why an HTTP port's assignment is not adaptive.
func (x *explainer) fixedBecause() string {
	order := x.port.Request.Order
	named := "FailoverPolicy " + x.of.Policy.Name
	switch {
	case !x.port.Request.Adaptive:
		return "the service has session affinity"
	case order.Shift != nil && !*order.Shift:
		return named + " has shift: false"
	case order.Fenced():
		return named + " has an active cluster or unready: Reject"
	case order.Failback != nil && order.Failback.Manual:
		return named + " has manual failback"
	}
	return named + " has weights"
}

// refusals says which requests of an adaptive port its workloads may refuse.
func (x *explainer) refusals() []string {
	const (
		allowed   = "a failing or full workload's Envoy refuses requests, which are then retried elsewhere"
		forbidden = "failing or full workloads do not refuse requests: "
	)
	if x.retry.Budget != nil {
		return []string{forbidden + "a TrafficPolicy sets a retry budget"}
	}
	verdict := func(rule policy.HTTPRouteRule) string {
		if why := snapshot.PinnedBecause(rule, x.retry); why != "" {
			return forbidden + why
		}
		return allowed
	}
	out := []string{verdict(policy.HTTPRouteRule{})}
	for _, r := range x.rules {
		text := verdict(r.Rule)
		if at, ok := snapshot.Canary(r.Rule); ok && text == allowed {
			canary := x.named(r.Rule.BackendRefs[at].Ref())
			text = "the canary " + canary + " does not refuse requests, so that its failures stay visible"
		}
		line := fmt.Sprintf("%s %s, rule %d: %s", r.Kind, r.Route, r.Number, text)
		if text != out[0] && !slices.Contains(out, line) {
			out = append(out, line)
		}
	}
	return out
}
