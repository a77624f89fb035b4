package xds

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/envoytest"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// soleWorkload is a client and a server in one cluster. Port 8080 has that server alone. Port 8081 also has a standby
// endpoint, at which nothing listens.
type soleWorkload struct {
	server *envoytest.Envoy
	// alone and withStandby send a POST request to the two ports.
	alone, withStandby func() error
}

func startSoleWorkload(t *testing.T) *soleWorkload {
	t.Helper()
	const localID = "spiffe://alpha.acme/ns/shop/sa/payments"
	needEnvoy(t)
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "ok")
	}))
	t.Cleanup(app.Close)
	alpha := newAuthority(t, "alpha.acme")
	inbound := endpoint("127.0.0.1", freePort(t))
	first, standby := one(group("alpha", "eu", inbound)), one(group("alpha", "us", endpoint("127.0.0.1", freePort(t))))
	site := &snapshot.Snapshot{
		Federation: "acme", Cluster: "alpha", TrustDomain: "alpha.acme",
		Trust: &snapshot.Trust{Bundles: []model.Bundle{alpha.bundle()}},
		Services: []*snapshot.ServicePort{
			served(payments, httpPort(8080), []string{localID}, first),
			served(payments, httpPort(8081), []string{localID}, first, standby),
		},
	}
	client := &snapshot.Workload{Workload: model.Workload{ID: "web", Locality: here}}
	server := &snapshot.Workload{
		Workload: model.Workload{ID: "server", Service: payments, Address: "127.0.0.1", InboundPort: inbound.Port},
		Callers:  []string{"alpha.acme"},
	}
	var requests []func() error
	for _, sp := range site.Services {
		bind := loopback(freePort(t))
		client.Calls = append(client.Calls, snapshot.Call{Bind: bind, SNI: sp.SNI})
		server.Ports = append(server.Ports, model.WorkloadPort{Port: sp.Port, Target: app.Listener.Addr().String()})
		requests = append(requests, expect(&http.Client{Timeout: stallLimit}, "POST", "http://"+bind+"/", 200, "ok"))
	}
	w := &soleWorkload{alone: requests[0], withStandby: requests[1]}
	site.Workloads = []*snapshot.Workload{client, server}
	w.server = startMember(t, seal(site), "server", alpha, localID)
	awaitListener(t, inbound.Port)
	startMember(t, site, "web", alpha, webID)
	eventually(t, "a request to the only endpoint", w.alone)
	eventually(t, "a request to the port with a standby", w.withStandby)
	return w
}

func TestRequestsOutlastAStallOfTheOnlyWorkload(t *testing.T) {
	w := startSoleWorkload(t)
	thaw := freeze(t, w.server)
	result := make(chan error, 1)
	go func() { result <- w.alone() }()
	// These measure the stall: the first ends with the short ping timeout, and the second with a connect timeout.
	for range 2 {
		if w.withStandby() == nil {
			t.Fatal("a frozen Envoy has responded")
		}
	}
	thaw()
	suite.Must(t, <-result)
}

func TestOnlyASingleLocalEndpointIsAlone(t *testing.T) {
	sidecar, unready, gateway := endpoint("10.0.0.1", 15006), endpoint("10.0.0.2", 15006), endpoint("192.0.2.7", 8443)
	unready.Healthy, gateway.Gateway = false, true
	for name, c := range map[string]struct {
		port      model.Port
		endpoints []route.Endpoint
		want      bool
	}{
		"none yet":              {httpPort(80), nil, true},
		"one sidecar":           {httpPort(80), []route.Endpoint{sidecar}, true},
		"one unready sidecar":   {httpPort(80), []route.Endpoint{unready}, true},
		"an unready second":     {httpPort(80), []route.Endpoint{sidecar, unready}, false},
		"a sidecar and gateway": {httpPort(80), []route.Endpoint{sidecar, gateway}, false},
		"one gateway":           {httpPort(80), []route.Endpoint{gateway}, false},
		"TCP":                   {tcpPort(5432), []route.Endpoint{sidecar}, false},
	} {
		var a route.Assignment
		for _, e := range c.endpoints {
			a.Priorities = append(a.Priorities, one(group("alpha", "eu", e)))
		}
		if got := alone(served(payments, c.port, nil), a); got != c.want {
			t.Errorf("%s: alone is %v", name, got)
		}
	}
}

func TestASecondWorkloadKeepsTheClusterOfAnAuthorizer(t *testing.T) {
	version := func(endpoints ...route.Endpoint) string {
		s := example()
		service(s, payments, 8080).Assignments[0].Assignment.Priorities = []route.Priority{
			one(group("alpha", "eu", endpoints...)),
		}
		ask := askedAbout(service(s, payments, 8080), policy.AskHTTP)
		workload(s, "payments-1").Access = []snapshot.Access{{Guard: authz.Guard{Asks: []authz.Ask{ask}}}}
		return find(generate(t, s, "payments-1")[resource.ClusterType], askedBy(ask.Authorizer.Spec)).Version
	}
	first, second := endpoint("10.0.0.5", 15006), endpoint("10.0.0.6", 15006)
	if version(first) != version(first, second) {
		t.Error("the cluster has changed")
	}
}
