package rollout

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// randomWorld has up to five clusters of clients, and errors that hit both versions.
func randomWorld(seed uint64) *world {
	w := newWorld(cart([][]int32{{10, 50}, {1, 10, 25, 50}, {25, 100}}[seed%3]...), seed)
	w.Rollout.Spec.Guard = &policy.RolloutGuard{Slow: "250ms"}
	w.calls, w.clusters = 10+w.random.IntN(90), []model.ClusterName{"eu", "us", "ap", "sa", "af"}[:1+w.random.IntN(5)]
	w.stable = always([]float64{0, 0, 0.01, 0.05}[w.random.IntN(4)])
	w.canary = w.stable
	return w
}

// Whatever goes wrong with a canary, from the start or later in the first step, it is rolled back with that reason.
func TestNoBadCanaryCompletes(t *testing.T) {
	for name, c := range map[string]struct {
		becomes request
		// some is set for a fault that may hit only a part of the requests, and local for one that hits one cluster.
		some, local bool
		says        string
	}{
		"5xx":               {becomes: request{canary: true, failed: true}, some: true, says: "failed in this step"},
		"4xx":               {becomes: request{canary: true, invalid: true}, some: true, says: "were rejected"},
		"denied gRPC":       {becomes: request{canary: true, denied: true}, some: true, says: "were rejected"},
		"slow":              {becomes: request{canary: true, slow: true}, some: true, says: "failed in this step"},
		"hanging":           {becomes: request{canary: true, cancelled: true}, some: true, says: "were cancelled"},
		"hidden by retries": {becomes: request{canary: true, retried: true}, some: true, says: "had to be retried"},
		"absent":            {becomes: request{failed: true}, says: "none reached the canary"},
		"unknown in eu":     {becomes: request{failed: true}, local: true, says: "none reached the canary"},
		"unreachable in eu": {becomes: request{canary: true, failed: true}, local: true, says: "failed in this step"},
	} {
		for seed := range uint64(30) {
			w := randomWorld(seed)
			share, from := 1.0, time.Duration(w.random.IntN(2)*45)*time.Second
			if c.some {
				share = 0.2 + 0.8*w.random.Float64()
			}
			w.planted = func(r request) request {
				if c.becomes.from = r.from; w.Now.Sub(w.began) >= from && w.random.Float64() < share && (!c.local || r.from == 0) {
					return c.becomes
				}
				return r
			}
			if took := w.run(); w.Status.Phase != RolledBack || !strings.Contains(w.Status.Reason, c.says) {
				t.Errorf("%s, seed %d: %s after %s at step %d: %s", name, seed, w.Status.Phase, took, w.Status.Step, w.Status.Reason)
			}
		}
	}
}

// The retries of a canary whose workloads are replaced are no fault of its version.
func TestNoGoodCanaryIsRolledBack(t *testing.T) {
	for seed := range uint64(200) {
		w := randomWorld(seed)
		w.planted = func(r request) request {
			r.drained = seed%2 == 0 && w.random.IntN(5) == 0
			return r
		}
		// One percent of ten requests a second, of which 5 % fail anyway, may take more than an hour to tell.
		for range 2 {
			w.began = w.Now
			w.run()
		}
		if w.Status.Phase != Complete {
			t.Errorf("seed %d: %s at step %d: %s", seed, w.Status.Phase, w.Status.Step, w.Status.Reason)
		}
	}
}

func TestAStepWaitsForASilentClusterThatHasSentRequests(t *testing.T) {
	w := newWorld(cart(10), 1)
	w.clusters = []model.ClusterName{"eu", "us"}
	w.decide()
	w.pass()
	w.silent = []model.ClusterName{"us", "without-clients"}
	if w.run(); w.Status.Phase != Running {
		t.Errorf("while us is silent: %+v", w.Status)
	}
	w.silent, w.began = w.silent[1:], w.Now
	if w.run(); w.Status.Phase != Complete {
		t.Errorf("when us is back: %+v", w.Status)
	}
}

