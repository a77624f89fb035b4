package explain

import (
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/policy"
)

func TestSettingsThatPreventRefusalsAreNamed(t *testing.T) {
	check := func(want string, order policy.RegionOrder, traffic policy.TrafficPolicySpec) {
		t.Helper()
		in, q := world()
		order.From = "*"
		in.Facts.Failover = []policy.FailoverPolicy{{Name: "all"}}
		in.Facts.Failover[0].Spec.Failover = []policy.RegionOrder{order}
		traffic.Target.Namespaces = []string{"shop"}
		in.Facts.Policies = &policy.Enforced{Traffic: []policy.TrafficPolicy{{Name: "shop", Spec: traffic}}}
		if got := strings.Join(explained(t, in, q).Policy.Shift, "\n"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	off := false
	three, four := int32(3), int32(4)
	for want, order := range map[string]policy.RegionOrder{
		"FailoverPolicy all has shift: false": {Shift: &off},
		"has an active cluster":               {Active: "eu"},
		"shiftSlow: true":                     {ShiftSlow: true},
	} {
		check(want, order, policy.TrafficPolicySpec{})
	}
	for want, traffic := range map[string]policy.TrafficPolicySpec{
		"retry.attempts is 3": {Retry: &policy.TrafficRetry{Attempts: &three}},
		"retried elsewhere":   {Retry: &policy.TrafficRetry{Attempts: &four}},
		"retry budget":        {Retry: &policy.TrafficRetry{Budget: &policy.TrafficBudget{Percent: 20}}},
		"session affinity":    {Session: &policy.TrafficSession{Header: "x-user"}},
	} {
		check(want, policy.RegionOrder{}, traffic)
	}
}

func TestRulesThatPreventRefusalsAreNamed(t *testing.T) {
	most := int32(99)
	split := []policy.HTTPBackendRef{{Name: "payments", Weight: &most}, {Name: "next"}}
	for want, rule := range map[string]policy.HTTPRouteRule{
		"rule 1: the canary next": {BackendRefs: split},
		"sets retry.backoff":      {BackendRefs: split[:1], Retry: &policy.HTTPRouteRetry{Backoff: "1s"}},
	} {
		in, q := world()
		in.Facts.Policies = &policy.Enforced{HTTPRoutes: []policy.HTTPRoute{{Name: "split", Spec: policy.HTTPRouteSpec{
			ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: "shop", Name: "payments"}},
			Rules:      []policy.HTTPRouteRule{rule},
		}}}}
		if got := strings.Join(explained(t, in, q).Policy.Shift, "\n"); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
