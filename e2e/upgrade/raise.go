//go:build e2e

package upgrade

import (
	"context"
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// The machines of a site. Proxies have those from firstProxy on.
const (
	nodeHost, agentHost = 1, 2
	firstProxy          = 11
)

// The ports of the callers' proxy, and of the applications.
const (
	upstreamPort, linesPort, feedPort, byHostPort = 9001, 9002, 9003, 9004
	appHTTP, appLines, appFeed                    = 8080, 9000, 8081
)

// drainedProxy is the proxy that an operator has drained.
const drainedProxy = "parts-eu"

// workload is a proxy to be, with the application behind it.
type workload struct {
	name, site, service string
	gateway             bool
}

// cast is who is there. Calls go from web-eu to cart: to us, and to ap when us has none.
func cast() []workload {
	return []workload{
		{name: "gw-eu", site: "eu", gateway: true},
		{name: "gw-us-1", site: "us", gateway: true},
		{name: "gw-us-2", site: "us", gateway: true},
		{name: "gw-ap", site: "ap", gateway: true},
		{name: "cart-us-1", site: "us", service: "cart"},
		{name: "cart-us-2", site: "us", service: "cart"},
		{name: "cart-ap", site: "ap", service: "cart"},
		{name: drainedProxy, site: "eu", service: "parts"},
		{name: "web-eu", site: "eu"},
	}
}

// raise starts everything with the released binary, with nodes in these sites. An operator has drained parts, which outlives restarts.
func (w *world) raise(ctx context.Context, nodes []string, nodeFlags ...string) error {
	if err := w.raiseNodes(ctx, nodes, nodeFlags); err != nil {
		return fmt.Errorf("raise the nodes: %w", err)
	}
	for _, site := range sites {
		token, err := w.Using(w.released).JoinToken(ctx, site, "shop")
		if err != nil {
			return err
		}
		// A restarted proxy renews within a thirtieth of its certificate's life. So every build renews with every other, and the release must accept the new keys.
		m := newAgent(site, site, agentHost, "--token", token, "--api-workloads", "shop", "--svid-ttl", "5m")
		if err := w.add(ctx, m); err != nil {
			return err
		}
	}
	if err := w.writeData(ctx); err != nil {
		return err
	}
	for i, p := range cast() {
		if err := w.introduce(ctx, p, firstProxy+i); err != nil {
			return err
		}
	}
	if _, err := w.Using(w.released).Run(ctx, "proxy", "drain", "--data-dir", w.Data(drainedProxy)); err != nil {
		return err
	}
	_, err := w.Using(w.released).Run(ctx, "wait", "--timeout", "30s")
	return err
}

// add starts a new member with the released binary.
func (w *world) add(ctx context.Context, m *member) error {
	w.members = append(w.members, m)
	return w.run(ctx, w.released, m)
}

func (w *world) raiseNodes(ctx context.Context, in, flags []string) error {
	tokens, err := w.Using(w.released).Found(ctx, local.Host{Address: address(in[0], nodeHost)}.Node("node-"+in[0], in[0]))
	if err != nil {
		return err
	}
	tokens = append([]string{""}, tokens...)
	for i, site := range in {
		if err := w.add(ctx, newNode("node-"+site, site, nodeHost, tokens[i], flags...)); err != nil {
			return err
		}
	}
	return nil
}

// newNode, newAgent and newProxy return members that have not started.
func newNode(name, site string, host int, token string, flags ...string) *member {
	m := &member{name: name, role: "server", site: site, host: host}
	m.start = func(f *local.Federation) error { return f.StartNode(m.machine().Node(name, site), token, flags...) }
	return m
}

func newAgent(cluster, site string, host int, flags ...string) *member {
	m := &member{name: "agent-" + cluster, role: "agent", site: site, host: host}
	s := m.machine().Site(cluster)
	s.Region = site
	m.start = func(f *local.Federation) error { return f.StartAgent(s, "", flags...) }
	return m
}

func newProxy(name, site string, host int, token string, flags ...string) *member {
	m := &member{name: name, role: "proxy", site: site, host: host, gateway: slices.Contains(flags, "--gateway")}
	flags = append(flags, "--drain-time", "2s", "--locality", site+"/"+site+"-a")
	m.start = func(f *local.Federation) error { return f.StartProxy(name, m.health(), token, flags...) }
	return m
}

// introduce gets a proxy its token, and starts it with its application.
func (w *world) introduce(ctx context.Context, p workload, host int) error {
	token, err := suite.ProxyToken(ctx, w.Using(w.released), p.site, p.service, p.gateway)
	if err != nil {
		return err
	}
	m := local.Host{Address: address(p.site, host)}
	var flags []string
	switch {
	case p.gateway:
		flags = append(flags, "--gateway", "--gateway-listen", m.At(7722))
	case p.service == "":
		flags = append(flags, "--vips", "--open-http", m.At(byHostPort),
			"--upstream", "service=cart,port=http,bind="+m.At(upstreamPort),
			"--upstream", "service=cart,port=lines,bind="+m.At(linesPort),
			"--upstream", "service=cart,port=feed,bind="+m.At(feedPort))
	default:
		if err := w.startApp(p, m); err != nil {
			return err
		}
		flags = append(flags, "--service", p.service, "--export", "--check", "kind=http,target="+m.At(appHTTP)+",path=/healthz,interval=250ms,timeout=1s",
			"--port", "name=http,number=8080,protocol=http,target="+m.At(appHTTP),
			"--port", "name=lines,number=9000,protocol=tcp,target="+m.At(appLines),
			"--port", "name=feed,number=8081,protocol=http,target="+m.At(appFeed))
	}
	return w.add(ctx, newProxy(p.name, p.site, host, token, flags...))
}

func (w *world) startApp(p workload, m local.Host) error {
	m.Env = []string{feedVariable + "=" + m.At(appFeed)}
	return w.On(m).StartApp("app-"+p.name, "-service", p.service, "-instance", p.name, "-region", p.site, "-http", m.At(appHTTP), "-tcp", m.At(appLines))
}
