//go:build e2e

package matrix

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/load"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// policies let everybody call shop; eu falls back on us, then ap.
const policies = `kind: ExportRule
name: shop-everywhere
spec:
  from: ["*"]
  namespaces: [shop]
  to: ["*"]
---
kind: FailoverPolicy
name: default
spec:
  failover:
    - {from: eu, to: [us, ap]}
`

// The ports of every region's address. Gateways and workloads add their index to theirs.
const gatewayPort, inboundPort = 7740, 7760

// The ports of every region's loopback.
const (
	healthPort   = 7800
	appHTTPPort  = 8100
	appGRPCPort  = 8200
	appLinesPort = 8300
)

// upstreams is where the callers' Envoy offers the service.
var upstreams = map[string]string{HTTP: "127.0.0.1:9001", GRPC: "127.0.0.1:9002", TCP: "127.0.0.1:9003"}

// servicePorts are the service's ports by protocol.
var servicePorts = map[string]struct {
	name, protocol string
	number, target int
}{
	HTTP: {"http", "http", 8080, appHTTPPort},
	GRPC: {"rpc", "grpc", 8081, appGRPCPort},
	TCP:  {"lines", "tcp", 9000, appLinesPort},
}

// cast is what runs in the regions beside nodes and agents.
func cast() []*proxy {
	return []*proxy{
		{name: "gw-us-1", region: "us", gateway: true},
		{name: "gw-us-2", region: "us", gateway: true},
		{name: "gw-ap-1", region: "ap", gateway: true},
		{name: "cart-us-1", region: "us", service: "cart"},
		{name: "cart-us-2", region: "us", service: "cart"},
		{name: "cart-us-3", region: "us", service: "cart"},
		{name: "cart-ap-1", region: "ap", service: "cart"},
		{name: "cart-ap-2", region: "ap", service: "cart"},
		{name: "web-eu", region: "eu"},
	}
}

// raise starts everything and waits until it works.
func (w *world) raise(ctx context.Context) error {
	var nodes []*local.Node
	for _, name := range order {
		nodes = append(nodes, w.sites[name].node)
	}
	if err := w.RaiseNodes(ctx, nodes...); err != nil {
		return err
	}
	for _, name := range order {
		if err := w.Join(ctx, w.sites[name].agent); err != nil {
			return err
		}
	}
	if err := w.Apply(ctx, policies); err != nil {
		return err
	}
	for _, p := range cast() {
		s := w.sites[p.region]
		p.index = len(s.proxies) + 1
		p.health = "127.0.0.1:" + strconv.Itoa(healthPort+p.index)
		s.proxies = append(s.proxies, p)
		if err := w.introduce(ctx, p); err != nil {
			return fmt.Errorf("start %s: %w", p.name, err)
		}
	}
	return fleet.Eventually(ctx, time.Minute, func() error { return w.whole(ctx) })
}

// introduce gets a proxy its token and starts it.
func (w *world) introduce(ctx context.Context, p *proxy) (err error) {
	if p.token, err = suite.ProxyToken(ctx, w.Federation, p.region, p.service, p.gateway); err != nil {
		return err
	}
	if err := w.startApp(p); err != nil {
		return err
	}
	return w.startProxy(p)
}

func (w *world) startProxy(p *proxy) error {
	argv := []string{"--locality", p.region + "/" + p.region + "-a"}
	switch {
	case p.gateway:
		argv = append(argv, "--gateway", "--gateway-listen", w.sites[p.region].host.At(gatewayPort+p.index))
	case p.service == "":
		for _, protocol := range Protocols {
			argv = append(argv, "--upstream", fmt.Sprintf("service=cart,port=%s,bind=%s", servicePorts[protocol].name, upstreams[protocol]))
		}
	default:
		argv = append(argv, "--service", p.service, "--export", "--inbound-port", strconv.Itoa(inboundPort+p.index),
			"--check", "kind=http,target="+p.app(HTTP)+",path=/healthz,interval=250ms,timeout=500ms")
		for _, protocol := range Protocols {
			sp := servicePorts[protocol]
			argv = append(argv, "--port", fmt.Sprintf("name=%s,number=%d,protocol=%s,target=%s", sp.name, sp.number, sp.protocol, p.app(protocol)))
		}
	}
	return w.in(p.region).StartProxy(p.name, p.health, p.token, argv...)
}

// app is where the application behind a proxy serves a protocol.
func (p *proxy) app(protocol string) string {
	return "127.0.0.1:" + strconv.Itoa(servicePorts[protocol].target+p.index)
}

func (w *world) startApp(p *proxy) error {
	if p.service == "" {
		return nil
	}
	return w.in(p.region).StartApp("app-"+p.name, "-service", p.service, "-instance", p.name, "-region", p.region,
		"-http", p.app(HTTP), "-grpc", p.app(GRPC), "-tcp", p.app(TCP))
}

// makeCalls sends a protocol's requests from the clients' region, and ends those of the pass before.
func (w *world) makeCalls(protocol string) error {
	if w.protocol != "" {
		w.Processes.Kill("load-" + w.protocol)
	}
	w.protocol = protocol
	w.record = &load.Record{}
	socket := filepath.Join(w.Dir, protocol+".sock")
	if err := collect(socket, w.record); err != nil {
		return err
	}
	return w.Start("load-"+protocol, os.Args[0], "load", strconv.Itoa(rate()), protocol, upstreams[protocol], socket)
}
