package rollout

import (
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Traffic is what agents have counted of the requests to a rollout's services.
type Traffic struct {
	Calls    []model.PairCalls
	Outcomes []model.OutcomeCount
	// Silent are the clusters whose agents have not responded.
	Silent []model.ClusterName
}

// Plus joins the traffic of two services.
func (t Traffic) Plus(o Traffic) Traffic {
	return Traffic{slices.Concat(t.Calls, o.Calls), slices.Concat(t.Outcomes, o.Outcomes), slices.Concat(t.Silent, o.Silent)}
}

// Totals are the counts since agents have begun to count. The zero value has none.
type Totals struct {
	calls    map[model.CallPair]model.Calls
	outcomes map[model.Outcome]model.Count
}

// With returns the totals with newer ones, and the traffic between the two. Counts that are missing in the newer ones stay: their agent has not responded,
// or they have had no request for a while. A count that has gone back began anew, with its agent.
func (t Totals) With(newer Traffic) (Totals, Traffic) {
	out, since := Totals{map[model.CallPair]model.Calls{}, map[model.Outcome]model.Count{}}, Traffic{Silent: newer.Silent}
	maps.Copy(out.calls, t.calls)
	maps.Copy(out.outcomes, t.outcomes)
	for _, c := range newer.Calls {
		out.calls[c.CallPair] = c.Calls
		if before := t.calls[c.CallPair]; c.Uses() >= before.Uses() {
			c.Calls = c.Combined(before, less)
		}
		since.Calls = append(since.Calls, c)
	}
	for _, o := range newer.Outcomes {
		out.outcomes[o.Outcome] = o.Count
		if before := t.outcomes[o.Outcome]; o.Count >= before {
			o.Count -= before
		}
		since.Outcomes = append(since.Outcomes, o)
	}
	return out, since
}

// less returns a - b, or 0 if b is larger.
func less(a, b uint64) uint64 { return max(a, b) - b }

// Looks is what the clients of each cluster saw.
type Looks map[model.ClusterName]Look

// Sum returns what all clients saw.
func (l Looks) Sum() (sum Look) {
	for _, one := range l {
		sum = sum.plus(one)
	}
	return sum
}

// LookAt sums the requests to each version by their clients' cluster.
func LookAt(p policy.Rollout, t Traffic) Looks {
	out := Looks{}
	for cluster, c := range countsOf(p, p.Spec.Next(), t) {
		out[cluster] = Look{Canary: c}
	}
	for cluster, c := range countsOf(p, p.Spec.Present(), t) {
		out[cluster] = Look{Canary: out[cluster].Canary, Stable: c}
	}
	return out
}

// tally holds one cluster's requests to one version.
type tally struct {
	model.Calls
	// rejected and retries are outcomes at the clients. notReady and failed are attempts, as the servers have counted them.
	rejected, retries, notReady, failed uint64
	// diverted are the attempts that the version's own Envoys have refused, and that other workloads have served.
	diverted uint64
	// injected and unrouted are responses of the clients' own Envoys. unserved4xx are the 4xx responses that came from no cluster.
	injected, unrouted, unserved4xx uint64
}

func countsOf(p policy.Rollout, version policy.BackendReference, t Traffic) map[model.ClusterName]Counts {
	sameService, service := p.Spec.Present().Service() == p.Spec.Next().Service(), version.Service().Path()
	serves := func(pair model.CallPair) bool {
		return pair.Service == service && (!sameService || slices.Contains(version.Clusters, string(pair.ServingCluster)))
	}
	tallies := map[model.ClusterName]*tally{}
	for _, c := range t.Calls {
		if serves(c.CallPair) {
			if tallies[c.CallerCluster] == nil {
				tallies[c.CallerCluster] = &tally{}
			}
			tallies[c.CallerCluster].Calls = tallies[c.CallerCluster].Plus(c.Calls)
			if c.ServingCluster == "" {
				tallies[c.CallerCluster].unserved4xx += c.ClientErrors
			}
		}
	}
	for _, o := range t.Outcomes {
		// Envoy does not say which cluster an attempt went to before it was retried.
		if of := tallies[o.CallerCluster]; of != nil && (serves(o.CallPair) || o.Service == service && o.Reason == model.OutcomeRetried) {
			of.add(o)
		}
	}
	out := map[model.ClusterName]Counts{}
	for cluster, of := range tallies {
		out[cluster] = of.counts(p.Spec.Limits(), sameService)
	}
	return out
}

func (t *tally) add(o model.OutcomeCount) {
	switch n := uint64(o.Count); {
	case o.Reason == model.OutcomeRetried:
		t.retries += n
	case o.Reason == model.OutcomeInjected:
		t.injected += n
	case !o.Inbound && o.Reason == model.OutcomeNoRoute:
		t.unrouted += n
	case !o.Inbound && o.Reason.TurnsAway():
		t.rejected += n
	case o.Inbound && o.Reason == model.OutcomeNotReady:
		t.notReady += n
	case o.Inbound && o.Reason == model.OutcomeDiverted:
		t.diverted += n
	case o.Inbound && o.Reason.Fails():
		t.failed += n
	}
}

// counts returns the requests as the guard counts them. sharedRetries is set if the retries are those of both versions.
func (t *tally) counts(g policy.RolloutGuard, sharedRetries bool) Counts {
	// Injected faults and requests that match no rule say nothing about a version. As the stable one's errors, they would excuse the canary's.
	own4xx := min(t.injected+t.unrouted, t.unserved4xx)
	own5xx := min(t.injected, t.injected+t.unrouted-own4xx)
	requests, failed := less(t.Requests, own4xx+own5xx), less(t.ServerErrors, own5xx)
	if slow := int(g.Slow.Length().Milliseconds()); slow > 0 {
		for i, n := range t.Latency {
			if i == len(model.LatencyBounds) || model.LatencyBounds[i] > slow {
				failed += n
			}
		}
	}
	// Workloads that start, drain or die cause retries in any version.
	retried := less(t.retries, t.notReady+t.FailedAttempts)
	if sharedRetries {
		retried = min(retried, t.failed+t.diverted)
	}
	// A failing canary soon refuses its requests, and then has no errors to show.
	retried = max(retried, t.diverted)
	// A rejected gRPC request has the HTTP status 200.
	return Counts{Calls: requests, Failed: min(failed, requests), Rejected: max(t.ClientErrors-own4xx, t.rejected), Cancelled: t.Cancelled, Retried: retried}
}
