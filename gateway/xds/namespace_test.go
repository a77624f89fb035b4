package xds

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

const (
	clusterID = "spiffe://alpha.acme/ns/hanse-system/sa/egress"
	shopID    = "spiffe://alpha.acme/ns/shop/sa/egress"
)

// addressed makes calls from one address of the loopback, as a pod would from its own.
type addressed struct{ net.Dialer }

func from(ip string) *addressed {
	return &addressed{net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(ip)}}}
}

func (a *addressed) client(t *testing.T) *http.Client {
	c := &http.Client{Transport: &http.Transport{DialContext: a.DialContext}}
	t.Cleanup(c.CloseIdleConnections)
	return c
}

// seenAs is a check that a new TCP session is seen as an identity by whom it reaches.
func (a *addressed) seenAs(address, id string) func() error {
	return func() error {
		line, err := firstLine(func(ctx context.Context) (net.Conn, error) { return a.DialContext(ctx, "tcp", address) })
		if err == nil && line != id+"\n" {
			err = fmt.Errorf("seen as %q, want %q", line, id)
		}
		return err
	}
}

// TestNamespaceEgress shows whose calls real Envoys make in whose name. The pods of namespace shop are 127.0.0.2 and up.
func TestNamespaceEgress(t *testing.T) {
	p := startPods(t)
	one, other := from("127.0.0.2").client(t), from("127.0.0.1").client(t)
	for _, client := range []*http.Client{one, other} {
		eventually(t, "call as the cluster", expect(client, "GET", p.url(), 200, "URI="+clusterID))
	}
	open, said := session(t, p.at(podPorts[1]))
	p.startOwn()
	p.callers("127.0.0.2")
	t.Run("calls on a connection from before", func(t *testing.T) {
		eventually(t, "call as the namespace", expect(one, "POST", p.url(), 200, "URI="+shopID))
		for range 20 {
			if err := errors.Join(expect(one, "POST", p.url(), 200, "URI="+shopID)(), expect(other, "POST", p.url(), 200, "URI="+clusterID)()); err != nil {
				t.Fatal(err)
			}
		}
	})
	t.Run("a caller that claims another address", func(t *testing.T) { testClaims(t, p, other) })
	t.Run("calls of all kinds", func(t *testing.T) {
		p.callers("127.0.0.1")
		eventually(t, "call as the namespace", expect(other, "GET", p.url(), 200, "URI="+shopID))
		testUpgrade(t, p.at(podPorts[0]))
		eventually(t, "http2", expect(other, "POST", "http://"+p.at(h2Port)+"/", 200, "by HTTP/2.0"))
		eventually(t, "tcp", func() error { return echo(p.at(podPorts[1])) })
		p.callers("127.0.0.2")
		eventually(t, "call as the cluster", expect(other, "GET", p.url(), 200, "URI="+clusterID))
	})
	t.Run("calls while nobody confirms the pods' addresses", func(t *testing.T) {
		p.envoys["egress"].UseClusterIdentity(true)
		eventually(t, "call as the cluster", expect(one, "POST", p.url(), 200, "URI="+clusterID))
		p.envoys["egress"].UseClusterIdentity(false)
		eventually(t, "call as the namespace", expect(one, "POST", p.url(), 200, "URI="+shopID))
	})
	t.Run("a pod that comes ends no session", func(t *testing.T) { testPodComes(t, p) })
	talk(t, open, said)
	t.Run("strangers", func(t *testing.T) { testOwnStrangers(t, p) })
	t.Run("sessions", func(t *testing.T) { testSessions(t, p) })
	t.Run("no gateway of the namespace", func(t *testing.T) {
		if err := p.envoys["own"].Kill(); err != nil {
			t.Fatal(err)
		}
		eventually(t, "refused", expect(one, "POST", p.url(), 503, ""))
		p.near.Workloads = p.near.Workloads[:1]
		p.push(p.near, "egress")
		eventually(t, "refused", expect(one, "POST", p.url(), 503, "no healthy upstream"))
		if err := from("127.0.0.2").seenAs(p.at(podPorts[1]), "")(); !errors.Is(err, io.EOF) {
			t.Errorf("session: %v", err)
		}
		if err := expect(other, "POST", p.url(), 200, "URI="+clusterID)(); err != nil {
			t.Error(err)
		}
	})
}

