package policies

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
)

func expect(t *testing.T, what, got, want string) {
	t.Helper()
	if !strings.HasPrefix(got, want) || want == "" && got != "" {
		t.Errorf("%s: %q, want %q", what, got, want)
	}
}

func TestStatusTellsWhatBecameOfAnObject(t *testing.T) {
	c := newCluster(t)
	c.nodes.refused["bad"] = model.PolicyObjectResult{Refused: model.ObjectInvalid, Message: "spec.to: is wrong"}
	c.nodes.follow = []model.ClusterFollows{following("eu", 10), following("us", 1e9)}
	c.nodes.follow[0].Waiting, c.nodes.follow[0].Envoys = 2, []string{"web-1: refuses it"}
	c.rule("shop/good")
	c.rule("shop/bad")
	c.round()
	if s := c.last(); len(c.nodes.told) != 1 || len(s.Objects) != 2 || len(s.Complete) != len(policy.ObjectKinds()) || s.Cluster != "eu" {
		t.Errorf("told %+v", c.nodes.told)
	}
	expect(t, "bad", c.says("shop/bad", "Accepted"), "False Invalid 1: spec.to: is wrong")
	expect(t, "bad", c.says("shop/bad", "Programmed"), "False NotAccepted 1: ")
	c.round()
	expect(t, "good", c.says("shop/good", "Accepted"), "True Accepted 1: ")
	expect(t, "good, not followed", c.says("shop/good", "Programmed"), "False Pending 1: not yet applied by: cluster eu: 2 Envoys (web-1: refuses it)")
	c.nodes.follow = []model.ClusterFollows{following("eu", 1e9)}
	c.round()
	expect(t, "good, followed", c.says("shop/good", "Programmed"), "True Programmed 1: ")
	if c.writes(); len(c.nodes.told) != 1 {
		t.Errorf("the same objects were sent %d times", len(c.nodes.told))
	}
	for range 3 {
		c.round()
	}
	if n := c.writes(); n != 0 {
		t.Errorf("%d writes of what is as it should be", n)
	}
}

// An agent that has just started finds the conditions as it would write them, also while a cluster does not answer that did then.
func TestARestartWritesNothing(t *testing.T) {
	c := newCluster(t)
	for i := range 1000 {
		c.rule(fmt.Sprintf("shop-%d/a-%d", i%10, i))
	}
	for range 1000/writesPerRound + 2 {
		c.round()
	}
	if n := c.writes(); n != 1000 {
		t.Errorf("%d writes for 1,000 objects", n)
	}
	expect(t, "one", c.says("shop-7/a-997", "Programmed"), "True")
	c.nodes.follow = []model.ClusterFollows{{Cluster: "eu", Silent: true}}
	c.restart()
	c.writes()
	for range 3 {
		c.round()
	}
	if n := c.writes(); n != 0 || len(c.nodes.told) != 2 {
		t.Errorf("%d writes after %d sets", n, len(c.nodes.told))
	}
}

func TestWithoutNodesTheLastVerdictStands(t *testing.T) {
	c := newCluster(t)
	c.rule("shop/old")
	c.round()
	c.round()
	c.nodes.down = errDown
	c.rule("shop/new")
	c.round()
	expect(t, "after one failure", c.says("shop/new", "Accepted"), "")
	for range 3 {
		c.round()
	}
	expect(t, "new", c.says("shop/new", "Accepted"), "Unknown Unreachable 1: no federation node")
	expect(t, "old", c.says("shop/old", "Accepted"), "True")
	if len(c.keeper.cfg.Problems.Registry().Texts()) != 1 {
		t.Errorf("problems are %q", c.keeper.cfg.Problems.Registry().Texts())
	}
	c.nodes.down = nil
	c.round()
	c.round()
	expect(t, "new, later", c.says("shop/new", "Accepted"), "True")
	if len(c.keeper.cfg.Problems.Registry().Texts()) != 0 {
		t.Errorf("problems are still %q", c.keeper.cfg.Problems.Registry().Texts())
	}
}

