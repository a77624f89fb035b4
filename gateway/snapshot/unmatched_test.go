package snapshot

import (
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

func TestMistypedTargetsOfUnexportedServicesAreReported(t *testing.T) {
	for _, c := range []struct{ clusters, services, ports, want string }{
		{"eu", "ledger", "http 80", ""},
		{"eu", "ledger", "htpp", `spec.target.ports: "htpp" selects nothing, because the Services have only`},
		{"eu", "ledger legder", "", "cluster eu has no Service legder that is exported or in the mesh"},
		{"eu", "*", "htpp", ""},
		{"eu us", "legder", "", ""},
		{"", "ledger", "htpp", ""},
	} {
		in, k := base(), model.ServiceKey{Namespace: "bank", Name: "ledger"}
		in.Cluster = "eu"
		in.Capture.Services = in.Capture.Services.With(k.Path(), &capture.Service{Key: k, Ports: []model.Port{port(80, "http", model.ProtocolHTTP)}})
		target := policy.Target{Clusters: strings.Fields(c.clusters), Namespaces: []string{"bank"}, Services: strings.Fields(c.services), Ports: strings.Fields(c.ports)}
		in.Policies = &policy.Enforced{
			Authorization: []policy.AuthorizationPolicy{{Name: "a", Spec: policy.AuthorizationPolicySpec{Target: target, Action: policy.ActionDeny}}},
			RateLimits:    []policy.RateLimit{{Name: "a", Spec: policy.RateLimitSpec{Target: target}}},
		}
		got := strings.Join(model.ProblemTexts(Build(in).Problems), "\n")
		if c.want == "" && strings.Contains(got, "spec.target") || c.want != "" && strings.Count(got, c.want) != 2 {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
