package driver

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/rollout"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/problems"
)

// group is the replicated state of a federation, and callers whose calls are divided as its route says.
type group struct {
	t       *testing.T
	clock   *clock.Fake
	leading atomic.Bool
	// failing is the share of the canary's calls that fail, in percent.
	failing atomic.Int32

	mu      sync.Mutex
	state   *state.State
	changed chan struct{}
	calls   map[string]model.Calls
	passed  time.Time
}

func newGroup(t *testing.T) *group {
	start := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	g := &group{t: t, clock: clock.NewFake(start), state: state.New(nil), changed: make(chan struct{}), calls: map[string]model.Calls{}, passed: start}
	g.leading.Store(true)
	node := model.Node{Name: "n1", RaftAddress: "n1:1", GRPCAddress: "n1:2", CommandMax: model.CurrentVersion}
	token := model.Token{ID: "t1", Kind: model.TokenOperator, SecretHash: make([]byte, 32)}
	if _, err := g.Write(t.Context(), state.Entry{Command: state.InitFederation{Name: "acme", Root: []byte("root"), Node: node, OperatorToken: token}}); err != nil {
		t.Fatal(err)
	}
	return g
}

func (g *group) IsLeader() bool { return g.leading.Load() }

func (g *group) Watch() (*state.View, <-chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.state.View(), g.changed
}

func (g *group) Write(_ context.Context, e state.Entry) (state.Result, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	e, err := g.state.View().Versioned(e)
	if err != nil {
		return state.Result{}, err
	}
	e.At = g.clock.Now()
	r := g.state.Apply(g.state.View().Index+1, e)
	close(g.changed)
	g.changed = make(chan struct{})
	return r, r.Err
}

func (g *group) put(kind policy.Kind, name, spec string) {
	g.t.Helper()
	if _, err := g.Write(g.t.Context(), state.Entry{Command: state.PutPolicy{Kind: string(kind), Name: name, JSON: fmt.Appendf(nil, `{"name":%q,"spec":%s}`, name, spec)}}); err != nil {
		g.t.Fatal(err)
	}
}

// CallsTo tells of 100 calls a second.
func (g *group) CallsTo(_ context.Context, service model.ServiceKey) rollout.Traffic {
	weight := g.weight()
	g.mu.Lock()
	defer g.mu.Unlock()
	made := uint64(g.clock.Now().Sub(g.passed)/time.Second) * 100
	g.passed = g.clock.Now()
	canary := model.Calls{Requests: made * weight / 100, ServerErrors: made * weight / 100 * uint64(g.failing.Load()) / 100}
	g.calls["shop/cart-next"] = g.calls["shop/cart-next"].Plus(canary)
	g.calls["shop/cart"] = g.calls["shop/cart"].Plus(model.Calls{Requests: made - canary.Requests})
	name := service.Namespace + "/" + service.Name
	return rollout.Traffic{Calls: []model.PairCalls{{CallPair: model.CallPair{Service: name, Caller: "shop/web"}, Calls: g.calls[name]}}}
}

// weight returns the canary's share by the route.
func (g *group) weight() uint64 {
	var route policy.HTTPRoute
	v, _ := g.Watch()
	text := v.Object(model.Ref{Kind: string(policy.KindHTTPRoute), Name: "cart"})
	if json.Unmarshal(text, &route) != nil || len(route.Spec.Rules) == 0 {
		return 0
	}
	return uint64(route.Spec.Rules[0].BackendRefs[1].Share())
}

func (g *group) status() rollout.Status {
	v, _ := g.Watch()
	s, err := rollout.Read(v.Object(rollout.Ref("cart")))
	if err != nil {
		g.t.Error(err)
	}
	if s == nil {
		return rollout.Status{}
	}
	return *s
}

// lead runs a driver until the test or the returned function ends it.
func (g *group) lead() (stop func()) {
	d := New(Config{Consensus: g, Calls: g.CallsTo, Policies: policiesOf, Problems: problems.Standalone(g.clock), Clock: g.clock, Logger: slog.New(slog.DiscardHandler)})
	return fixture.Start(g.t.Context(), g.t, d.Run)
}

