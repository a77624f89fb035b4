package diagnose

import (
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/view"
)

func cartRoute(port, ownWeight int32, fault *policy.TrafficFault) policy.Set {
	return policy.Set{}.With(policy.Document{Kind: policy.KindHTTPRoute, Policy: &policy.HTTPRoute{Name: "r", Spec: policy.HTTPRouteSpec{
		ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: "shop", Name: "cart", Port: port}},
		Rules:      []policy.HTTPRouteRule{{Fault: fault, BackendRefs: []policy.HTTPBackendRef{{Name: "cart", Weight: &ownWeight}, {Name: "next"}}}},
	}}})
}

func TestAServiceNeedsEndpointsUnlessAllRequestsAreRoutedAway(t *testing.T) {
	cart := view.Service{ServiceKey: model.ServiceKey{Namespace: "shop", Name: "cart"}, Offers: []view.Offer{offer("eu", model.ProtocolHTTP)}}
	for name, policies := range map[string]policy.Set{"away": cartRoute(0, 0, nil), "a share": cartRoute(0, 1, nil), "another port": cartRoute(81, 0, nil), "no route": {}} {
		if got := routedAway(policies, cart); got != (name == "away") {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestARoutesDelayBelongsToItsBackendsUntilItEnds(t *testing.T) {
	r := Report{Policies: Have(cartRoute(0, 0, &policy.TrafficFault{Until: "2030-01-01T00:00:00Z", Delay: &policy.TrafficDelay{Duration: "2s", Percent: 100}}))}
	if got := routeDelays(r); len(got) != 1 || got["shop/next"].policy != "HTTPRoute r" {
		t.Error(got)
	}
	if r.At = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC); len(routeDelays(r)) > 0 {
		t.Error("the delay has not ended")
	}
}