// startOwn gives the namespace shop of alpha an egress gateway.
func (p *pods) startOwn() {
	p.near.Workloads = append(p.near.Workloads, model.Workload{
		ID: "own", Namespace: "shop", ServiceAccount: model.EgressServiceAccount, Locality: here, Address: "127.0.0.1", InboundPort: freePort(p.t),
		Egress: &model.WorkloadEgress{Bind: "127.0.0.1", Namespace: "shop"}, Health: model.WorkloadHealth{Ready: true},
	})
	p.start(p.near, "own", p.alpha, shopID)
}

// callers tells the cluster's egress gateway which pods there are in shop.
func (p *pods) callers(addresses ...string) {
	var list []netip.Addr
	for _, a := range addresses {
		list = append(list, netip.MustParseAddr(a))
	}
	p.near.Callers = map[string][]netip.Addr{"shop": list}
	p.push(p.near, "egress")
}

// testClaims has a pod of another namespace say in every header that it is one of shop.
func testClaims(t *testing.T, p *pods, client *http.Client) {
	seen := make(chan http.Header, 1)
	app := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { seen <- r.Header }))
	defer app.Close()
	far := p.far
	far.Workloads = []model.Workload{far.Workloads[0], p.pod("witness")}
	far.Workloads[1].Ports[0].Target = app.Listener.Addr().String()
	p.push(far, "gate")
	defer p.push(p.far, "gate")
	r, err := http.NewRequestWithContext(t.Context(), "GET", p.url(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"x-forwarded-for", "x-envoy-external-address", callerHeader} {
		r.Header.Set(name, "127.0.0.2")
	}
	r.Header.Set(conf.PortHeader, "p.9090.payments.shop.svc.clusterset.local")
	eventually(t, "call", func() error {
		res, err := client.Do(r.Clone(t.Context()))
		if err != nil {
			return err
		}
		_ = res.Body.Close()
		select {
		case h := <-seen:
			who := h.Get("X-Forwarded-Client-Cert")
			if !strings.Contains(who, "URI="+clusterID) || h.Get(conf.PortHeader)+h.Get(callerHeader) != "" {
				t.Errorf("seen with %v", h)
			}
			return nil
		default:
			return errors.New("another one answered")
		}
	})
}

// testPodComes opens sessions of both kinds, and has them go on while the set of the namespace's pods changes.
func testPodComes(t *testing.T, p *pods) {
	var open []net.Conn
	var said []*bufio.Reader
	for _, ip := range []string{"127.0.0.1", "127.0.0.2"} {
		conn, err := from(ip).Dial("tcp", p.at(podPorts[1]))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = conn.Close() }()
		open, said = append(open, conn), append(said, bufio.NewReader(conn))
		if line, err := said[len(said)-1].ReadString('\n'); line != "banner\n" {
			t.Fatalf("%s: %q, %v", ip, line, err)
		}
	}
	changed := p.stat("listener_manager.listener_in_place_updated")
	p.callers("127.0.0.2", "127.0.0.3")
	eventually(t, "the new pod's call", expect(from("127.0.0.3").client(t), "GET", p.url(), 200, "URI="+shopID))
	eventually(t, "the listeners are changed in place", func() error {
		if n := p.stat("listener_manager.listener_in_place_updated"); n == changed {
			return fmt.Errorf("%d changes, as before", n)
		}
		if n := p.stat("listener_manager.total_filter_chains_draining"); n != 0 {
			t.Errorf("%d chains end their sessions", n)
		}
		return nil
	})
	for i, conn := range open {
		talk(t, conn, said[i])
	}
}

// stat reads one of the egress gateway's statistics.
func (p *pods) stat(name string) (n int) {
	a, err := call(p.envoys["egress"].AdminHTTP, "GET", "http://admin/stats?filter=^"+name+"$", "")
	if err == nil {
		_, err = fmt.Sscanf(a.body, name+": %d", &n)
	}
	if err != nil {
		p.t.Errorf("statistic %s: %q, %v", name, a.body, err)
	}
	return n
}