func TestRetriesOfOneServiceBelongToTheClusterThatFailed(t *testing.T) {
	p := cart(10)
	p.Spec.Stable, p.Spec.Canary = &policy.BackendReference{Name: "cart", Clusters: []string{"eu"}}, policy.BackendReference{Name: "cart", Clusters: []string{"us"}}
	to := func(c model.ClusterName) model.CallPair {
		return model.CallPair{Service: "shop/cart", CallerCluster: "eu", ServingCluster: c}
	}
	traffic := func(n uint64) Traffic {
		return Traffic{
			Calls: []model.PairCalls{{CallPair: to("eu"), Calls: model.Calls{Requests: 9 * n}}, {CallPair: to("us"), Calls: model.Calls{Requests: n}}},
			Outcomes: []model.OutcomeCount{
				{Outcome: model.Outcome{CallPair: to(""), Reason: model.OutcomeRetried}, Count: model.Count(n / 2)},
				{Outcome: model.Outcome{CallPair: to("us"), Reason: model.OutcomeError, Inbound: true}, Count: model.Count(n / 2)},
			},
		}
	}
	totals, _ := Totals{}.With(traffic(100))
	// The second totals are those of an agent that has restarted.
	for n, want := range map[uint64]string{120: "{{20 0 0 0 10} {180 0 0 0 0}}", 10: "{{10 0 0 0 5} {90 0 0 0 0}}"} {
		if _, since := totals.With(traffic(n)); fmt.Sprint(LookAt(p, since).Sum()) != want {
			t.Errorf("at %d requests: got %v, want %s", n, LookAt(p, since).Sum(), want)
		}
	}
}

func TestResponsesOfTheClientsProxyAreNoErrorsOfAVersion(t *testing.T) {
	local, served := model.CallPair{Service: "shop/cart"}, model.CallPair{Service: "shop/cart", ServingCluster: "eu"}
	got := LookAt(cart(10), Traffic{
		Calls: []model.PairCalls{
			{CallPair: served, Calls: model.Calls{Requests: 100, ServerErrors: 1, ClientErrors: 2}},
			{CallPair: local, Calls: model.Calls{Requests: 50, ServerErrors: 30, ClientErrors: 20}},
		},
		Outcomes: []model.OutcomeCount{
			{Outcome: model.Outcome{CallPair: local, Reason: model.OutcomeInjected}, Count: 35},
			{Outcome: model.Outcome{CallPair: local, Reason: model.OutcomeNoRoute}, Count: 15},
		},
	}).Sum().Stable
	if want := (Counts{Calls: 100, Failed: 1, Rejected: 2}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestUndoNeedsAStableVersion(t *testing.T) {
	for ready, refused := range map[string]bool{"cart-next": true, "cart cart-next": false, "": false} {
		s := Situation{Rollout: cart(10)}
		err := s.CheckUndo(func(b policy.BackendReference) bool { return slices.Contains(strings.Fields(ready), b.Name) })
		if (err != nil) != refused {
			t.Errorf("with %q ready: %v", ready, err)
		}
	}
}

func TestDivertedAttemptsCountAgainstTheirVersion(t *testing.T) {
	p := cart(10)
	p.Spec.Stable = &policy.BackendReference{Name: "cart", Clusters: []string{"eu"}}
	p.Spec.Canary = policy.BackendReference{Name: "cart", Clusters: []string{"us"}}
	stable := model.CallPair{Service: "shop/cart", CallerCluster: "eu", ServingCluster: "eu"}
	canary := model.CallPair{Service: "shop/cart", CallerCluster: "eu", ServingCluster: "us"}
	got := LookAt(p, Traffic{
		Calls: []model.PairCalls{
			{CallPair: stable, Calls: model.Calls{Requests: 90}}, {CallPair: canary, Calls: model.Calls{Requests: 10}},
		},
		Outcomes: []model.OutcomeCount{
			{Outcome: model.Outcome{CallPair: canary, Reason: model.OutcomeDiverted, Inbound: true}, Count: 8},
		},
	}).Sum()
	if got.Canary.Retried != 8 || got.Stable.Retried != 0 {
		t.Errorf("got %+v, want 8 retries of the canary", got)
	}
}
