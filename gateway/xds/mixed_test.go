package xds

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// startMixed starts a remote site whose first two workloads have a sidecar. Its gateway terminates TLS for the others.
func startMixed(t *testing.T, port model.Port) (r *remote, gateway uint16) {
	const gatewayID = "spiffe://beta.acme/ns/hanse-system/sa/gateway"
	needEnvoy(t)
	r, gateway = &remote{http: freePort(t)}, freePort(t)
	alpha, beta := newAuthority(t, "alpha.acme"), newAuthority(t, "beta.acme")
	trust := &snapshot.Trust{Bundles: []model.Bundle{alpha.bundle(), beta.bundle()}}
	far := r.mixedSite(t, port, gateway)
	far.Trust = trust
	r.gateways = append(r.gateways, startMember(t, far, "gate", beta, gatewayID))
	for i, e := range r.inbound {
		startMember(t, far, fmt.Sprint("server-", i), beta, paymentsID)
		awaitListener(t, e.Port)
	}
	awaitListener(t, gateway)

	sp := served(payments, port, []string{paymentsID})
	sp.Terminators = []string{gatewayID}
	r.near = seal(&snapshot.Snapshot{
		Federation: "acme", Cluster: "alpha", Trust: trust, Services: []*snapshot.ServicePort{sp},
		Workloads: []*snapshot.Workload{{
			Workload: model.Workload{ID: "web", Locality: here},
			Calls:    []snapshot.Call{{Bind: loopback(r.http), SNI: sp.SNI, Protocol: port.Protocol}},
		}},
	})
	r.announce(gateway, 0, 4)
	r.caller = startMember(t, r.near, "web", alpha, webID)
	eventually(t, "the first response", expect(http.DefaultClient, "GET", "http://"+loopback(r.http), 200, "ok"))
	return r, gateway
}

// mixedSite starts the applications of startMixed, and returns the snapshot of their site.
func (r *remote) mixedSite(t *testing.T, port model.Port, gateway uint16) *snapshot.Snapshot {
	callers := []string{"alpha.acme"}
	pods := &snapshot.Terminated{SNI: model.TerminatedSNI(payments, port), Protocol: port.Protocol, Callers: callers}
	gate := model.Workload{ID: "gate", Gateway: &model.WorkloadGateway{Bind: loopback(gateway)}}
	far := &snapshot.Snapshot{
		Federation: "acme", Cluster: "beta", Terminated: []*snapshot.Terminated{pods},
		Workloads: []*snapshot.Workload{{Workload: gate, Callers: callers}},
	}
	for i := range r.apps {
		target := r.app(t, i).Listener.Addr().(*net.TCPAddr).AddrPort()
		if i >= 2 {
			pods.Endpoints = append(pods.Endpoints, endpoint("127.0.0.1", target.Port()))
			continue
		}
		r.inbound = append(r.inbound, endpoint("127.0.0.1", freePort(t)))
		far.Workloads = append(far.Workloads, &snapshot.Workload{Callers: callers, Workload: model.Workload{
			ID: fmt.Sprint("server-", i), Service: payments, Address: "127.0.0.1", InboundPort: r.inbound[i].Port,
			Ports: []model.WorkloadPort{{Port: port, Target: loopback(target.Port())}},
		}})
	}
	far.Passthrough = []*snapshot.Passthrough{
		{SNI: model.PassthroughSNI(payments, port.Number), Protocol: port.Protocol, Endpoints: r.inbound},
	}
	return seal(far)
}

// announce gives the client's snapshot the endpoints for so many remote workloads with and without a sidecar.
func (r *remote) announce(gateway uint16, sidecars, plain uint32) {
	a := route.Assign(route.Request{
		Cluster: "alpha", From: here,
		Remote: []route.RemoteCapacity{
			{Cluster: "beta", Capacity: model.Capacity{Ready: sidecars, Total: sidecars}},
			{Cluster: "beta", Capacity: model.Capacity{Ready: plain, Total: plain}, Terminated: true},
			// With a second cluster, a TCP port's endpoints get health checks.
			{Cluster: "gamma", Capacity: model.Capacity{Total: 1}},
		},
		Gateways: map[model.ClusterName][]route.GatewayPoint{
			"beta":  {{Address: "127.0.0.1", Port: gateway}},
			"gamma": {{Address: "127.0.0.2", Port: gateway}},
		},
	})
	sp := r.near.Services[0]
	if g := &a.Priorities[0].Groups[0]; sp.Port.Protocol.IsHTTP() {
		g.Sidecars, g.Slots = sidecars, spreadWorkloads
	}
	sp.Assignments[0].Assignment = a
}

