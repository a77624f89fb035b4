//go:build e2e

package standby

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

var must = suite.Must

// cable is a TCP relay. While it is cut, it holds back everything, and delivers that afterwards.
type cable struct {
	address string
	// whole is locked for writing while the cable is cut.
	whole sync.RWMutex
}

func newCable(t *testing.T, to string) *cable {
	c := &cable{}
	c.address = fixture.Serve(fixture.Listen(t), func(near net.Conn) {
		far, err := new(net.Dialer).DialContext(t.Context(), "tcp", to)
		if err == nil {
			go c.carry(near, far)
			c.carry(far, near)
		}
		_ = near.Close()
	})
	return c
}

func (c *cable) carry(from, to net.Conn) {
	defer func() { _ = to.Close() }()
	for buffer := make([]byte, 32<<10); ; {
		n, err := from.Read(buffer)
		c.whole.RLock()
		c.whole.RUnlock() //nolint:staticcheck // It only waits.
		if _, unsent := to.Write(buffer[:n]); err != nil || unsent != nil {
			return
		}
	}
}

// cut cuts cables, and returns the function that repairs them.
func cut(cables ...*cable) (repair func()) {
	for _, c := range cables {
		c.whole.Lock()
	}
	return func() {
		for _, c := range cables {
			c.whole.Unlock()
		}
	}
}

// world is a node, the site eu with web, and the site us with two agents, a gateway and cart.
type world struct {
	*local.Federation
	t         *testing.T
	node      *local.Node
	us        *local.Site
	agents    [2]*agent
	web, cart *local.Workload
}

// agent is one of the two of us. Proxies and the other agent reach it by inbound, and it reaches the node by uplink. Only tests use listen.
type agent struct {
	*world
	name, listen, health string
	inbound, uplink      *cable
	flags                []string
	// binary is empty for the present build.
	binary string
}

func newWorld(t *testing.T, flags ...string) *world {
	w := &world{Federation: suite.Federation(t, "standby.test"), t: t}
	w.node, w.us = w.NewNode("node", "eu"), w.NewSite("us")
	for i, name := range []string{w.us.AgentName(), "second-us"} {
		a := &agent{world: w, name: name, listen: w.Ports.Address(), health: w.Ports.Address(), flags: flags}
		a.inbound, a.uplink, w.agents[i] = newCable(t, a.listen), newCable(t, w.node.GRPC), a
	}
	return w
}

// raise starts the proxies before the standby, so that they must learn its address from the agent.
func (w *world) raise() (first, second *agent) {
	ctx, eu := w.t.Context(), w.NewSite("eu")
	first, second = w.agents[0], w.agents[1]
	// A federation that this build has founded would refuse an agent of the last release.
	must(w.t, w.Using(cmp.Or(first.binary, w.Hanse)).RaiseNodes(ctx, w.node))
	must(w.t, w.Apply(ctx, `{kind: ExportRule, name: shop, spec: {from: ['*'], namespaces: [shop], to: ['*']}}`))
	first.start("--token", w.run("token create cluster us --export shop"))
	must(w.t, w.Join(ctx, eu), w.Await(ctx, first.name, first.health))
	w.cart = w.Define(&local.Workload{Name: "cart-1", Site: "us", Namespace: "shop", Service: "cart", Export: true})
	w.web = w.Define(&local.Workload{Name: "web-1", Site: "eu", Namespace: "shop", Upstreams: map[string]string{local.Cart: w.Ports.Address()}})
	must(w.t, w.StartGateway(ctx, w.us), w.RaiseWorkloads(ctx, w.cart, w.web))
	second.start("--standby", "--token", first.run("token create standby"))
	w.settled()
	return first, second
}

func (w *world) run(line string) string {
	w.t.Helper()
	out, err := w.Run(w.t.Context(), strings.Fields(line)...)
	must(w.t, err)
	return out
}

func (a *agent) start(flags ...string) {
	must(a.t, a.Start(a.name, slices.Concat([]string{
		cmp.Or(a.binary, a.Hanse), "agent", "--data-dir", a.Data(a.name), "--cluster", "us", "--region", "us",
		"--listen", a.listen, "--health-listen", a.health,
		"--advertise", a.inbound.address, "--server", a.uplink.address,
	}, a.flags, flags)...))
}

