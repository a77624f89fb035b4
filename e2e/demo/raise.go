package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// policies is what the demo's operator decides: shop is called from everywhere, ledger from eu only; eu falls back on us, then ap.
const policies = `kind: ExportRule
name: shop-everywhere
spec:
  from: ["*"]
  namespaces: [shop]
  to: ["*"]
---
kind: ExportRule
name: ledger-for-eu
spec:
  from: [us]
  namespaces: [bank]
  services: [ledger]
  to: [eu]
---
kind: FailoverPolicy
name: default
spec:
  failover:
    - {from: eu, to: [us, ap]}
    - {from: us, to: [eu, ap]}
    - {from: ap, to: [us, eu]}
`

func (s *story) raiseFederation(ctx context.Context) error {
	err := s.RaiseNodes(ctx, s.regions["eu"].node, s.regions["us"].node, s.regions["ap"].node)
	if err := s.check("hanse server init creates the federation, and two more nodes join", err); err != nil {
		return err
	}
	return s.timed("three voters, one leader, all alive", func() error {
		return fleet.Eventually(ctx, 30*time.Second, func() error { return s.nodesAlive(ctx, 3) })
	})
}

// nodesAlive checks that n nodes are alive and one leads.
func (s *story) nodesAlive(ctx context.Context, n int) error {
	var st rest.Status
	if err := s.Read(ctx, &st, "status"); err != nil {
		return err
	}
	alive := 0
	for _, node := range st.Nodes {
		if node.Alive && local.Ready(ctx, s.regions[strings.TrimPrefix(node.Name, "node-")].node.Health) == nil {
			alive++
		}
	}
	if alive != n || st.Leader == "" {
		return fmt.Errorf("%d of %d nodes alive, leader %q", alive, n, st.Leader)
	}
	return nil
}

func (s *story) joinSites(ctx context.Context) error {
	exports := map[string][]string{"eu": {"shop", "hidden"}, "us": {"shop", "bank"}, "ap": {"shop"}}
	tokens := map[string]string{}
	for _, name := range s.order {
		var err error
		if tokens[name], err = s.JoinToken(ctx, name, exports[name]...); err != nil {
			return err
		}
		if err := s.StartAgent(s.regions[name].site, tokens[name]); err != nil {
			return err
		}
	}
	err := s.timed("the agents of eu, us and ap join outbound, each with its token", func() error {
		return local.WaitReady(ctx, 30*time.Second, s.regions["eu"].site.Health, s.regions["us"].site.Health, s.regions["ap"].site.Health)
	})
	if err != nil {
		return err
	}
	_ = s.check("a used token is rejected for another agent", s.joinRefused(ctx, "thief", "eu", tokens["eu"], "used"))
	spare, err := s.JoinToken(ctx, "sa")
	if err != nil {
		return err
	}
	_ = s.check("a token for cluster sa admits no other name", s.joinRefused(ctx, "scope", "moon", spare, "sa"))
	_ = s.check("a mistyped token is reported as such", s.joinRefused(ctx, "typo", "sa", spare[:60], "token"))
	return s.applyPolicies(ctx)
}

// joinRefused runs an agent that must end with an error that contains want.
func (s *story) joinRefused(ctx context.Context, dir, cluster, token, want string) error {
	a := s.Ports.Addresses(2)
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	_, err := s.Run(ctx, "agent", "--data-dir", s.Data("agent-"+dir), "--cluster", cluster, "--region", "eu",
		"--listen", a[0], "--health-listen", a[1], "--token", token)
	switch {
	case err == nil:
		return letIn("the agent joined")
	case ctx.Err() != nil:
		return errors.New("the agent was not refused within 15 s")
	case !strings.Contains(err.Error(), want):
		return fmt.Errorf("the error does not say %q: %w", want, err)
	}
	return nil
}

func (s *story) applyPolicies(ctx context.Context) error {
	return s.check("hanse apply writes two export rules and a failover policy", s.Apply(ctx, policies))
}

// The upstreams that the demo's callers declare.
const (
	cartHTTP    = "cart.shop:http"
	cartLines   = "cart.shop:lines"
	stockHTTP   = "stock.shop:http"
	ledgerHTTP  = "ledger.bank:http"
	ledgerLines = "ledger.bank:lines"
)

func (s *story) startEverything(ctx context.Context) error {
	for _, name := range s.order {
		if err := s.StartGateway(ctx, s.regions[name].site); err != nil {
			return err
		}
	}
	for _, l := range s.cast() {
		if err := s.StartWorkload(ctx, s.define(l)); err != nil {
			return err
		}
	}
	var addresses []string
	for _, name := range s.order {
		addresses = append(addresses, s.regions[name].site.GatewayHealth)
		for _, l := range s.regionWorkloads(name) {
			addresses = append(addresses, l.Health)
		}
	}
	err := s.timed(fmt.Sprintf("%d proxies are enrolled, their Envoys configured, their workloads healthy", len(addresses)), func() error {
		return local.WaitReady(ctx, 60*time.Second, addresses...)
	})
	if err == nil {
		s.say("Follow the demo in the web UI; the browser warns about its certificate:\n    %s", s.page(ctx))
	}
	return err
}

// cast is the demo's workloads: cart everywhere, stock in us and ap, ledger in us alone, and a caller in each region.
func (s *story) cast() []*local.Workload {
	bind := func(targets ...string) map[string]string {
		out := map[string]string{}
		for i, a := range s.Ports.Addresses(len(targets)) {
			out[targets[i]] = a
		}
		return out
	}
	return []*local.Workload{
		{Name: "cart-eu-1", Site: "eu", Namespace: "shop", Service: "cart", Export: true},
		{Name: "web-eu", Site: "eu", Namespace: "shop", Upstreams: bind(cartHTTP, cartLines, stockHTTP, ledgerHTTP, ledgerLines), OpenHTTP: s.Ports.Address(), VIPs: true},
		{Name: "cart-us-1", Site: "us", Namespace: "shop", Service: "cart", Export: true},
		{Name: "stock-us-1", Site: "us", Namespace: "shop", Service: "stock", Export: true},
		{Name: "ledger-us-1", Site: "us", Namespace: "bank", Service: "ledger", Export: true},
		{Name: "web-us", Site: "us", Namespace: "shop", Upstreams: bind(cartHTTP, stockHTTP)},
		{Name: "cart-ap-1", Site: "ap", Namespace: "shop", Service: "cart", Export: true},
		{Name: "stock-ap-1", Site: "ap", Namespace: "shop", Service: "stock", Export: true},
		{Name: "web-ap", Site: "ap", Namespace: "shop", Upstreams: bind(cartHTTP, stockHTTP)},
	}
}
