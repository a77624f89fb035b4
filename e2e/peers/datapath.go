package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/bare"
)

const nginxConfig = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
  access_log off; keepalive_requests 1000000000;
  client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .; scgi_temp_path .;
  server { listen %s; location / { return 200 %s; } }
}`

// dataPath compares the CPU time that a request from wrk to nginx takes in Hanse's processes and in two bare Envoys.
func (b *bench) dataPath(ctx context.Context) ([]trial, error) {
	const peer = "two bare Envoys"
	rows := []string{
		"CPU per request to a local service", "… to a service in several clusters", "… through a gateway",
	}
	_, baseline, paths, err := b.startPaths(ctx)
	if err != nil {
		return nil, err
	}
	var trials []trial
	for i, p := range paths {
		trials = append(trials, func(ctx context.Context) error {
			costs, err := b.costsInTurns(ctx, baseline, p)
			if err != nil {
				return err
			}
			b.table.addTime(rows[i], peer, costs[0].envoys, "µs")
			b.table.addTime(rows[i], hanse, costs[1].envoys+costs[1].others, "µs")
			b.table.addTime(rows[i]+", in Envoys alone", peer, costs[0].envoys, "µs")
			b.table.addTime(rows[i]+", in Envoys alone", hanse, costs[1].envoys, "µs")
			return nil
		})
	}
	return trials, nil
}

// startPaths starts nginx behind two bare Envoys, and behind the sidecars of startSidecars.
func (b *bench) startPaths(ctx context.Context) (*store, path, []path, error) {
	s, err := b.startNodes(ctx, 1)
	if err != nil {
		return nil, path{}, nil, err
	}
	nginx := s.Ports.Address()
	if err := os.WriteFile(s.Data("nginx.conf"), fmt.Appendf(nil, nginxConfig, nginx, strings.Repeat("x", 1024)), 0o600); err != nil {
		return nil, path{}, nil, err
	}
	program, err := exec.LookPath("nginx")
	if err != nil {
		// Debian's is not on the PATH of ordinary users.
		program = "/usr/sbin/nginx"
	}
	if err := s.Start("nginx", program, "-e", "stderr", "-p", s.Dir, "-c", "nginx.conf"); err != nil {
		return nil, path{}, nil, err
	}
	baseline, err := startBare(s.Federation, nginx)
	if err != nil {
		return nil, path{}, nil, err
	}
	paths, err := startSidecars(ctx, s, nginx)
	return s, baseline, paths, err
}

func startBare(f *local.Federation, nginx string) (path, error) {
	credentials, p, between := f.Data("bare.pem"), path{address: f.Ports.Address()}, f.Ports.Address()
	if err := os.WriteFile(credentials, bare.Credentials(), 0o600); err != nil {
		return p, err
	}
	for i, config := range []string{
		bare.Client(p.address, between, credentials), bare.Server(between, nginx, credentials),
	} {
		name := fmt.Sprint("bare-", i)
		err := f.Start(name, f.Envoy, "--config-yaml", config, "--concurrency", "1", "--disable-hot-restart")
		if err != nil {
			return p, err
		}
		p.envoys = append(p.envoys, f.Processes.Pid(name))
	}
	return p, nil
}

// startSidecars starts a client, and sidecars for nginx in two sites. It returns the client's paths to a service of its own site, of both, and of the other.
// The node and both agents count for each path.
func startSidecars(ctx context.Context, s *store, nginx string) ([]path, error) {
	near, both, far := s.Ports.Address(), s.Ports.Address(), s.Ports.Address()
	var health []string
	for _, name := range []string{"near", "far"} {
		site, err := s.join(ctx, name)
		if err != nil {
			return nil, err
		}
		if err := s.StartGateway(ctx, site); err != nil {
			return nil, err
		}
		health = append(health, site.GatewayHealth)
	}
	var err error
	for _, w := range []*local.Workload{
		{Name: "near", Site: "near", Service: "near"},
		{Name: "both-near", Site: "near", Service: "both", Export: true},
		{Name: "both-far", Site: "far", Service: "both", Export: true},
		{Name: "far", Site: "far", Service: "far", Export: true},
		{Name: "client", Site: "near", Upstreams: map[string]string{"near.shop:http": near, "both.shop:http": both, "far.shop:http": far}},
	} {
		s.Define(w).HTTP = nginx
		if w.Token, err = s.WorkloadToken(ctx, w.Site, "--namespace", "shop", "--service", "*"); err != nil {
			return nil, err
		}
		if err := s.StartWorkloadProxy(w); err != nil {
			return nil, err
		}
		health = append(health, w.Health)
	}
	err = local.WaitReady(ctx, time.Minute, health...)
	through := func(address string, proxies ...string) path {
		p := path{address: address}
		for _, name := range append([]string{s.replicas[0].name}, s.others...) {
			p.others = append(p.others, s.Processes.Pid(name))
		}
		for _, proxy := range proxies {
			pid, failed := s.EnvoyPID(proxy)
			err = errors.Join(err, failed)
			p.envoys = append(p.envoys, pid)
			p.others = append(p.others, s.Processes.Pid(proxy))
		}
		return p
	}
	paths := []path{through(near, "client", "near"), through(both, "client", "both-near"), through(far, "client", "gateway-far", "far")}
	return paths, err
}
