package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// frontDoor is an ingress in front of nginx with a sidecar. Each of its routes is a document with a host name of its own.
type frontDoor struct {
	*store
	path
	routes int
}

// ingress measures how an ingress scales with its routes, and then compares it with a bare Envoy.
func (b *bench) ingress(ctx context.Context) ([]trial, error) {
	s, baseline, _, err := b.startPaths(ctx)
	if err != nil {
		return nil, err
	}
	d := &frontDoor{store: s}
	if err := d.start(ctx); err != nil {
		return nil, err
	}
	if err := b.newRoutes(ctx, d, 3000); err != nil {
		return nil, err
	}
	if err := b.ingressSize(ctx, d, 5000); err != nil {
		return nil, err
	}
	baseline.envoys = baseline.envoys[:1]
	measure := func(ctx context.Context) error {
		costs, err := b.costsInTurns(ctx, baseline, d.path)
		if err != nil {
			return err
		}
		for i, system := range []string{"bare Envoy", hanse} {
			b.table.add("Requests per second of the first Envoy's CPU time", system, 1/costs[i].envoys.Seconds(), "")
		}
		return nil
	}
	return []trial{measure}, nil
}

func (d *frontDoor) start(ctx context.Context) error {
	health, port := d.Ports.Address(), netip.MustParseAddrPort(d.Ports.Address()).Port()
	gateway := fmt.Sprintf("{kind: Gateway, name: public, spec: {namespace: shop, listeners: [{name: http, protocol: HTTP, port: %d}]}}", port)
	if err := errors.Join(d.Apply(ctx, gateway+"\n---\n"+hostRoute("localhost")), d.StartIngress(ctx, d.NewSite("near"), "edge", health, "shop/public")); err != nil {
		return err
	}
	if err := d.Await(ctx, "edge", health); err != nil {
		return err
	}
	pid, err := d.EnvoyPID("edge")
	d.path = path{address: fmt.Sprint("localhost:", port), envoys: []int{pid}}
	return err
}

func hostRoute(host string) string {
	return fmt.Sprintf(`{"kind": "HTTPRoute", "name": %q, "spec": {"parentRefs": [{"kind": "Gateway", "namespace": "shop", "name": "public"}], "hostnames": [%[1]q], `+
		`"rules": [{"backendRefs": [{"name": "near", "port": 8080}]}]}}`, host)
}

func (d *frontDoor) nextHost() string {
	d.routes++
	return fmt.Sprint("site-", d.routes)
}

// fill adds routes up to a total, and waits for the last one.
func (d *frontDoor) fill(ctx context.Context, total int) error {
	var documents []string
	for d.routes < total {
		documents = append(documents, hostRoute(d.nextHost()))
	}
	for some := range slices.Chunk(documents, 100) {
		if err := d.Apply(ctx, strings.Join(some, "\n---\n")); err != nil {
			return err
		}
	}
	return errors.Join(d.awaitHost(ctx, fmt.Sprint("site-", total)), settle(ctx, d.envoys[0]))
}

// awaitHost waits for status 200 from a host. Any other status than 404 is an error.
func (d *frontDoor) awaitHost(ctx context.Context, host string) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+d.address, nil)
	if err != nil {
		return err
	}
	for req.Host = host; ; suite.Sleep(ctx, 5*time.Millisecond) {
		if _, err := send(http.DefaultClient, req); err == nil || !strings.Contains(err.Error(), "404 Not Found") {
			return err
		}
	}
}

// newRoutes measures the time from the start of a route's PUT to its first response, for 100 routes in a row.
func (b *bench) newRoutes(ctx context.Context, d *frontDoor, present int) error {
	operator, err := suite.Operator(d.OperatorTokenFile())
	if err := errors.Join(err, d.fill(ctx, present)); err != nil {
		return err
	}
	profiled := b.profile(ctx, d.Data("agent-near"), "ingress-agent")
	var took []time.Duration
	u, err := meter(d.envoys, func() error {
		for range 100 {
			host, began := d.nextHost(), time.Now()
			req, err := http.NewRequestWithContext(ctx, http.MethodPut, "https://"+d.rest+"/v1/http-routes/"+host, strings.NewReader(hostRoute(host)))
			if err != nil {
				return err
			}
			req.Header.Set("Content-Type", "application/json")
			if _, err := send(operator, req); err != nil {
				return err
			}
			if err := d.awaitHost(ctx, host); err != nil {
				return err
			}
			took = append(took, time.Since(began))
		}
		return nil
	})
	if err := errors.Join(err, profiled()); err != nil {
		return err
	}
	b.table.addTime(fmt.Sprintf("A new route responds beside %d, p50", present), hanse, quantile(took, 0.5), "ms")
	b.table.addTime("… p99", hanse, quantile(took, 0.99), "ms")
	b.table.addTime("… Envoy's CPU time for it", hanse, u.cpu/time.Duration(len(took)), "ms")
	return nil
}

func (b *bench) ingressSize(ctx context.Context, d *frontDoor, routes int) error {
	if err := d.fill(ctx, routes); err != nil {
		return err
	}
	cost, costErr := fleet.CostOf(d.envoys[0])
	stats, err := suite.Get(ctx, suite.Socket(d.Data("edge")+"/envoy", patience), "http://envoy/stats")
	b.table.add(fmt.Sprintf("Envoy's peak memory with %d routes", routes), hanse, float64(cost.Peak>>20), "MiB")
	b.table.add("… its statistics", hanse, float64(strings.Count(stats, "\n")), "")
	return errors.Join(costErr, err)
}