func TestOnlyDeletedObjectsAreGone(t *testing.T) {
	c := newCluster(t)
	gone := func(what string, complete bool, want ...string) {
		t.Helper()
		c.round()
		var got []string
		for _, o := range c.last().Deleted {
			got = append(got, o.Namespace+"/"+o.Name)
		}
		if has := slices.Contains(c.last().Complete, "ExportRule"); has != complete || !slices.Equal(got, want) {
			t.Errorf("%s: complete %t, deleted %q; want %t, %q", what, has, got, complete, want)
		}
	}
	c.rule("shop/a")
	c.rule("shop/b")
	gone("an old definition", true)
	c.remove("shop/a")
	gone("one deleted", true, "shop/a")

	// The definition goes, and its objects with it.
	if err := c.Resource(definitions).Delete(t.Context(), "exportrules.policy.hanse.dev", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	c.remove("shop/b")
	gone("no definition", false)
	c.define(policy.KindExportRule, c.clock.Now())
	c.rule("shop/c")
	gone("a new definition", false)
	c.rule("shop/d")
	gone("another object", false)
	c.remove("shop/c")
	gone("one deleted of a new definition", false, "shop/c")
	c.clock.Advance(settled)
	gone("the definition has settled", true)
}

// A kind without a definition keeps no other one from being read, and none of its documents is deleted.
func TestAClusterWithoutADefinition(t *testing.T) {
	c := newCluster(t)
	c.mu.Lock()
	c.gone["ratelimits"] = true
	c.mu.Unlock()
	c.rule("shop/a")
	c.restart()
	c.round()
	if s := c.last(); slices.Contains(s.Complete, "RateLimit") || !slices.Contains(s.Complete, "ExportRule") || len(s.Objects) != 1 || len(c.keeper.cfg.Problems.Registry().Texts()) != 0 {
		t.Errorf("told %+v with problems %q", s, c.keeper.cfg.Problems.Registry().Texts())
	}
}

// What others do in the federation is looked at: who changes a document finds it put back, and who grants a right finds it used.
func TestChangesOfTheFederationAreFollowed(t *testing.T) {
	c := newCluster(t)
	c.nodes.refused["b"] = model.PolicyObjectResult{Refused: model.ObjectNotPermitted, Message: "no right"}
	c.rule("shop/a")
	c.round()
	c.round()
	sets := len(c.nodes.told)
	again := func(what string, want bool) {
		t.Helper()
		c.clock.Advance(tick)
		c.keeper.round(t.Context())
		if got := len(c.nodes.told) > sets; got != want {
			t.Errorf("%s: sent again: %t", what, got)
		}
		sets = len(c.nodes.told)
	}
	again("nothing happened", false)
	c.nodes.index++
	again("somebody wrote something else", false)
	clear(c.nodes.documents)
	c.nodes.index++
	again("somebody deleted the document", true)
	c.rule("shop/b")
	again("a new object", true)
	again("nothing happened since", false)
	c.nodes.index++
	again("somebody wrote something, perhaps a right", true)
}

func TestTooManyObjects(t *testing.T) {
	var objects []outgoing
	for i := range model.MaxNamespaceObjects + 2 {
		objects = append(objects, outgoing{object{key: key{"full", fmt.Sprintf("o-%04d", i)}, created: start.Add(-time.Duration(i) * time.Second)}, "RateLimit"})
	}
	large := outgoing{object{key: key{"large", "a"}, spec: json.RawMessage(strings.Repeat(" ", model.MaxNamespaceObjectBytes+1))}, "RateLimit"}
	objects = append(objects, large, outgoing{object{key: key{"other", "a"}}, "RateLimit"})
	chosen, left := choose(objects)
	var names []string
	for _, o := range left {
		names = append(names, o.name)
	}
	if slices.Sort(names); len(chosen) != model.MaxNamespaceObjects+1 || !slices.Equal(names, []string{"a", "o-0000", "o-0001"}) {
		t.Errorf("%d are sent, and not %q", len(chosen), names)
	}
}

func TestWaitingNamesWhoIsConcerned(t *testing.T) {
	clusters := []model.ClusterFollows{following("eu", 100), following("us", 50), {Cluster: "ap", Silent: true}}
	for _, c := range []struct {
		kind string
		in   []string
		want string
	}{
		{"ExportRule", nil, "cluster us: 0 Envoys, cluster ap: its agent is not responding"},
		{"RateLimit", []string{"eu"}, ""},
		{"RateLimit", []string{"nowhere"}, ""},
	} {
		v := &verdict{kind: c.kind, result: model.PolicyObjectResult{Index: 70, Clusters: c.in}}
		if got := waiting(v, clusters); got != c.want {
			t.Errorf("%s in %q: %q, want %q", c.kind, c.in, got, c.want)
		}
	}
}

func TestStatusThatCannotBeWritten(t *testing.T) {
	c := newCluster(t)
	refusing := true
	c.PrependReactor("patch", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
		return refusing, nil, apierrors.NewForbidden(a.GetResource().GroupResource(), "a", errors.New("no role"))
	})
	c.rule("shop/a")
	c.round()
	c.round()
	if p := c.keeper.cfg.Problems.Registry().Texts(); len(p) != 1 || !strings.Contains(p[0], "grant the agent the verb patch") || len(c.nodes.told) != 1 {
		t.Errorf("problems are %q after %d sets", p, len(c.nodes.told))
	}
	refusing = false
	c.round()
	expect(t, "later", c.says("shop/a", "Accepted"), "True")
	if p := c.keeper.cfg.Problems.Registry().Texts(); len(p) != 0 {
		t.Errorf("problems are %q", p)
	}
}