// until lets time pass until a condition holds, and returns how much it was.
func (g *group) until(what string, holds func(rollout.Status) bool) time.Duration {
	g.t.Helper()
	began := g.clock.Now()
	for range 2000 {
		synctest.Wait()
		if s := g.status(); holds(s) {
			return g.clock.Now().Sub(began)
		}
		g.clock.Advance(time.Second)
	}
	g.t.Fatalf("never %s: %+v", what, g.status())
	return 0
}

const twoSteps = `{"service":{"namespace":"shop","name":"cart"},"canary":{"name":"cart-next"},"steps":[{"weight":10,"hold":"1m"},{"weight":50,"hold":"1m"}]}`

func in(p rollout.Phase) func(rollout.Status) bool {
	return func(s rollout.Status) bool { return s.Phase == p }
}

func TestAGoodCanaryGetsAllCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.lead()
		g.put(policy.KindRollout, "cart", twoSteps)
		if took := g.until("complete", in(rollout.Complete)); took < 2*time.Minute {
			t.Errorf("two steps of a minute took %s", took)
		}
		if w := g.weight(); w != 100 {
			t.Errorf("the canary has %d %%", w)
		}
	})
}

func TestABadCanaryLosesItsCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.lead()
		g.failing.Store(50)
		g.put(policy.KindRollout, "cart", twoSteps)
		if took := g.until("rolled back", in(rollout.RolledBack)); took > time.Minute {
			t.Errorf("it took %s", took)
		}
		if s := g.status(); s.Step != 0 || g.weight() != 0 {
			t.Errorf("%+v, and the canary has %d %%", s, g.weight())
		}
	})
}

// Another leader goes on from the same step, and watches it for its whole time: it has seen nothing yet, and its clock may differ.
func TestAnotherLeaderSkipsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		stop := g.lead()
		g.put(policy.KindRollout, "cart", twoSteps)
		g.until("at the second step", func(s rollout.Status) bool { return s.Step == 1 })
		stop()
		g.clock.Advance(5 * time.Hour)
		g.lead()
		if took := g.until("complete", in(rollout.Complete)); took < time.Minute {
			t.Errorf("the second leader watched the step for %s", took)
		}
	})
}

// Nodes that do not lead do nothing.
func TestAFollowerWritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.leading.Store(false)
		g.lead()
		g.put(policy.KindRollout, "cart", twoSteps)
		began := g.clock.Now()
		g.until("a while later", func(s rollout.Status) bool { return s.Phase != "" || g.clock.Now().Sub(began) > time.Minute })
		if s := g.status(); s.Phase != "" {
			t.Errorf("%+v", s)
		}
	})
}

func TestTheStatusGoesWithItsRollout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.lead()
		g.put(policy.KindRollout, "cart", twoSteps)
		g.until("begun", in(rollout.Running))
		if _, err := g.Write(t.Context(), state.Entry{Command: state.DeletePolicy{Kind: string(policy.KindRollout), Name: "cart"}}); err != nil {
			t.Fatal(err)
		}
		g.until("forgotten", in(""))
		if w := g.weight(); w != 10 {
			t.Errorf("the canary has %d %%: calls must stay where they are", w)
		}
	})
}

func policiesOf(v *state.View) policy.Set { return policy.Set{}.Sync(maps.Collect(v.Documents.All())) }

// frozen is a group whose writes never return.
type frozen struct{ *group }

func (frozen) Write(ctx context.Context, _ state.Entry) (state.Result, error) {
	<-ctx.Done()
	return state.Result{}, ctx.Err()
}

func TestAWriteThatHangsIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		g.put(policy.KindRollout, "cart", twoSteps)
		d := New(Config{Consensus: frozen{g}, Policies: policiesOf, Problems: problems.Standalone(g.clock), Clock: g.clock})
		fixture.Start(t.Context(), t, d.Run)
		time.Sleep(2 * time.Minute)
		if got := fmt.Sprint(d.Problems.List()); !strings.Contains(got, "next step of rollout cart") {
			t.Errorf("problems: %s", got)
		}
	})
}
