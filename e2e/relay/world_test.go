//go:build e2e

package relay

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// released is the last release's binary in the suite's directory.
const released = "hanse-released"

func TestMain(m *testing.M) {
	suite.Isolate(m, func(ctx context.Context, dir string) error {
		_, err := suite.BuildRelease(ctx, filepath.Join(dir, released))
		return err
	})
}

// The sites. cloud and edge are relays, and export nothing. The gateways of plant and office listen only on their loopback interfaces.
const cloud, edge, plant, office = "cloud", "edge", "plant", "office"

var sites = []string{cloud, edge, plant, office}

// The ports of a site, from its first one on. A site's workload is its service, which has its name, and a client of the other private site.
const (
	agentPort = iota
	agentHealth
	gatewayPort
	gatewayHealth
	inboundPort
	proxyHealth
	appHTTP
	appTCP
	upstreamHTTP
	upstreamTCP
)

const greeting = "hello\n"

type world struct {
	*local.Federation
	t   testing.TB
	ctx context.Context //nolint:containedctx // It is the test's.
	// regions has the region of each site, and of the node under "".
	regions map[string]*wan.Region
	env     map[string][]string
	// named is the relay that advertises relayName, if any.
	named string
}

func newWorld(t testing.TB, regions map[string]*wan.Region) *world {
	f, err := suite.NewFederation("relay.test", fixture.Must(os.MkdirTemp(suite.Dir(), "")))
	suite.Must(t, err)
	t.Cleanup(func() {
		if f.Processes.KillLeft(); t.Failed() {
			t.Log(f.LastOutput())
		}
	})
	return &world{Federation: f.On(suite.Host(regions[""])), t: t, ctx: suite.Context(t), regions: regions, env: map[string][]string{}}
}

func (w *world) host(site string) local.Host {
	h := suite.Host(w.regions[site])
	h.Env = w.env[site]
	return h
}

func port(site string, n int) int {
	return map[string]int{cloud: 8000, edge: 8100, plant: 8200, office: 8300}[site] + n
}

func loopback(site string, n int) string { return fmt.Sprint("127.0.0.1:", port(site, n)) }

func (w *world) site(name string) *local.Site {
	h := w.host(name)
	s := &local.Site{
		Name: name, Region: name, Host: h, Listen: h.At(port(name, agentPort)), Health: h.At(port(name, agentHealth)),
		Gateway: h.At(port(name, gatewayPort)), GatewayHealth: h.At(port(name, gatewayHealth)),
	}
	if name == plant || name == office {
		s.Gateway = loopback(name, gatewayPort)
	}
	return s
}

// raise starts all sites, and waits until the private ones reach each other through both relays.
func (w *world) raise() {
	suite.Must(w.t, w.RaiseNodes(w.ctx, w.host("").Node("node", "hub")))
	suite.Must(w.t, w.Apply(w.ctx, "kind: ExportRule\nname: shop\nspec: {from: [\"*\"], namespaces: [shop], to: [\"*\"]}\n"))
	var all errgroup.Group
	for _, name := range sites {
		all.Go(func() error {
			if err := w.Join(w.ctx, w.site(name)); err != nil {
				return err
			}
			if name == cloud || name == edge {
				return w.On(w.host(name)).StartGateway(w.ctx, w.site(name),
					"--relay", "--gateway-advertise", w.advertised(name))
			}
			return errors.Join(w.On(w.host(name)).StartGateway(w.ctx, w.site(name), "--relay-via", cloud+","+edge), w.startWorkload(name))
		})
	}
	suite.Must(w.t, all.Wait())
	w.awaitHealth()
}

func (w *world) awaitHealth() {
	for _, from := range []string{plant, office} {
		suite.Until(w.t, func() error { _, err := w.get(from); return err })
		suite.Until(w.t, func() error {
			out, err := w.Run(w.ctx, "explain", from, "shop/"+other(from)+":http")
			return errors.Join(err, suite.Expect(strings.Count(out, "own probes: good") == 2, "%s does not reach both relays: %s", from, out))
		})
	}
}

func other(site string) string { return map[string]string{plant: office, office: plant}[site] }

