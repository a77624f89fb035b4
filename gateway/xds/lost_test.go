package xds

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// testLost has the agent's probes reach no gateway. As long as the callers' Envoy does, calls and sessions go on; when it does not either, they fail at
// once, and they work again as soon as the gateway does.
func testLost(t *testing.T, f *federation, client *http.Client) {
	gate := endpoint("127.0.0.1", f.gate)
	gate.Gateway = true
	ports := []uint16{8080, 5432}
	var before [][]route.Priority
	for _, port := range ports {
		before = append(before, service(f.site, payments, port).Assignments[0].Assignment.Priorities)
	}
	use := func(e route.Endpoint) {
		for _, port := range ports {
			service(f.site, payments, port).Assignments[0].Assignment.Priorities = []route.Priority{one(group("beta", "us", e))}
		}
		f.push(f.site, "web")
	}
	use(gate)
	eventually(t, "call", expect(client, "POST", f.url(), 200, ""))
	open, said := session(t, loopback(f.tcp))
	gate.Healthy, gate.Unreached = false, true
	use(gate)
	f.well("web", 2, gate)
	for range 50 {
		if err := errors.Join(expect(client, "POST", f.url(), 200, "")(), echo(loopback(f.tcp))); err != nil {
			t.Fatalf("only the agent does not reach the gateway: %v", err)
		}
	}
	talk(t, open, said)
	slow := gate
	slow.Port = slowToAccept(t, f.gate)
	use(slow)
	f.well("web", 2, slow)
	eventually(t, "an overloaded gateway serves", func() error {
		return errors.Join(expect(client, "POST", f.url(), 200, "")(), echo(loopback(f.tcp)))
	})
	use(gate)
	f.well("web", 2, gate)
	thaw := freeze(t, f.envoys["gate"])
	// Envoy counts each request and connection that it rejects without trying an endpoint.
	untried := func(port uint16, fails func() error) func() error {
		counter := "cluster." + statName(model.PassthroughSNI(payments, port)) + ".upstream_cx_none_healthy"
		return func() error {
			before := f.stat("web", counter)
			return errors.Join(fails(), suite.Expect(f.stat("web", counter) > before, "%s stays at %d", counter, before))
		}
	}
	refused := untried(8080, expect(client, "POST", f.url(), 503, "no healthy upstream"))
	closed := untried(5432, func() error { return suite.Expect(echo(loopback(f.tcp)) != nil, "the connection works") })
	eventually(t, "Envoy's health checks fail", func() error {
		return suite.Expect(!slices.ContainsFunc(ports, func(port uint16) bool {
			return f.stat("web", "cluster."+statName(model.PassthroughSNI(payments, port))+".membership_healthy") > 0
		}), "an endpoint is healthy")
	})
	eventually(t, "calls fail at once", refused)
	eventually(t, "sessions fail at once", closed)
	for range 20 {
		suite.Must(t, refused(), closed())
	}
	thaw()
	eventually(t, "the gateway works again", func() error {
		return errors.Join(expect(client, "POST", f.url(), 200, "")(), echo(loopback(f.tcp)))
	})
	for i, port := range ports {
		service(f.site, payments, port).Assignments[0].Assignment.Priorities = before[i]
	}
	f.push(f.site, "web")
}

// slowToAccept returns a port that forwards each connection to another, after more than the usual timeout of a check.
func slowToAccept(t *testing.T, port uint16) uint16 {
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", loopback(0))
	suite.Must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go suite.Forward(listener, func() (net.Conn, error) {
		suite.Sleep(t.Context(), checkTimeout+checkTimeout/10)
		return new(net.Dialer).DialContext(t.Context(), "tcp", loopback(port))
	})
	return netip.MustParseAddrPort(listener.Addr().String()).Port()
}
