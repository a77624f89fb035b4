package rollout

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// cart is a rollout of shop/cart-next over some steps, a minute each.
func cart(weights ...int32) policy.Rollout {
	p := policy.Rollout{Name: "cart", Spec: policy.RolloutSpec{
		Service: policy.RolloutService{Namespace: "shop", Name: "cart"}, Canary: policy.BackendReference{Name: "cart-next"},
	}}
	for _, w := range weights {
		p.Spec.Steps = append(p.Spec.Steps, policy.RolloutStep{Weight: w, Hold: "1m"})
	}
	return p
}

// world is a federation with callers of the service, and its leader's decisions.
type world struct {
	Situation
	random *rand.Rand
	// calls is the number of calls a second.
	calls int
	// canary and stable are the shares of calls that fail at a time.
	canary, stable func(passed time.Duration) float64
	began          time.Time
	// clusters send the requests in turn. planted, if set, changes what becomes of a request to the canary.
	clusters []model.ClusterName
	planted  func(request) request
	silent   []model.ClusterName
}

// request is the fate of a request from the cluster with an index. denied stands for a gRPC request, which gets the HTTP status 200.
type request struct {
	from                                                               int
	canary, failed, invalid, denied, slow, cancelled, retried, drained bool
}

// counted returns what Envoys count of n such requests.
func (r request) counted(from model.ClusterName, n uint64) Traffic {
	times := func(is bool) uint64 { return map[bool]uint64{true: n}[is] }
	pair := model.CallPair{Service: map[bool]string{false: "shop/cart", true: "shop/cart-next"}[r.canary], CallerCluster: from}
	c := model.Calls{Requests: times(!r.cancelled), Cancelled: times(r.cancelled), ServerErrors: times(r.failed), ClientErrors: times(r.invalid)}
	c.Latency[len(c.Latency)-1] = times(r.slow)
	return Traffic{Calls: []model.PairCalls{{CallPair: pair, Calls: c}}, Outcomes: []model.OutcomeCount{
		{Outcome: model.Outcome{CallPair: pair, Reason: model.OutcomeRejected}, Count: model.Count(times(r.denied))},
		{Outcome: model.Outcome{CallPair: pair, Reason: model.OutcomeRetried}, Count: model.Count(times(r.retried || r.drained))},
		{Outcome: model.Outcome{CallPair: pair, Reason: model.OutcomeNotReady, Inbound: true}, Count: model.Count(times(r.drained))},
	}}
}

const lookEvery = 5 * time.Second

func newWorld(p policy.Rollout, seed uint64) *world {
	began := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	never := func(time.Duration) float64 { return 0 }
	return &world{
		Situation: Situation{Rollout: p, Now: began, Ahead: func() string { return "" }, Differences: func() []string { return nil }}, random: rand.New(rand.NewPCG(seed, 0)), calls: 100, canary: never, stable: never, began: began,
		clusters: []model.ClusterName{"eu"},
	}
}

// decide carries out what is to be done.
func (w *world) decide() {
	if d, do := Next(w.Situation); do {
		w.do(d)
	}
}

func (w *world) do(d Decision) {
	if w.Status == nil || d.Status.Since != w.Status.Since {
		w.Seen, w.Watched = w.Seen.NextStep(), 0
	}
	w.Status, w.Route = &d.Status, d.Route
}

// pass lets callers call for a time between two looks.
func (w *world) pass() {
	// Requests that are alike are counted together, for speed.
	alike, t := map[request]uint64{}, Traffic{Silent: w.silent}
	for range int(lookEvery / time.Second) {
		for i := range w.calls {
			alike[w.send(i%len(w.clusters))]++
		}
		w.Now = w.Now.Add(time.Second)
	}
	for r, n := range alike {
		if from := w.clusters[r.from]; !slices.Contains(w.silent, from) {
			t = t.Plus(r.counted(from, n))
		}
	}
	w.Seen, w.Watched = w.Seen.Add(w.Rollout, w.Status.Weight, t), w.Watched+lookEvery
}

