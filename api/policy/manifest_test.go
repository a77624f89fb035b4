package policy

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

const kubectlList = `apiVersion: v1
kind: List
metadata: {resourceVersion: ""}
items:
- apiVersion: gateway.networking.k8s.io/v1
  kind: HTTPRoute
  metadata:
    annotations: {note: any text}
    creationTimestamp: "2027-01-31T12:00:00Z"
    generation: 2
    labels: {team: a}
    name: cart
    namespace: shop
  spec:
    parentRefs: [{group: "", kind: Service, name: cart}]
    rules: [{backendRefs: [{name: cart}], timeouts: {request: 0.5s}}]
  status: {parents: []}
- {apiVersion: policy.hanse.dev/v1, kind: AuthorizationPolicy, metadata: {name: closed, namespace: shop}, spec: &closed {action: Allow}}
- {apiVersion: policy.hanse.dev/v1, kind: AuthorizationPolicy, metadata: {name: closed}, spec: *closed}
- {apiVersion: policy.hanse.dev/v1, kind: AuthorizationPolicy, metadata: {name: closed, namespace: hanse-system}, spec: {action: Allow, target: {namespaces: ["*"]}}}
- {apiVersion: policy.hanse.dev/v1, kind: ImportRule, metadata: {name: all}, spec: {to: [eu], from: [us], namespaces: [shop]}}
`

func TestManifestsBecomeDocuments(t *testing.T) {
	got, _, err := ParseInNamespace("f", []byte(kubectlList), "web")
	if err != nil {
		t.Fatal(err)
	}
	want, err := ParseDocuments("f", []byte(`
- kind: HTTPRoute
  name: shop--cart
  labels: {team: a}
  spec: {parentRefs: [{kind: Service, namespace: shop, name: cart}], rules: [{backendRefs: [{name: cart}], timeouts: {request: 500ms}}]}
- {kind: AuthorizationPolicy, name: shop--closed, spec: {action: Allow, target: {namespaces: [shop]}}}
- {kind: AuthorizationPolicy, name: web--closed, spec: {action: Allow, target: {namespaces: [web]}}}
- {kind: AuthorizationPolicy, name: hanse-system--closed, spec: {action: Allow, target: {namespaces: ["*"]}}}
- {kind: ImportRule, name: all, spec: {to: [eu], from: [us], namespaces: [shop]}}`))
	if err != nil || asJSON(t, got, "\n") != asJSON(t, want, "\n") {
		t.Errorf("%v, got:\n%s", err, asJSON(t, got, "\n"))
	}
}

func TestManifestErrors(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{"kind: Service,", "kind: Service, namespace: web,", "f:15: document 1: items[0].spec.parentRefs[0].namespace: this consumer route is only for callers in namespace shop"},
		{"    namespace:", "    namespce:", "f:13: document 1: items[0].metadata.namespce: unknown field"},
		{"    name: cart", "    name: Cart", `metadata.name: "Cart" is not a valid name`},
		{"metadata: {name: all}, ", "", "metadata.name: is missing"},
		{"{name: all}", "{name: all, namespace: shop}", "an import rule is not limited to a namespace"},
		{"hanse-system", "web", "an object in namespace web applies only to that namespace"},
		{"policy.hanse.dev/v1", "security.istio.io/v1", "Istio's AuthorizationPolicy: 'hanse convert"},
		{"policy.hanse.dev/v1", "policy.linkerd.io/v1alpha1", "Hanse reads the AuthorizationPolicy of policy.hanse.dev/v1"},
		{"policy.hanse.dev/v1, kind: ImportRule", "v1, kind: Service", "kubectl apply"},
		{"apiVersion: policy.hanse.dev/v1, kind: ImportRule", "kind: VirtualService", "translates it to an HTTPRoute"},
		{`resourceVersion: ""`, "continue: abc", "only one page"},
	} {
		if _, err := ParseDocuments("f", []byte(strings.Replace(kubectlList, c.old, c.new, 1))); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: got %v, want %q", c.new, err, c.want)
		}
	}
}

func TestManifestNamesAreValidAndDistinct(t *testing.T) {
	seen := map[string][2]string{}
	rapid.Check(t, func(t *rapid.T) {
		key := [2]string{rapid.StringMatching(`a(--?a)?`).Draw(t, "namespace"), rapid.StringMatching(`(a{60})?a((-|--|[.])a)?`).Draw(t, "name")}
		name := ManifestName(key[0], key[1])
		if other, taken := seen[name]; taken && other != key || model.ValidateLabel("name", name) != nil {
			t.Fatalf("%v and %v: %s", key, other, name)
		}
		seen[name] = key
	})
}
