package main

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// startAgent joins a cluster.
func (w *world) startAgent(ctx context.Context, p *cluster) error {
	token, err := w.JoinToken(ctx, p.name, "*")
	if err != nil {
		return err
	}
	err = w.Start("agent-"+p.name, w.Hanse, "agent", "--data-dir", w.Data("agent-"+p.name), "--cluster", p.name, "--region", p.region,
		"--listen", p.site, "--health-listen", p.health, "--token", token, "--kubernetes", "--kubeconfig", p.Kubeconfig)
	if err != nil {
		return err
	}
	return local.WaitReady(ctx, time.Minute, p.health)
}

// agentCost is what a cluster's agent has used.
func (w *world) agentCost(p *cluster) (fleet.Cost, error) {
	return fleet.CostOf(w.Processes.Pid("agent-" + p.name))
}

// agentHeap is what a cluster's agent holds.
func (w *world) agentHeap(ctx context.Context, p *cluster) (int64, error) {
	return heldHeap(ctx, over(filepath.Join(w.Data("agent-"+p.name), "admin.sock")))
}

// startGateway starts a cluster's gateway with an Envoy: a cluster whose gateways do not answer is one that nobody is sent to.
func (w *world) startGateway(ctx context.Context, p *cluster) error {
	p.gateway = w.Ports.Address()
	return w.startProxy(ctx, p, "gateway-"+p.name, []string{"--gateway"}, "--gateway", "--gateway-listen", p.gateway)
}

// startProxy starts a proxy of a cluster, with a token for these, and waits until it is ready.
func (w *world) startProxy(ctx context.Context, p *cluster, name string, identity []string, flags ...string) error {
	token, err := w.WorkloadToken(ctx, p.name, identity...)
	if err != nil {
		return err
	}
	health := w.Ports.Address()
	if err := w.StartProxy(name, health, token, append(flags, "--locality", p.region)...); err != nil {
		return err
	}
	if err := local.WaitReady(ctx, time.Minute, health); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// envoyOf speaks to the admin interface of a proxy's Envoy.
func (w *world) envoyOf(proxy string) *http.Client {
	return over(filepath.Join(w.Data(proxy), "envoy", "admin.sock"))
}

// over speaks HTTP over a socket.
func over(socket string) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", socket)
	}}}
}

// startCaller starts a proxy that knows every service of every cluster.
func (w *world) startCaller(ctx context.Context, p *cluster) error {
	return w.startProxy(ctx, p, caller, []string{"--namespace", "team-0"}, "--open-http", w.Ports.Address())
}
