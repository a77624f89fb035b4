package xds

import (
	"errors"
	"net"
	"net/netip"
	"reflect"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func (p *pods) isolate(c capture.Clients) {
	ports := map[capture.Socket]capture.Clients{}
	for _, port := range []model.Port{podPorts[0], podPorts[1], udpPort} {
		ports[capture.SocketOf(port)] = c
	}
	p.near.Isolation = capture.Isolation{payments: ports}
	p.push(p.near, "egress")
}

func (p *pods) wantDenied(ip string) {
	p.t.Helper()
	eventually(p.t, "request denied", expect(from(ip).client(p.t), "GET", p.url(), 403, "NetworkPolicy"))
	conn := fixture.Must(net.ListenPacket("udp", ip+":0"))
	defer func() { _ = conn.Close() }()
	increases := func(counter string, send func()) {
		before := statistics(p.t, p.envoys["egress"], ".*"+counter)
		eventually(p.t, counter, func() error {
			send()
			if statistics(p.t, p.envoys["egress"], ".*"+counter) == before {
				return errors.New("not counted")
			}
			return nil
		})
	}
	increases("no_filter_chain_match", func() { _ = from(ip).seenAs(p.at(podPorts[1]), "")() })
	to := net.UDPAddrFromAddrPort(netip.MustParseAddrPort(p.at(udpPort)))
	increases("downstream_sess_no_route", func() { _, _ = conn.WriteTo([]byte("x"), to) })
}

func TestEgressGatewaysDenyIsolatedClients(t *testing.T) {
	p := startPods(t)
	allowed := from("127.0.0.1").client(t)
	denied := from("127.0.0.2").client(t)
	eventually(t, "before isolation", expect(denied, "GET", p.url(), 200, ""))
	open, said := session(t, p.at(podPorts[1]))
	for _, c := range []capture.Clients{
		{DefaultDeny: true, Except: []netip.Addr{netip.MustParseAddr("127.0.0.1")}},
		{Except: []netip.Addr{netip.MustParseAddr("127.0.0.2")}},
	} {
		p.isolate(capture.Clients{DefaultDeny: true})
		p.wantDenied("127.0.0.1")
		p.isolate(c)
		eventually(t, "request", expect(allowed, "GET", p.url(), 200, ""))
		eventually(t, "connection", func() error { return echo(p.at(podPorts[1])) })
		eventually(t, "datagram", asked(p.at(udpPort), "far-"))
		p.wantDenied("127.0.0.2")
	}
	eventually(t, "an older connection", expect(denied, "GET", p.url(), 403, ""))
	eventually(t, "another port", expect(denied, "POST", "http://"+p.at(h2Port)+"/", 200, ""))

	// The namespace's gateway is absent, so 503 shows that a request is handed over.
	p.callers("127.0.0.1", "127.0.0.2")
	eventually(t, "handed over", expect(allowed, "GET", p.url(), 503, ""))
	p.wantDenied("127.0.0.2")
	p.envoys["egress"].UseClusterIdentity(true)
	eventually(t, "as the cluster", expect(allowed, "GET", p.url(), 200, ""))
	p.wantDenied("127.0.0.2")
	talk(t, open, said)
}

func TestRoutesDoNotLeadAroundIsolation(t *testing.T) {
	closed := capture.Clients{DefaultDeny: true}
	bank := []netip.Addr{netip.MustParseAddr("10.2.0.1")}
	s := &snapshot.Snapshot{
		Services:   []*snapshot.ServicePort{{Service: payments, Port: model.Port{Number: 80}, SNI: "backend"}},
		Namespaces: []*snapshot.NamespaceEgress{{Namespace: "bank", Callers: bank}},
		Isolation:  capture.Isolation{payments: {{Number: 80}: closed}},
	}
	to := []snapshot.Backend{{SNI: "backend"}}
	for name, c := range map[string]struct {
		port snapshot.ServicePort
		want capture.Clients
	}{
		"backend": {port: snapshot.ServicePort{Rules: []snapshot.CallRule{{Backends: to}}}, want: closed},
		"mirror":  {port: snapshot.ServicePort{Rules: []snapshot.CallRule{{Mirrors: to}}}, want: closed},
		"consumer": {
			port: snapshot.ServicePort{Consumers: map[string][]snapshot.CallRule{"bank": {{Backends: to}}}},
			want: capture.Clients{Except: bank},
		},
	} {
		b := &builder{graph: &graph{snapshot: s, nodes: map[any]*node{}}}
		if got := b.clientsOf(&c.port); !reflect.DeepEqual(got, []capture.Clients{c.want}) {
			t.Errorf("%s: %v", name, got)
		}
	}
	if !changedInputs(s, &snapshot.Snapshot{})[isolationInput{service: payments}] {
		t.Error("the end of isolation rebuilds nothing")
	}
}

func TestAnUnexportedServiceDoesNotIsolateTheImportOfItsName(t *testing.T) {
	s := &snapshot.Snapshot{Isolation: capture.Isolation{payments: {{Number: 80}: {DefaultDeny: true}}}}
	b := &builder{graph: &graph{snapshot: s, nodes: map[any]*node{}}}
	imported := &snapshot.ServicePort{Service: payments, Port: model.Port{Number: 80}, ImportOnly: true}
	if got := b.clientsOf(imported); len(got) > 0 {
		t.Errorf("restricted to %v", got)
	}
}