func (a *agent) kill() { a.Processes.Kill(a.name) }

// run runs a command on the agent's machine.
func (a *agent) run(line string) string {
	a.t.Helper()
	return a.world.run(line + " --data-dir " + a.Data(a.name))
}

func (a *agent) fails(line, says string) {
	a.t.Helper()
	if _, err := a.Run(a.t.Context(), append(strings.Fields(line), "--data-dir", a.Data(a.name))...); err == nil || !strings.Contains(err.Error(), says) {
		a.t.Errorf("%s at %s: got %v, want an error that says %q", line, a.name, err, says)
	}
}

// admin sends a request to the admin socket.
func (a *agent) admin(ctx context.Context, method, path string, in, out any) error {
	req := fixture.Must(http.NewRequestWithContext(ctx, method, "http://agent"+path, bytes.NewReader(fixture.Must(json.Marshal(in)))))
	resp, err := suite.Socket(a.Data(a.name), 15*time.Second).Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		said, _ := io.ReadAll(resp.Body)
		return fmt.Errorf("%s: %s", resp.Status, said)
	}
	return json.NewDecoder(resp.Body).Decode(out)
}

func (a *agent) status() site.AgentStatus {
	s := site.AgentStatus{Pair: &site.PairStatus{Problem: "no status"}}
	if got := (site.AgentStatus{}); a.admin(a.t.Context(), http.MethodGet, "/v1/status", nil, &got) == nil && got.Pair != nil {
		s = got
	}
	return s
}

func (a *agent) says(text string) {
	a.t.Helper()
	suite.Until(a.t, func() error {
		s := a.status().Pair
		return suite.Expect(strings.Contains(s.Problem, text), "%s does not say %q: %+v", a.name, text, s)
	})
}

// settled waits until one agent publishes and the other one is current.
func (w *world) settled() (active, standby *agent) {
	w.t.Helper()
	suite.Until(w.t, func() error {
		active, standby = w.agents[0], w.agents[1]
		a, b := active.status(), standby.status()
		if b.Pair.Active {
			active, standby, a, b = standby, active, b, a
		}
		return suite.Expect(a.Pair.Active && a.Connected && !b.Pair.Active && a.Pair.Problem+b.Pair.Problem == "", "%+v and %+v", a.Pair, b.Pair)
	})
	return active, standby
}

// serves waits until the agent publishes, and the federation shows proxies as connected to it.
func (a *agent) serves(proxies ...string) {
	a.t.Helper()
	suite.Becomes(a.t, a.name+" publishes", func() bool { s := a.status(); return s.Pair.Active && s.Epoch > 0 })
	operator := fixture.Must(suite.Operator(a.OperatorTokenFile()))
	defer operator.CloseIdleConnections()
	for _, name := range proxies {
		suite.Until(a.t, func() error {
			// The node asks the agent.
			var w model.ProxyStatus
			said, err := suite.Get(a.t.Context(), operator, "https://"+a.node.REST+"/v1/workloads/us/"+name)
			return suite.Expect(json.Unmarshal([]byte(said), &w) == nil && w.Connected && w.Ready, "%s is not connected: %s, %v", name, said, err)
		})
	}
}

// finds waits until 'hanse check' has a finding with a code and a text; without a text, until it has none with that code.
func (w *world) finds(code, text string) {
	w.t.Helper()
	suite.Until(w.t, func() error {
		said, _ := w.Run(w.t.Context(), "check", "--only", code, "-o", "json")
		return suite.Expect(strings.Contains(said, `"findings"`) && strings.Contains(said, `"code": "`+code) == (text != "") && strings.Contains(said, text), "%s", said)
	})
}

// withoutFailures sends POSTs from web to cart during a step, on new and kept connections.
func (w *world) withoutFailures(step func()) {
	w.t.Helper()
	suite.WithoutFailures(w.t, load.Config{Rate: 20, Timeout: 20 * time.Second, Kept: 1, PostEvery: 1, Dial: load.HTTP(w.web.Upstreams[local.Cart])}, step)
}
