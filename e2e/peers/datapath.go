package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"regexp"
	"strconv"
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

// dataPath compares the CPU time that Envoys and their proxies spend on a request from wrk to nginx.
func (b *bench) dataPath(ctx context.Context) ([]trial, error) {
	rows := []string{"CPU per request through two Envoys", "… to a service that another cluster offers too", "… and a gateway between them"}
	_, baseline, paths, err := b.startPaths(ctx)
	if err != nil {
		return nil, err
	}
	measure := func(p path, system string, rows ...string) trial {
		return func(ctx context.Context) error {
			cpu, err := b.wrk(ctx, p)
			if err != nil {
				return err
			}
			for _, row := range rows {
				b.table.addTime(row, system, cpu, "µs")
			}
			return nil
		}
	}
	trials := []trial{measure(baseline, "two bare Envoys", rows...)}
	for i, p := range paths {
		trials = append(trials, measure(p, hanse, rows[i]))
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

// path is an address that leads to nginx through some Envoys.
type path struct {
	address string
	// envoys has their process IDs, and those of their proxies.
	envoys []int
}

var wrkRequests = regexp.MustCompile(`(\d+) requests in`)

// wrk returns the CPU time of a path's processes per request. Any failed request is an error.
func (b *bench) wrk(ctx context.Context, p path) (time.Duration, error) {
	url := "http://" + p.address + "/"
	if err := awaitOK(ctx, url); err != nil {
		return 0, err
	}
	log.Printf("wrk %s through the Envoys %v", url, p.envoys)
	var out []byte
	u, err := meter(p.envoys, func() (err error) {
		out, err = exec.CommandContext(ctx, "wrk", "-t1", "-c16", fmt.Sprintf("-d%.0fs", b.duration.Seconds()), url).CombinedOutput()
		return err
	})
	requests := 0
	if found := wrkRequests.FindSubmatch(out); found != nil {
		requests, _ = strconv.Atoi(string(found[1]))
	}
	if err != nil || requests == 0 || bytes.Contains(out, []byte("Non-2xx")) || bytes.Contains(out, []byte("Socket errors")) {
		return 0, errors.Join(fmt.Errorf("wrk %s failed: %s", url, out), err)
	}
	return u.cpu / time.Duration(requests), nil
}

func startBare(f *local.Federation, nginx string) (path, error) {
	credentials, p, between := f.Data("bare.pem"), path{address: f.Ports.Address()}, f.Ports.Address()
	if err := os.WriteFile(credentials, bare.Credentials(), 0o600); err != nil {
		return p, err
	}
	for name, config := range map[string]string{"bare-client": bare.Client(p.address, between, credentials), "bare-server": bare.Server(between, nginx, credentials)} {
		if err := f.Start(name, f.Envoy, "--config-yaml", config, "--concurrency", "1", "--disable-hot-restart"); err != nil {
			return p, err
		}
		p.envoys = append(p.envoys, f.Processes.Pid(name))
	}
	return p, nil
}

// startSidecars starts a client, and sidecars for nginx in two sites. It returns the client's paths to a service of its own site, of both, and of the other.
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
		for _, proxy := range proxies {
			pid, failed := s.EnvoyPID(proxy)
			p.envoys, err = append(p.envoys, pid, s.Processes.Pid(proxy)), errors.Join(err, failed)
		}
		return p
	}
	paths := []path{through(near, "client", "near"), through(both, "client", "both-near"), through(far, "client", "gateway-far", "far")}
	return paths, err
}
