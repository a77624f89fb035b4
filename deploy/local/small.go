package local

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/hanse-mesh/hanse/internal/fleet"
)

// Small is a federation to play with: one node, the sites eu and us with a gateway each, the service cart in both, and the service web in eu, which
// calls cart.
type Small struct {
	*Federation
	Node *Node
	// EU is the site of web, and of one of the carts, US that of the other one.
	EU, US *Site
	// Web calls cart at the address Upstreams[Cart].
	Web, CartEU, CartUS *Workload
}

// Cart is the service that web calls.
const Cart = "cart.shop:http"

const everybodyCallsShop = `kind: ExportRule
name: shop-everywhere
spec: {from: ["*"], namespaces: [shop], to: ["*"]}
`

// RaiseSmall starts everything and waits until web's calls are answered. It tells each step that is done.
func RaiseSmall(ctx context.Context, f *Federation, tell func(string)) (*Small, error) {
	s := newSmall(f)
	if err := s.raise(ctx, tell, nil, nil); err != nil {
		return nil, err
	}
	return s, nil
}

func newSmall(f *Federation) *Small {
	return &Small{
		Federation: f, Node: f.NewNode("node", "eu"), EU: f.NewSite("eu"), US: f.NewSite("us"),
		Web: f.Define(&Workload{
			Name: "web-eu", Site: "eu", Namespace: "shop", Service: "web", Upstreams: map[string]string{Cart: f.Ports.Address()},
		}),
		CartEU: f.Define(&Workload{Name: "cart-eu", Site: "eu", Namespace: "shop", Service: "cart", Export: true}),
		CartUS: f.Define(&Workload{Name: "cart-us", Site: "us", Namespace: "shop", Service: "cart", Export: true}),
	}
}

// raise starts everything, with further sites and workloads.
func (s *Small) raise(ctx context.Context, tell func(string), sites []*Site, workloads []*Workload) error {
	if err := s.RaiseNodes(ctx, s.Node); err != nil {
		return err
	}
	tell("a federation node is running")
	sites = append(sites, s.EU, s.US)
	if err := s.join(ctx, sites); err != nil {
		return err
	}
	tell("the clusters have joined")
	if err := s.startProxies(ctx, sites, append(workloads, s.CartEU, s.CartUS, s.Web)); err != nil {
		return err
	}
	tell("gateways and services are running, each with an Envoy")
	return s.awaitAnswer(ctx, Cart)
}

// process is a role with its health address.
type process struct{ name, health string }

func (s *Small) join(ctx context.Context, sites []*Site) error {
	var agents []process
	for _, site := range sites {
		token, err := s.JoinToken(ctx, site.Name, "shop")
		if err != nil {
			return err
		}
		if err := s.StartAgent(site, token); err != nil {
			return err
		}
		agents = append(agents, process{site.AgentName(), site.Health})
	}
	if err := s.await(ctx, agents...); err != nil {
		return err
	}
	return s.Apply(ctx, everybodyCallsShop)
}

func (s *Small) startProxies(ctx context.Context, sites []*Site, workloads []*Workload) error {
	var proxies []process
	for _, site := range sites {
		if err := s.StartGateway(ctx, site); err != nil {
			return err
		}
		proxies = append(proxies, process{site.GatewayName(), site.GatewayHealth})
	}
	if err := s.RaiseWorkloads(ctx, workloads...); err != nil {
		return err
	}
	return s.await(ctx, proxies...)
}

// awaitAnswer waits until a call of web's is answered.
func (s *Small) awaitAnswer(ctx context.Context, upstream string) error {
	client := &http.Client{Timeout: 5 * time.Second}
	return fleet.Eventually(ctx, patience, func() error {
		if _, err := Request(ctx, client, http.MethodGet, "http://"+s.Web.Upstreams[upstream]+"/"); err != nil {
			return fmt.Errorf("requests from web to %s fail: %w", upstream, err)
		}
		return nil
	})
}

// await waits until these processes are ready.
func (f *Federation) await(ctx context.Context, processes ...process) error {
	for _, p := range processes {
		if err := f.Await(ctx, p.name, p.health); err != nil {
			return err
		}
	}
	return nil
}
