package policies

import (
	"os"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/gitopstest"
	"github.com/hanse-mesh/hanse/internal/kubeclient/kubetest"
)

func expectHealth(t *testing.T, when string, u *unstructured.Unstructured, flux, argo string) {
	t.Helper()
	expect(t, when+", Flux", gitopstest.Flux(t, u), flux)
	expect(t, when+", Argo CD", gitopstest.ArgoCD(t, u), argo)
}

func TestHealthInFluxAndArgoCD(t *testing.T) {
	c := newCluster(t)
	objects := c.Resource(rules).Namespace("shop")
	read := func() *unstructured.Unstructured {
		return fixture.Must(objects.Get(t.Context(), "a", metav1.GetOptions{}))
	}
	edit := func() {
		u := read()
		u.SetGeneration(u.GetGeneration() + 1)
		fixture.Must(objects.Update(t.Context(), u, metav1.UpdateOptions{}))
		c.await(c.keeper.changed)
		expectHealth(t, "edited", read(), "InProgress", "Progressing: waiting for the Hanse agent")
	}
	const waits, invalid, cutOff = ": not yet applied by: cluster eu", ": spec.to: is wrong", ": no federation node"
	for _, step := range []struct {
		when       string
		change     func()
		flux, argo string
	}{
		{"pending", func() { c.nodes.follow[0].Index = 10; c.rule("shop/a") }, "InProgress" + waits, "Progressing" + waits},
		{"applied", func() { c.nodes.follow[0].Index = 1e9 }, "Current", "Healthy: all affected proxies"},
		{"rejected", func() {
			c.nodes.refused["a"] = model.PolicyObjectResult{Refused: model.ObjectInvalid, Message: invalid[2:]}
			edit()
		}, "Failed" + invalid, "Degraded" + invalid},
		{"fixed", func() { delete(c.nodes.refused, "a"); edit() }, "Current", "Healthy"},
		{"restarted without nodes", func() { c.nodes.down = errDown; c.restart() }, "Current", "Healthy"},
		{"edited without nodes", edit, "InProgress" + cutOff, "Progressing" + cutOff},
		{"nodes are back", func() { c.nodes.down = nil }, "Current", "Healthy"},
	} {
		step.change()
		for range tolerated {
			c.round()
		}
		expectHealth(t, step.when, read(), step.flux, step.argo)
	}
}

// Helm does not upgrade CRDs, so an agent can meet those of 0.3.0.
func TestAPrunedObservedGenerationIsNotWrittenAgain(t *testing.T) {
	applied := &verdict{generation: 2, programmed: true}
	stored := objectStatus{}.after(applied, metav1.NewTime(start))
	for observed, want := range map[int64]bool{2: true, 0: true, -1: false, 1: false} {
		stored.ObservedGeneration = observed
		if got := stored.after(applied, metav1.Now()).equal(stored); got != want {
			t.Errorf("with observedGeneration %d, equal is %t", observed, got)
		}
	}
}

func TestArgoCDChecksEveryKind(t *testing.T) {
	for _, k := range policy.ObjectKinds() {
		u := &unstructured.Unstructured{Object: map[string]any{"apiVersion": "policy.hanse.dev/v1", "kind": string(k.Kind)}}
		expect(t, string(k.Kind), gitopstest.ArgoCD(t, u), "Progressing")
	}
}

// Only a real API server applies the default status, and prunes fields that a CRD lacks. All kinds share the schema of the status.
func TestHealthWithARealAPIServer(t *testing.T) {
	server := kubetest.Start(t)
	server.Define(fixture.Must(os.ReadFile("../../../deploy/helm/hanse/crds/policy.hanse.dev_exportrules.yaml")), policy.ObjectVersion)
	keeper := New(Config{Client: fixture.Must(dynamic.NewForConfig(server.Config))})
	objects := keeper.cfg.Client.Resource(rules).Namespace("default")
	apply := func(to string) *unstructured.Unstructured {
		manifest := "{apiVersion: policy.hanse.dev/v1, kind: ExportRule, metadata: {name: a}, spec: {from: [eu], to: [" + to + "]}}"
		return fixture.Must(objects.Patch(t.Context(), "a", types.ApplyPatchType, []byte("---\n"+manifest), metav1.PatchOptions{FieldManager: "test"}))
	}
	decide := func(u *unstructured.Unstructured, v verdict) *unstructured.Unstructured {
		o := readObject(u)
		v.generation = o.generation
		if err := keeper.write(t.Context(), change{keeper.kindOf("ExportRule"), o, o.status.after(&v, metav1.Now())}); err != nil {
			t.Fatal(err)
		}
		return fixture.Must(objects.Get(t.Context(), "a", metav1.GetOptions{}))
	}
	u := apply("us")
	expectHealth(t, "new", u, "InProgress", "Progressing")
	expectHealth(t, "applied", decide(u, verdict{programmed: true}), "Current", "Healthy")
	u = apply("ap")
	expectHealth(t, "edited", u, "InProgress", "Progressing")
	expectHealth(t, "rejected", decide(u, verdict{result: model.PolicyObjectResult{Refused: model.ObjectNotPermitted}}), "Failed", "Degraded")
}