// testOwnStrangers has the namespace's egress gateway refuse everybody but the cluster's.
func testOwnStrangers(t *testing.T, p *pods) {
	at := loopback(p.near.Workloads[1].InboundPort)
	if a, err := call(http.DefaultClient, "GET", "http://"+at+"/", ""); err == nil {
		t.Errorf("in the clear: %+v", a)
	}
	sni := model.PassthroughSNI(payments, podPorts[1].Number)
	for name, c := range map[string]struct {
		by   *authority
		uris []string
		want bool
	}{
		"the cluster's egress":     {p.alpha, []string{clusterID}, true},
		"a pod of the namespace":   {p.alpha, []string{"spiffe://alpha.acme/ns/shop/sa/web"}, false},
		"a pod of another one":     {p.alpha, []string{"spiffe://alpha.acme/ns/bank/sa/egress"}, false},
		"the namespace's egress":   {p.alpha, []string{shopID}, false},
		"another cluster's egress": {p.beta, []string{"spiffe://beta.acme/ns/hanse-system/sa/egress"}, false},
		"another root":             {newAuthority(t, "alpha.acme"), []string{clusterID}, false},
		"another cluster's word":   {p.beta, []string{"spiffe://beta.acme/x", clusterID}, false},
		"no certificate":           {p.alpha, nil, false},
	} {
		config := c.by.dialer(t, sni, c.uris...)
		if c.uris == nil {
			config.Certificates = nil
		}
		dialer := tls.Dialer{Config: config}
		line, err := firstLine(func(ctx context.Context) (net.Conn, error) { return dialer.DialContext(ctx, "tcp", at) })
		if (err == nil) != c.want {
			t.Errorf("%s: heard %q, %v", name, line, err)
		}
	}
}

// testSessions puts in place of beta's gateway one that says of each session whose it is.
func testSessions(t *testing.T, p *pods) {
	config := p.beta.dialer(t, "", model.WorkloadID("beta.acme", model.SystemNamespace, model.GatewayServiceAccount))
	config.ClientAuth = tls.RequireAnyClientCert
	l := tls.NewListener(fixture.Listen(t), config)
	fixture.Serve(l, func(conn net.Conn) {
		if tlsConn := conn.(*tls.Conn); tlsConn.Handshake() == nil {
			_, _ = fmt.Fprintln(conn, tlsConn.ConnectionState().PeerCertificates[0].URIs[0])
		}
	})
	before := p.near.Gateways
	p.near.Gateways = map[model.ClusterName][]route.GatewayPoint{"beta": {{Address: "127.0.0.1", Port: uint16(l.Addr().(*net.TCPAddr).Port)}}}
	p.push(p.near, "egress")
	p.push(p.near, "own")
	at := p.at(podPorts[1])
	eventually(t, "session of the namespace", from("127.0.0.2").seenAs(at, shopID))
	eventually(t, "session of another one", from("127.0.0.1").seenAs(at, clusterID))
	t.Run("while nobody confirms the pods' addresses", func(t *testing.T) { testUnconfirmed(t, p, at) })
	p.near.Gateways = before
	p.push(p.near, "egress")
	p.push(p.near, "own")
}

// testUnconfirmed has the cluster's egress gateway take all pods for the cluster's, and then again for their namespaces'. Open sessions go on.
func testUnconfirmed(t *testing.T, p *pods, at string) {
	chains := func() int { return p.stat("listener_manager.total_filter_chains_draining") }
	for _, id := range []string{clusterID, shopID} {
		p.envoys["egress"].UseClusterIdentity(id == clusterID)
		eventually(t, "session as "+id, from("127.0.0.2").seenAs(at, id))
		eventually(t, "session of another one", from("127.0.0.1").seenAs(at, clusterID))
		if n := chains(); n != 0 {
			t.Errorf("%d chains end their sessions", n)
		}
	}
}
