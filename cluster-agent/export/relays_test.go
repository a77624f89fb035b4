package export

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestRelaysStandForPrivateGateways(t *testing.T) {
	gateway := func(id, via string, ready bool) model.Workload {
		return model.Workload{
			ID: id, Locality: model.Locality{Region: "eu"}, Health: model.WorkloadHealth{Ready: ready},
			Gateway: &model.WorkloadGateway{AdvertiseAddress: "10.0.0.1", AdvertisePort: 7722, RelayVia: via, Relay: via == ""},
		}
	}
	relays := Relays{"cloud": {{Name: "gw", Address: "192.0.2.1", Port: 443, Relay: true}}, "old": nil}
	balancer := []model.Gateway{{Name: "lb", Address: "192.0.2.9", Port: 443, Locality: model.Locality{Region: "eu"}}}
	for name, c := range map[string]struct {
		workloads []model.Workload
		published []model.Gateway
		// want has address, Via, Relay and Draining of each gateway.
		want, problem string
	}{
		"one of two is ready":     {[]model.Workload{gateway("a", "cloud", false), gateway("b", "cloud", true)}, nil, "192.0.2.1 cloud false false;", ""},
		"none is ready":           {[]model.Workload{gateway("a", "cloud", false)}, nil, "192.0.2.1 cloud false true;", ""},
		"beside a public one":     {[]model.Workload{gateway("a", "cloud", true), gateway("b", "", true)}, nil, "10.0.0.1  true false;192.0.2.1 cloud false false;", ""},
		"a former load balancer":  {[]model.Workload{gateway("a", "cloud", true)}, balancer, "192.0.2.1 cloud false false;", ""},
		"a relay's load balancer": {[]model.Workload{gateway("a", "", true)}, balancer, "192.0.2.9  true false;", ""},
		"no offer":                {[]model.Workload{gateway("a", "cloud,old", true)}, nil, "192.0.2.1 cloud false false;", "old offers no gateway with --relay"},
		"no member":               {[]model.Workload{gateway("a", "gone", true)}, nil, "", "gone is not a member"},
		"itself":                  {[]model.Workload{gateway("a", "plant", true)}, nil, "", "own cluster"},
	} {
		list, problems := gatewaysOf(Terms{Cluster: model.Cluster{Name: "plant"}, Gateways: c.published, Relays: relays}, c.workloads)
		var got strings.Builder
		for _, g := range list {
			fmt.Fprintf(&got, "%s %s %v %v;", g.Address, g.Via, g.Relay, g.Draining)
		}
		if texts := strings.Join(model.ProblemTexts(problems), ""); got.String() != c.want || !strings.Contains(texts, c.problem) || (texts == "") != (c.problem == "") {
			t.Errorf("%s: got %q and %q, want %q and %q", name, got.String(), texts, c.want, c.problem)
		}
	}
}