func (w *world) send(from int) request {
	r, fails := request{from: from, canary: w.random.Int32N(100) < w.Status.Weight}, w.stable
	if r.canary {
		fails = w.canary
	}
	if r.failed = w.random.Float64() < fails(w.Now.Sub(w.began)); r.canary && w.planted != nil {
		return w.planted(r)
	}
	return r
}

// run lets a rollout go on until it ends or waits, and returns the time that it took.
func (w *world) run() time.Duration {
	for w.decide(); w.Status.Phase == Running && w.Now.Sub(w.began) < time.Hour; w.decide() {
		w.pass()
	}
	return w.Now.Sub(w.began)
}

func always(share float64) func(time.Duration) float64 {
	return func(time.Duration) float64 { return share }
}

// dying is the share of calls that fail while a region dies: many for some seconds, then those that a smaller federation cannot take.
func dying(at time.Duration) func(time.Duration) float64 {
	return func(passed time.Duration) float64 {
		switch since := passed - at; {
		case since < 0:
			return 0
		case since < 4*time.Second:
			return 0.3
		default:
			return 0.002
		}
	}
}

// A canary is judged by the errors that callers see: each row is tried with many seeds.
func TestCanariesAreJudgedByTheirErrors(t *testing.T) {
	const seeds = 100
	for name, c := range map[string]struct {
		weights        []int32
		hold           policy.Duration
		canary, stable func(time.Duration) float64
		want           Phase
		// most is the largest share that a canary may have got, and longest the time until the end; 0 is any.
		most    int32
		longest time.Duration
	}{
		"half of the calls fail":           {[]int32{10, 50}, "1m", always(0.5), always(0), RolledBack, 10, 30 * time.Second},
		"2 % fail":                         {[]int32{1, 10, 25, 50}, "1m", always(0.02), always(0), RolledBack, 25, 0},
		"2 % fail in short steps":          {[]int32{1, 10, 25, 50}, "20s", always(0.02), always(0), RolledBack, 25, 0},
		"as good as stable":                {[]int32{1, 10, 25, 50}, "1m", always(0), always(0), Complete, 0, 0},
		"as bad as stable":                 {[]int32{1, 10, 25, 50}, "1m", always(0.05), always(0.05), Complete, 0, 0},
		"as good while a region dies":      {[]int32{1, 10, 25, 50}, "1m", dying(90 * time.Second), dying(90 * time.Second), Complete, 0, 0},
		"as good while all get worse":      {[]int32{10, 50}, "1m", dying(time.Second), dying(time.Second), Complete, 0, 0},
		"bad after a good while":           {[]int32{10}, "1m", func(d time.Duration) float64 { return map[bool]float64{true: 0.5}[d > 50*time.Second] }, always(0), RolledBack, 10, 80 * time.Second},
		"as bad as stable, up to 100 %":    {[]int32{50, 100}, "10s", always(0.05), always(0.05), Complete, 0, 0},
		"bad only at 100 %":                {[]int32{50, 100}, "1m", func(d time.Duration) float64 { return map[bool]float64{true: 0.3}[d > time.Minute] }, always(0), RolledBack, 100, 0},
		"better than stable":               {[]int32{10, 50}, "1m", always(0), always(0.1), Complete, 0, 0},
		"all calls at once, and half fail": {[]int32{100}, "1m", always(0.5), always(0), RolledBack, 100, 30 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			var most int32
			var longest time.Duration
			for seed := range uint64(seeds) {
				p := cart(c.weights...)
				for i := range p.Spec.Steps {
					p.Spec.Steps[i].Hold = c.hold
				}
				w := newWorld(p, seed)
				w.canary, w.stable = c.canary, c.stable
				took := w.run()
				if w.Status.Phase != c.want {
					t.Fatalf("seed %d: %s after %s at step %d: %s", seed, w.Status.Phase, took, w.Status.Step, w.Status.Reason)
				}
				most, longest = max(most, c.weights[w.Status.Step]), max(longest, took)
			}
			t.Logf("largest share %d %%, longest %s", most, longest)
			if c.most > 0 && most > c.most || c.longest > 0 && longest > c.longest {
				t.Errorf("a canary got %d %%, and one took %s", most, longest)
			}
		})
	}
}

