package kube

import (
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestSidecarsHandleTheServicesOfRouteDocuments(t *testing.T) {
	x := newIndex("eu", "hanse-system")
	x.services.put(serviceAt(reviews, "10.96.0.1"))
	x.services.put(serviceAt(reviewsV2, "10.96.0.2"))
	routes := fixture.Must(policy.ParseDocuments("f", []byte(`
{kind: HTTPRoute, name: a, spec: {parentRefs: [{kind: Service, namespace: shop, name: reviews}],
  rules: [{directResponse: {status: 200}}]}}
---
{kind: HTTPRoute, name: b, spec: {parentRefs: [{kind: Gateway, namespace: shop, name: elsewhere}],
  rules: [{backendRefs: [{name: reviews-v2}]}]}}`)))
	(&Source{index: x}).SetPolicies(new(policy.NewSet(routes...).Enforced()))
	x.settleDocuments()
	if u := x.all(); u.Capture != nil {
		t.Fatalf("without a sidecar or a Gateway: %+v", u)
	}
	x.pods.put(replica("client", "10.1.0.9", "1"))
	x.settleDocuments()
	if got := x.next().Capture.Services.Names(); !slices.Equal(got, []string{"shop/reviews"}) {
		t.Errorf("sidecars handle %q", got)
	}
}