// Four workloads get sidecars and lose them again. At each step, both kinds get their share, and no request fails.
func TestAMixedServiceUsesBothKindsOfWorkloads(t *testing.T) {
	const each = 10
	for _, port := range []model.Port{httpPort(8080), tcpPort(5432)} {
		t.Run(string(port.Protocol), func(t *testing.T) {
			r, gateway := startMixed(t, port)
			client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
			for _, sidecars := range []uint32{1, 2, 3, 4, 3, 2, 1, 0} {
				r.announce(gateway, sidecars, spreadWorkloads-sidecars)
				r.push(t)
				eventually(t, fmt.Sprint("the share of ", sidecars, " sidecars"), func() error {
					counts, err := r.tally(client, each*spreadWorkloads)
					suite.Must(t, err)
					if counts[0]+counts[1] != int64(each*sidecars) || sidecars == 2 && slices.Min(counts) == 0 {
						return fmt.Errorf("the workloads got %v", counts)
					}
					return nil
				})
			}
		})
	}
}

func TestAFrozenGatewayEndsTheConnectionsOfBothKinds(t *testing.T) {
	r, gateway := startMixed(t, tcpPort(5432))
	r.announce(gateway, 2, 2)
	r.push(t)
	eventually(t, "a checked alias",
		expect(r.caller.AdminHTTP, "GET", "http://admin/clusters", 200, ":1::health_flags::healthy"))
	var open []io.Reader
	eventually(t, "connections to both kinds", func() error {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", loopback(r.http))
		suite.Must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		_, err = io.WriteString(conn, "HEAD / HTTP/1.1\r\nHost: payments\r\n\r\n")
		suite.Must(t, err, conn.SetDeadline(time.Now().Add(time.Minute)))
		response, err := http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: http.MethodHead})
		suite.Must(t, err)
		suite.Must(t, response.Body.Close())
		open = append(open, conn)
		toSidecars := int(r.calls[0].Load() + r.calls[1].Load())
		return suite.Expect(toSidecars > 0 && toSidecars < len(open), "%d of %d reach sidecars", toSidecars, len(open))
	})
	freeze(t, r.gateways[0])
	for _, conn := range open {
		suite.Must(t, ended(conn))
	}
}

// A guarded port has local sidecars beside the cluster's own gateways, all at different addresses.
func TestLocalSidecarsGetNoAlias(t *testing.T) {
	enforcer := route.Endpoint{Address: "10.0.0.2", Port: 7722, Weight: 1, Gateway: true, Via: route.ViaTerminated}
	got := localitiesOf(group("alpha", "eu", endpoint("10.0.0.1", 7721), enforcer), nil)
	if len(got) != 1 || len(got[0].GetLbEndpoints()[0].GetEndpoint().GetAdditionalAddresses()) > 0 {
		t.Error(got)
	}
}

// Envoy would replace the host, and no longer check the one that has the open connections.
func TestAGatewayKeepsItsAliasWhenAnotherLeaves(t *testing.T) {
	var all []route.Endpoint
	for _, host := range []string{"192.0.2.1", "192.0.2.2"} {
		for _, via := range []route.Via{route.ViaEnvoy, route.ViaTerminated} {
			all = append(all, route.Endpoint{Address: host, Port: 7722, Weight: 1, Gateway: true, Via: via})
		}
	}
	before := localitiesOf(group("beta", "us", all...), nil)[0].GetLbEndpoints()[1]
	after := localitiesOf(group("beta", "us", all[2:]...), nil)[0].GetLbEndpoints()[0]
	if !proto.Equal(before, after) {
		t.Errorf("%v became %v", before, after)
	}
}