// shares returns the weights of a route's first rule, by backend.
func shares(t interface{ Fatalf(string, ...any) }, d policy.Document) map[string]int32 {
	r, ok := d.Policy.(*policy.HTTPRoute)
	if !ok {
		t.Fatalf("%s %s is no HTTPRoute", d.Kind, d.Name())
	}
	out := map[string]int32{}
	for _, b := range r.Spec.Rules[len(r.Spec.Rules)-1].BackendRefs {
		out[b.Name] = *b.Weight
	}
	return out
}

// Law: whatever operators and others do, the route has the share that the status says, unless the rollout is blocked. Then it changes nothing until it is
// started again. By itself it goes from step to step, or back to none.
func TestLawTheRouteHasTheSharesOfTheStatus(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(cart(1, 10, 50), rapid.Uint64().Draw(t, "seed"))
		w.canary = always(rapid.SampledFrom([]float64{0, 0, 0.5}).Draw(t, "errors"))
		w.decide()
		for range rapid.IntRange(0, 40).Draw(t, "events") {
			before, edited := *w.Status, false
			switch rapid.IntRange(0, 9).Draw(t, "event") {
			case 0:
				a := rapid.SampledFrom([]Action{Start, Pause, Promote, Finish, Abort, Undo}).Draw(t, "action")
				if d, err := Act(w.Situation, a, "ann"); err == nil {
					w.do(d)
				}
			case 1:
				w.Route, edited = weighted(w.Route, 33), before.Phase == Running || before.Phase == Paused
				w.decide()
			default:
				w.pass()
				w.decide()
				if before.Phase != w.Status.Phase && before.Phase != Running && before.Phase != Paused {
					t.Fatalf("%s became %s by itself", before.Phase, w.Status.Phase)
				}
				if w.Status.Weight > before.Weight && w.Status.Step != before.Step+1 && w.Status.Phase != Complete {
					t.Fatalf("from %+v to %+v", before, w.Status)
				}
			}
			if edited && w.Status.Phase != Blocked {
				t.Fatalf("another one's shares were overwritten: %+v", w.Status)
			}
			if got := shares(t, w.Route); w.Status.Phase == Running || w.Status.Phase == Paused {
				if got["cart-next"] != w.Status.Weight || got["cart"] != 100-w.Status.Weight {
					t.Fatalf("%+v, and the route divides %v", w.Status, got)
				}
			}
		}
	})
}

// weighted returns a route with another share for the second backend.
func weighted(d policy.Document, weight int32) policy.Document {
	_, rules, next, _ := open(d)
	rules[0][1].Weight = &weight
	return next
}

// A canary without calls never gets more: nobody knows whether it is good.
func TestAStepWaitsForCalls(t *testing.T) {
	w := newWorld(cart(10, 50), 1)
	w.calls = 0
	w.run()
	if w.Status.Phase != Running || w.Status.Step != 0 {
		t.Errorf("after an hour without a call: %+v", w.Status)
	}
	w.calls = 2
	w.began = w.Now
	if w.run(); w.Status.Phase != Complete {
		t.Errorf("with two calls a second: %+v", w.Status)
	}
}

