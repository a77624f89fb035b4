package snapshot

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// Law: clients and gateways balance per request exactly on the HTTP ports of services that a limit names.
func TestRequestsAreBalancedForNamedServices(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := genInputs(t)
		in.Policies = limiting(policy.RateLimit{Name: "l", Spec: policy.RateLimitSpec{Target: policy.Target{Namespaces: []string{"*"}, Services: []string{"cart"}}}})
		s := Build(in)
		for _, p := range s.Passthrough {
			if k, _, _ := model.ServedAs(p.SNI); p.PerRequest != (k.Name == "cart" && p.Protocol.IsHTTP()) {
				t.Fatalf("%+v", p)
			}
		}
		for _, sp := range s.Services {
			wrong := func(g route.Group) bool {
				return g.Endpoints[0].Gateway && g.Endpoints[0].Via == route.ViaEnvoy && (g.Sidecars > 0) != (sp.Service.Name == "cart" && sp.Port.Protocol.IsHTTP())
			}
			for _, a := range sp.Assignments {
				if slices.ContainsFunc(a.Assignment.Priorities, func(p route.Priority) bool { return slices.ContainsFunc(p.Groups, wrong) }) {
					t.Fatalf("%+v", sp)
				}
			}
		}
	})
}