// startWorkload serves the caller's identity over HTTP, and an echo after a greeting over TCP.
func (w *world) startWorkload(site string) error {
	identity := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(out http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(out, site+" "+r.Header.Get("X-Forwarded-Client-Cert")) //nolint:gosec // A test reads it.
	})}
	web := w.listen(site, loopback(site, appHTTP))
	go func() { _ = identity.Serve(web) }()
	fixture.Serve(w.listen(site, loopback(site, appTCP)), func(conn net.Conn) {
		_, _ = io.WriteString(conn, greeting)
		fixture.Echo(conn)
	})
	token, err := w.WorkloadToken(w.ctx, site, "--namespace", "shop", "--service-account", site, "--service", site)
	if err != nil {
		return err
	}
	return w.On(w.host(site)).StartProxy("app-"+site, loopback(site, proxyHealth), token, "--locality", site+"/"+site+"-a", "--service", site, "--export",
		"--inbound-port", fmt.Sprint(port(site, inboundPort)),
		"--port", "name=http,number=80,protocol=http,target="+loopback(site, appHTTP), "--port", "name=tcp,number=7,protocol=tcp,target="+loopback(site, appTCP),
		"--upstream", "service="+other(site)+",port=http,bind="+loopback(site, upstreamHTTP), "--upstream", "service="+other(site)+",port=tcp,bind="+loopback(site, upstreamTCP))
}

func (w *world) listen(site, address string) (l net.Listener) {
	suite.Must(w.t, w.regions[site].Do(func() error { l = fixture.ListenAt(w.t, "tcp", address); return nil }))
	return l
}

// get sends a request from a private site to the other one.
func (w *world) get(from string) (string, error) {
	client := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DialContext: w.regions[from].Dial, DisableKeepAlives: true}}
	return suite.Get(w.ctx, client, "http://"+loopback(from, upstreamHTTP)+"/")
}

// connect returns a connection from a private site to the other one's echo, after its greeting.
func (w *world) connect(from string) (net.Conn, error) {
	conn, err := w.regions[from].Dial(w.ctx, "tcp", loopback(from, upstreamTCP))
	if err != nil {
		return nil, err
	}
	_ = conn.SetDeadline(time.Now().Add(suite.Timeout))
	if err := expect(conn, greeting); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

func expect(conn net.Conn, want string) error {
	got := make([]byte, len(want))
	if _, err := io.ReadFull(conn, got); err != nil {
		return err
	}
	return suite.Expect(string(got) == want, "read %q, want %q", got, want)
}

func echo(conn net.Conn, text string) error {
	if _, err := io.WriteString(conn, text); err != nil {
		return err
	}
	return expect(conn, text)
}

// stall returns a connection whose reader has stopped, once its writer is blocked.
func (w *world) stall(from string) net.Conn {
	conn, err := w.connect(from)
	suite.Must(w.t, err)
	for block := make([]byte, 1<<20); err == nil; {
		_ = conn.SetWriteDeadline(time.Now().Add(time.Second))
		_, err = conn.Write(block)
	}
	return conn
}

// hold opens n connections, and uses each once all are open.
func (w *world) hold(from string, n int) error {
	if n == 0 {
		return nil
	}
	conn, err := w.connect(from)
	if err != nil {
		return err
	}
	return errors.Join(w.hold(from, n-1), echo(conn, "x"), conn.Close())
}

// finding waits until 'hanse check' prints a text.
func (w *world) finding(text string) {
	w.t.Helper()
	suite.Until(w.t, func() error {
		out, _ := w.Run(w.ctx, "check", "-o", "json")
		return suite.Expect(strings.Contains(out, text), "no finding says %q: %s", text, out)
	})
}

// tunnels returns the number of a private site's tunnels that a relay has.
func (w *world) tunnels(relay, site string) int {
	metrics, _ := suite.Get(w.ctx, &http.Client{Transport: &http.Transport{DialContext: w.regions[relay].Dial, DisableKeepAlives: true}}, "http://"+w.site(relay).GatewayHealth+"/metrics")
	var n int
	_, rest, _ := strings.Cut(metrics, `hanse_relay_tunnels{cluster="`+site+`"} `)
	_, _ = fmt.Sscan(rest, &n)
	return n
}

// httpProxy serves CONNECT in the node's region to clients with the user name "hanse" and the present password.
func (w *world) httpProxy(password *atomic.Pointer[string]) string {
	return fixture.Serve(w.listen("", w.host("").At(3128)), func(conn net.Conn) {
		r, err := http.ReadRequest(bufio.NewReader(conn))
		if err != nil || r.Header.Get("Proxy-Authorization") != "Basic "+base64.StdEncoding.EncodeToString([]byte("hanse:"+*password.Load())) {
			_, _ = io.WriteString(conn, "HTTP/1.1 407 Proxy Authentication Required\r\n\r\n")
			return
		}
		if r.Host == w.site(w.named).Gateway {
			_, _ = io.WriteString(conn, "HTTP/1.1 403 Forbidden\r\n\r\n")
			return
		}
		far, err := w.regions[""].Dial(w.ctx, "tcp", strings.Replace(r.Host, relayName, w.host(w.named).Address, 1))
		if err != nil {
			_, _ = io.WriteString(conn, "HTTP/1.1 503 Service Unavailable\r\n\r\n")
			return
		}
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\n\r\n")
		go func() { _, _ = io.Copy(far, conn); _ = far.Close() }()
		_, _ = io.Copy(conn, far)
	})
}