// A share that leads nowhere is not counted by anybody, but missed.
func TestACanaryThatCannotBeCalledLosesItsShare(t *testing.T) {
	w := newWorld(cart(10), 1)
	w.decide()
	w.Seen = w.Seen.Add(w.Rollout, 10, Traffic{Calls: []model.PairCalls{{CallPair: model.CallPair{Service: "shop/cart"}, Calls: model.Calls{Requests: 2000}}}})
	if w.decide(); w.Status.Phase != Running {
		t.Errorf("before the callers can have heard of the share: %+v", w.Status)
	}
	w.Watched = arrival
	rule := &w.Route.Policy.(*policy.HTTPRoute).Spec.Rules[0]
	rule.SessionPersistence = &policy.SessionPersistence{}
	if w.decide(); w.Status.Phase != Running {
		t.Errorf("all sticky clients may be with the stable version: %+v", w.Status)
	}
	rule.SessionPersistence = nil
	if w.decide(); w.Status.Phase != RolledBack || !strings.Contains(w.Status.Reason, "exported") {
		t.Errorf("%+v", w.Status)
	}
}

// A route that is there keeps what else it says.
func TestARouteOfItsOwnerIsDivided(t *testing.T) {
	testers := policy.HTTPRouteRule{
		Matches:     []policy.HTTPRouteMatch{{Headers: []policy.HTTPValueMatch{{Name: "x-tester", Value: "yes"}}}},
		BackendRefs: []policy.HTTPBackendRef{{Name: "cart-next"}},
	}
	others := policy.HTTPRouteRule{BackendRefs: []policy.HTTPBackendRef{{Name: "cart"}, {Name: "cart-next"}}}
	route := func(parent string, rules ...policy.HTTPRouteRule) policy.Document {
		return policy.Document{Kind: policy.KindHTTPRoute, Policy: &policy.HTTPRoute{Name: "cart", Spec: policy.HTTPRouteSpec{
			ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: parent, Name: "cart"}}, Rules: rules,
		}}}
	}
	third := others
	third.BackendRefs = append([]policy.HTTPBackendRef{{Name: "cart-old"}}, others.BackendRefs...)
	elsewhere := others
	elsewhere.BackendRefs = append([]policy.HTTPBackendRef{}, others.BackendRefs...)
	elsewhere.BackendRefs[0].Filters = nil
	foreign := testers
	foreign.BackendRefs = []policy.HTTPBackendRef{{Namespace: "bank", Name: "fx"}}
	for name, c := range map[string]struct {
		route   policy.Document
		blocked string
	}{
		"testers have a rule of their own": {route("shop", testers, others), ""},
		"no rule has both":                 {route("shop", testers), "has no rule with both"},
		"a rule has a third backend":       {route("shop", third), "other backends"},
		"another service's":                {route("bank", others), "not apply to service shop/cart"},
		"another namespace is concerned":   {route("shop", foreign, others), "also refers to namespace bank"},
	} {
		w := newWorld(cart(10, 50), 1)
		w.Route = c.route
		w.decide()
		if blocked := w.Status.Phase == Blocked; blocked != (c.blocked != "") || !strings.Contains(w.Status.Reason, c.blocked) {
			t.Errorf("%s: %+v", name, w.Status)
			continue
		}
		if c.blocked != "" {
			if !same(w.Route, c.route) || w.Status.Weight != 0 {
				t.Errorf("%s: the route was changed", name)
			}
			continue
		}
		got := w.Route.Policy.(*policy.HTTPRoute).Spec.Rules
		if len(got) != 2 || got[0].BackendRefs[0].Weight != nil || shares(t, w.Route)["cart-next"] != 10 {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

// One service can have its new version in some clusters, and a step can limit a canary to clusters.
func TestClustersOfACanary(t *testing.T) {
	p := cart(10)
	p.Spec.Stable = &policy.BackendReference{Name: "cart", Clusters: []string{"eu", "asia"}}
	p.Spec.Canary = policy.BackendReference{Name: "cart", Clusters: []string{"us"}}
	w := newWorld(p, 1)
	w.decide()
	for i, want := range []int32{90, 10} {
		if b := w.Route.Policy.(*policy.HTTPRoute).Spec.Rules[0].BackendRefs[i]; *b.Weight != want {
			t.Errorf("clusters %v have %d %%, want %d", b.Clusters, *b.Weight, want)
		}
	}
	p = cart(10, 20)
	p.Spec.Steps[0].Clusters = []string{"us"}
	w = newWorld(p, 1)
	w.decide()
	for _, want := range []int{1, 0} {
		if got := w.Route.Policy.(*policy.HTTPRoute).Spec.Rules[0].BackendRefs[1].Clusters; len(got) != want {
			t.Errorf("at step %d the canary's clusters are %v", w.Status.Step, got)
		}
		d, err := Act(w.Situation, Promote, "ann")
		if err != nil {
			t.Fatal(err)
		}
		w.do(d)
	}
}

// A rollout whose route cannot be divided can be ended, and by nothing else brought to go on.
func TestActionsOnABlockedRollout(t *testing.T) {
	w := newWorld(cart(10, 50), 1)
	w.decide()
	foreign := policy.HTTPRoute{Name: "cart", Spec: policy.HTTPRouteSpec{
		ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: "shop", Name: "cart"}},
		Rules:      []policy.HTTPRouteRule{{BackendRefs: []policy.HTTPBackendRef{{Name: "cart"}}}},
	}}
	w.Route = policy.Document{Kind: policy.KindHTTPRoute, Policy: &foreign}
	for _, blocked := range []bool{false, true} {
		for _, a := range []Action{Start, Promote, Finish} {
			if d, err := Act(w.Situation, a, "ann"); err == nil {
				t.Errorf("%s, blocked %v: became %+v", a, blocked, d.Status)
			}
		}
		for _, a := range []Action{Abort, Undo} {
			d, err := Act(w.Situation, a, "ann")
			if err != nil || d.Status.Phase != RolledBack || d.Status.By != "ann" || !strings.Contains(d.Status.Reason, "has no rule with both") || !same(d.Route, w.Route) {
				t.Errorf("%s, blocked %v: became %+v, %v", a, blocked, d.Status, err)
			}
		}
		w.decide()
	}
}

