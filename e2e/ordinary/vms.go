//go:build e2e

package ordinary

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// relayVariable is set if other sites reach the VMs of home through a relay.
const relayVariable = "HANSE_ORDINARY_RELAY"

// policies let everybody call shop.
const policies = "kind: ExportRule\nname: shop\nspec: {from: [\"*\"], namespaces: [shop], to: [\"*\"]}\n"

// Where workloads with a proxy of their own call: declared upstreams on loopback, all services by their Host, or by their virtual addresses.
const (
	upstreamHost = "127.0.0.1"
	byHostPort   = 9000
	// upstreamPort is the first declared upstream's.
	upstreamPort = 9001
)

// vmPorts are those that workloads with a proxy of their own can offer and call: all but UDP.
var vmPorts = Ports[:len(Ports)-1]

// raiseVMs makes a federation of two sites with real processes: home serves, far calls, and so do workloads behind slow lines.
func (w *world) raiseVMs(ctx context.Context) error {
	if err := w.RaiseNodes(ctx, w.host(home).Node("node", home)); err != nil {
		return err
	}
	if err := w.Apply(ctx, policies); err != nil {
		return err
	}
	for _, site := range []string{home, far} {
		if err := w.Join(ctx, w.host(site).Site(site)); err != nil {
			return err
		}
	}
	var proxies errgroup.Group
	proxies.Go(func() error { return w.gateways(ctx) })
	proxies.Go(func() error {
		return w.proxy(ctx, home, home, "cart", identity("cart"), append(w.served(), "--service", "cart", "--export")...)
	})
	proxies.Go(func() error { return w.proxy(ctx, home, home, "web-"+home, identity("web"), caller()...) })
	proxies.Go(func() error { return w.proxy(ctx, far, far, "web-"+far, identity("web"), caller()...) })
	for _, l := range lineRates {
		proxies.Go(func() error { return w.proxy(ctx, far, l.region, "web-"+l.region, identity("web"), caller()...) })
	}
	return proxies.Wait()
}

// gateways starts the gateway of home: one that callers reach, or one that only a relay beside it does.
func (w *world) gateways(ctx context.Context) error {
	token := []string{"--gateway"}
	if os.Getenv(relayVariable) == "" {
		return w.proxy(ctx, home, home, "gw", token, "--gateway", "--gateway-listen", w.host(home).At(7722))
	}
	relay := w.host(home).Site("relay")
	relay.Listen, relay.Health = w.host(home).At(7712), w.host(home).At(7713)
	if err := w.Join(ctx, relay); err != nil {
		return err
	}
	if err := w.proxy(ctx, relay.Name, home, "relay", token, "--gateway", "--gateway-listen", relay.Gateway, "--relay"); err != nil {
		return err
	}
	return w.proxy(ctx, home, home, "gw", token, "--gateway", "--gateway-listen", "127.0.0.1:7723", "--relay-via", relay.Name)
}

func identity(name string) []string {
	return []string{"--namespace", "shop", "--service-account", name, "--service", name}
}

// served is what the service's proxy is told of its ports.
func (w *world) served() []string {
	var out []string
	for i, p := range vmPorts {
		out = append(out, "--port", fmt.Sprintf("name=%s,number=%d,protocol=%s,target=%s", p.Port, firstPort+i, p.Protocol, w.direct()[p.Port]))
	}
	return out
}

// caller is what a calling workload's proxy is told.
func caller() []string {
	out := []string{"--open-http", net.JoinHostPort(upstreamHost, strconv.Itoa(byHostPort)), "--vips"}
	for i, p := range vmPorts {
		out = append(out, "--upstream", fmt.Sprintf("service=cart,port=%s,bind=%s:%d", p.Port, upstreamHost, upstreamPort+i))
	}
	return out
}

// proxy starts a proxy of a site in a region, and waits until it is ready.
func (w *world) proxy(ctx context.Context, site, region, name string, token []string, args ...string) error {
	return w.proxyOf(ctx, w.On(w.host(region)), site, name, token, args...)
}

func (w *world) proxyOf(ctx context.Context, there *local.Federation, site, name string, token []string, args ...string) error {
	text, err := w.WorkloadToken(ctx, site, token...)
	if err != nil {
		return err
	}
	index := int(w.proxies.Add(1))
	health := fmt.Sprint("127.0.0.1:", 7800+index)
	if err := there.StartProxy(name, health, text, append(args, "--inbound-port", strconv.Itoa(7760+index), "--locality", site+"/"+site+"-a")...); err != nil {
		return err
	}
	return there.Await(ctx, name, health)
}

// byHost is where a calling workload reaches every HTTP service by its Host.
func byHost() map[Port]string {
	at := net.JoinHostPort(upstreamHost, strconv.Itoa(byHostPort))
	return map[Port]string{Wire: at, Web: at, H2: at, RPC: at}
}

// virtual is where it reaches the service's virtual address.
func (w *world) virtual(ctx context.Context) (map[Port]string, error) {
	vip, err := suite.VIP(ctx, w.Federation, far, "cart.shop")
	return portsAt(vip, firstPort), err
}

// byName starts a proxy that captures, and returns the service at the address that its name gets there.
func (w *world) byName(ctx context.Context) (Target, error) {
	if err := w.vms(); err != nil {
		return Target{}, err
	}
	files := w.Data("files")
	private, err := suite.PrivateFiles(files, "")
	if err != nil {
		return Target{}, err
	}
	vm, err := suite.Wrapped(w.On(w.host(captured)), captured, private)
	if err != nil {
		return Target{}, err
	}
	if err := w.proxyOf(ctx, vm, far, "web-"+captured, identity("web"), "--capture"); err != nil {
		return Target{}, err
	}
	var vip string
	if err := fleet.Eventually(ctx, time.Minute, func() (err error) {
		vip, err = suite.InHosts(files, "cart.shop.svc.clusterset.local")
		return err
	}); err != nil {
		return Target{}, err
	}
	to := w.target(captured, portsAt(vip, firstPort))
	return to, w.answers(ctx, to)
}