// A running Keeper sends what changes by itself, and ends with its context.
func TestAKeeperRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		c.rule("shop/a")
		k := New(Config{Cluster: "eu", Client: c, Federation: c.nodes, Problems: problems.Standalone(clock.Real{}), Clock: clock.Real{}, Logger: slog.New(slog.DiscardHandler)})
		ctx, cancel := context.WithTimeout(t.Context(), 2*tick)
		defer cancel()
		if err := k.Run(ctx); !errors.Is(err, context.DeadlineExceeded) || len(c.last().Objects) != 1 {
			t.Errorf("sent %+v: %v", c.last(), err)
		}
	})
}

// Which requests a policy does not cover depends on other documents, such as routes, which may be written anywhere.
func TestTheStatusNamesRequestsThatAreNotCovered(t *testing.T) {
	c := newCluster(t)
	limits := newKind(policy.ObjectKind{Kind: policy.KindRateLimit}).resource
	c.create(limits, "shop", "busy", map[string]any{"apiVersion": "policy.hanse.dev/v1", "kind": "RateLimit", "spec": map[string]any{}}, start)
	c.await(func() bool {
		c.keeper.mu.Lock()
		defer c.keeper.mu.Unlock()
		return len(c.keeper.kindOf("RateLimit").objects) == 1
	})
	for _, uncovered := range [][]string{nil, {"HTTPRoute/r diverts requests past it"}, nil} {
		c.nodes.uncovered = uncovered
		c.nodes.index++
		for range 4 {
			c.round()
		}
		want := ""
		if uncovered != nil {
			want = "True RequestsNotCovered 1: " + uncovered[0]
		}
		expect(t, "programmed", c.saysOf(limits, "shop/busy", "Programmed"), "True")
		expect(t, "bypassed", c.saysOf(limits, "shop/busy", "Bypassed"), want)
	}
}

func TestARejectedObjectIsAProblemUntilItIsAcceptedOrDeleted(t *testing.T) {
	c := newCluster(t)
	expect := func(want ...string) {
		t.Helper()
		c.clock.Advance(tick)
		if c.round(); !slices.Equal(c.keeper.cfg.Problems.Registry().Texts(), want) {
			t.Errorf("problems are %q, want %q", c.keeper.cfg.Problems.Registry().Texts(), want)
		}
	}
	for _, name := range []string{"a", "b"} {
		c.nodes.refused[name] = model.PolicyObjectResult{Refused: model.ObjectNotPermitted, Message: "no right"}
		c.rule("shop/" + name)
	}
	const a, b = "ExportRule shop/a is not in force as written: no right", "ExportRule shop/b is not in force as written: no right"
	expect(a, b)
	c.remove("shop/a")
	expect(b)
	clear(c.nodes.refused)
	c.nodes.index++
	expect()
}