// To start a rollout that runs changes nothing: scripts do it again.
func TestStartingTwice(t *testing.T) {
	w := newWorld(cart(10, 50), 1)
	w.decide()
	w.Now = w.Now.Add(time.Minute)
	d, err := Act(w.Situation, Start, "ann")
	if err != nil || d.Status != *w.Status || !same(d.Route, w.Route) {
		t.Errorf("%+v became %+v, %v", *w.Status, d.Status, err)
	}
}

// Another canary begins at the first step; a longer hold does not.
func TestChangesOnTheWay(t *testing.T) {
	w := newWorld(cart(1, 10, 50), 1)
	w.decide()
	d, err := Act(w.Situation, Promote, "ann")
	if err != nil {
		t.Fatal(err)
	}
	w.do(d)
	w.Rollout = cart(1, 10, 50)
	w.Rollout.Spec.Steps[1].Hold = "1h"
	if w.decide(); w.Status.Step != 1 {
		t.Errorf("a longer hold led to step %d", w.Status.Step)
	}
	w.Rollout.Spec.Canary.Name = "cart-v3"
	w.Route = policy.Document{}
	if w.decide(); w.Status.Step != 0 || shares(t, w.Route)["cart-v3"] != 1 {
		t.Errorf("another canary is at %+v", w.Status)
	}
}

// The state is what another leader goes on from.
func TestStatusSurvivesItsStorage(t *testing.T) {
	w := newWorld(cart(1, 10), 1)
	w.decide()
	got, err := Read(w.Status.Write("cart"))
	if err != nil || *got != *w.Status {
		t.Errorf("%+v became %+v, %v", w.Status, got, err)
	}
	if none, err := Read(nil); none != nil || err != nil {
		t.Errorf("nothing became %+v, %v", none, err)
	}
}
