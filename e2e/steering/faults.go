package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/federation/rollout"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// fault is a defect of a canary. status and delay apply to a share of its responses.
type fault struct {
	name   string
	status int
	delay  time.Duration
	share  float64
}

const healthy, absent, unreachable = "healthy", "absent", "unreachable from eu"

var faults = []fault{
	{name: "5xx", status: 500}, {name: "4xx", status: 403}, {name: "hidden by retries", status: 503}, {name: healthy},
	{name: "slow", delay: 1500 * time.Millisecond}, {name: "hanging", delay: time.Hour}, {name: absent}, {name: unreachable}, {name: healthy},
}

// version is a workload whose application runs in this process, so that a fault begins without a restart.
type version struct {
	*local.Workload
	fault atomic.Pointer[fault]
}

func (v *version) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Health checks have another path, and always pass.
	if f := v.fault.Load(); f != nil && r.URL.Path == "/" && rand.Float64() < f.share {
		_ = clock.Sleep(r.Context(), clock.Real{}, f.delay)
		w.WriteHeader(max(f.status, http.StatusOK))
	}
}

// tryFaults rolls out versions in cluster us for clients in eu and us. Exactly the healthy ones must complete.
func tryFaults(ctx context.Context, f *local.Federation, runs int, seed uint64) error {
	ctx, stop := context.WithTimeout(ctx, patience+time.Duration(runs)*time.Minute)
	defer stop()
	clients, err := startClients(ctx, f)
	if err != nil {
		return err
	}
	w, canaries := clients[0], make([]*version, atOnce)
	for i := range canaries {
		if _, err := w.startVersion(ctx, fmt.Sprint("cart-", i)); err != nil {
			return err
		}
		if canaries[i], err = w.startVersion(ctx, fmt.Sprint("next-", i)); err != nil {
			return err
		}
	}
	var running sync.WaitGroup
	errs := make([]error, runs)
	for i, canary := range canaries {
		service := fmt.Sprint("cart-", i)
		for _, c := range clients {
			go c.follow(ctx, service, 10, func(int, time.Duration) {})
		}
		running.Go(func() {
			for run := i; run < runs; run += atOnce {
				random, planted := rand.New(rand.NewPCG(seed, uint64(run))), faults[run%len(faults)]
				planted.share = 0.2 + 0.4*random.Float64()
				errs[run] = w.tryFault(ctx, service, canary, planted, time.Duration(5+random.IntN(15))*time.Second)
			}
		})
	}
	running.Wait()
	return errors.Join(errs...)
}

// startClients starts two clusters, and returns the federation as the client in each of them uses it.
func startClients(ctx context.Context, f *local.Federation) (out []*world, err error) {
	if err := f.RaiseNodes(ctx, f.NewNode("node", regions[0])); err != nil {
		return nil, err
	}
	for _, region := range regions[:2] {
		site, web := f.NewSite(region), f.Define(&local.Workload{Name: "web-" + region, Site: region, Namespace: "web", OpenHTTP: f.Ports.Address()})
		if err := errors.Join(f.Join(ctx, site), f.StartGateway(ctx, site), f.RaiseWorkloads(ctx, web)); err != nil {
			return nil, err
		}
		out = append(out, &world{Federation: f, caller: web, client: &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 100}}})
	}
	return out, f.Apply(ctx, "{kind: TrafficPolicy, name: retry, spec: {target: {namespaces: [shop]}, retry: {when: GatewayError, attempts: 10}}}")
}

func (w *world) startVersion(ctx context.Context, service string) (v *version, err error) {
	v = &version{Workload: w.Define(&local.Workload{Name: service, Site: "us", Namespace: "shop", Service: service, Export: true})}
	l, err := net.Listen("tcp", v.HTTP)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = l.Close() })
	go func() { _ = http.Serve(l, v) }()
	v.Lines = v.HTTP
	if v.Token, err = suite.ProxyToken(ctx, w.Federation, v.Site, service, false); err != nil {
		return nil, err
	}
	return v, errors.Join(w.StartWorkloadProxy(v.Workload), w.Await(ctx, v.Name, v.Health), w.export(ctx, service, "eu"))
}

func (w *world) export(ctx context.Context, service, to string) error {
	return w.Apply(ctx, fmt.Sprintf("{kind: ExportRule, name: %s, spec: {from: [us], namespaces: [shop], services: [%[1]s], to: [%s]}}", service, to))
}

// tryFault carries out one rollout, in which the fault begins after a delay, and then repairs the canary.
func (w *world) tryFault(ctx context.Context, service string, canary *version, f fault, after time.Duration) error {
	for suite.Status(ctx, w.client, w.caller.OpenHTTP, canary.Service) != http.StatusOK {
		if err := clock.Sleep(ctx, clock.Real{}, time.Second); err != nil {
			return err
		}
	}
	planted := make(chan error, 1)
	time.AfterFunc(after, func() { planted <- w.plant(ctx, canary, &f) })
	t, err := w.carryOut(ctx, service, fmt.Sprintf(`{kind: Rollout, name: %s, spec: {service: {namespace: shop, name: %[1]s}, canary: {name: %s},
  guard: {slow: 1s}, steps: [{weight: 25, hold: 30s}, {weight: 100, hold: 20s}]}}`, service, canary.Service))
	errs := []error{err, <-planted, w.export(ctx, canary.Service, "eu")}
	fmt.Printf("%-19s from %3s: %s\n", f.name, after, t)
	if f.name == healthy && t.end.Phase != rollout.Complete || f.name != healthy && (t.end.Phase != rollout.RolledBack || t.took < after) {
		errs = append(errs, fmt.Errorf("a version that is %s was judged wrongly", f.name))
	}
	if canary.fault.Store(nil); f.name == absent {
		errs = append(errs, w.StartWorkloadProxy(canary.Workload))
	}
	for _, kind := range []string{"rollout", "httproute"} {
		_, err := w.Run(ctx, "delete", "--yes", kind, service)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

func (w *world) plant(ctx context.Context, canary *version, f *fault) error {
	switch f.name {
	case absent:
		w.Processes.Kill(canary.Name)
	case unreachable:
		return w.export(ctx, canary.Service, "us")
	default:
		canary.fault.Store(f)
	}
	return nil
}
