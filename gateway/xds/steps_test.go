package xds

import (
	"math"
	"net/http"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// TestStepsOfAFailoverPolicy counts the calls that an Envoy sends to three clusters: beta and gamma share a step by weight, delta is the next one.
func TestStepsOfAFailoverPolicy(t *testing.T) {
	r := startRemote(t, 0)
	clusters := []model.ClusterName{"beta", "gamma", "delta"}
	order := policy.RegionOrder{From: policy.Any, Steps: []policy.FailoverStep{
		{Clusters: []string{"beta", "gamma"}, Weights: map[string]int{"beta": 80, "gamma": 20}}, {Clusters: []string{"delta"}},
	}}
	follow := func(ready ...uint32) {
		q := route.Request{Service: payments, Cluster: "alpha", From: here, Order: order, Gateways: map[model.ClusterName][]route.GatewayPoint{}}
		for i, c := range clusters {
			q.Remote = append(q.Remote, route.RemoteCapacity{Cluster: c, Capacity: model.Capacity{Locality: model.Locality{Region: "us"}, Ready: ready[i], Total: 10}})
			q.Gateways[c] = []route.GatewayPoint{{Address: r.inbound[i].Address, Port: r.inbound[i].Port}}
		}
		r.follow(t, route.Assign(q))
	}
	transport := &http.Transport{MaxIdleConnsPerHost: 8}
	client := &http.Client{Transport: transport}
	defer client.CloseIdleConnections()
	// Each case is a state of beta, gamma and delta, and the calls' shares by it.
	check := func(what string, want ...float64) {
		t.Helper()
		for i := range r.calls {
			r.calls[i].Store(0)
		}
		if err := callAll(client, "http://"+loopback(r.http)+"/", 8); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		t.Logf("%s: %d, %d and %d of %d calls", what, r.calls[0].Load(), r.calls[1].Load(), r.calls[2].Load(), spreadCalls)
		for i, share := range want {
			deviation := math.Sqrt(spreadCalls * share * (1 - share))
			if got := float64(r.calls[i].Load()); math.Abs(got-share*spreadCalls) > 4*deviation {
				t.Errorf("%s: %s gets %v of %d calls, not %v of all", what, clusters[i], got, spreadCalls, share)
			}
		}
	}
	follow(10, 10, 10)
	eventually(t, "first call", expect(client, "GET", "http://"+loopback(r.http)+"/", 200, "ok"))
	check("all are ready", 0.8, 0.2, 0)
	follow(5, 10, 10)
	check("half of beta", 0.7, 0.3, 0)
	follow(5, 5, 10)
	check("half of both", 0.56, 0.14, 0.3)
	follow(10, 10, 10)
	if err := r.servers[0].Kill(); err != nil {
		t.Fatal(err)
	}
	// No call fails, though nobody has told the Envoy yet.
	check("beta is killed")
	follow(0, 10, 10)
	check("beta is known to be dead", 0, 1, 0)
	follow(0, 0, 10)
	check("gamma is, too", 0, 0, 1)
}

// follow has the caller's Envoy take an assignment for both ports.
func (r *remote) follow(t *testing.T, a route.Assignment) {
	t.Helper()
	for _, sp := range r.near.Services {
		sp.Assignments[0].Assignment = a
	}
	set := generate(t, seal(r.near), "web")
	held := r.caller.Given()
	set[resource.SecretType] = append(set[resource.SecretType], find(held[resource.SecretType], resource.DefaultSecret))
	r.caller.Set(set)
	eventually(t, "the caller follows", r.caller.Settled)
}
