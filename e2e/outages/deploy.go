package main

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/e2e/bare"
	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

const (
	clientZone     = "a"
	failoverPolicy = `kind: FailoverPolicy
name: %[1]s
spec: {namespace: shop, services: [%[1]s], failover: [%[2]s]}
`
	ingressObjects = `kind: Gateway
name: %[1]s
spec: {namespace: shop, listeners: [{name: http, protocol: HTTP, port: %[2]s}]}
---
kind: HTTPRoute
name: %[1]s
spec: {parentRefs: [{kind: Gateway, namespace: shop, name: %[1]s}], rules: [{backendRefs: [{name: %[1]s, port: 8080}]}]}
`
)

// policies returns the side's FailoverPolicy, if it needs one. With a third site it does, because all sites are equally
// near, and would share requests instead of following the order of incident.Sites.
func (s *side) policies() []string {
	shift := ""
	if s.kind == offSide {
		shift = ", shift: false"
	}
	inThird := func(w incident.Workload) bool { return slices.Index(incident.Sites, w.Site) >= 2 }
	var entries []string
	switch {
	case s.kind != bareSide && slices.ContainsFunc(s.Workloads, inThird):
		for i, site := range incident.Sites {
			others := slices.Concat(incident.Sites[:i], incident.Sites[i+1:])
			entries = append(entries, fmt.Sprintf("{from: %s, to: [%s]%s}", site, strings.Join(others, ", "), shift))
		}
	case s.kind == offSide:
		entries = append(entries, `{from: "*"`+shift+"}")
	default:
		return nil
	}
	return []string{fmt.Sprintf(failoverPolicy, s.service, strings.Join(entries, ", "))}
}

// start starts a side's applications and proxies. Clients can share a proxy.
func (w *world) start(ctx context.Context, s *side) error {
	var apps []*app
	for _, workload := range s.Workloads {
		a := newApp(s, workload, w.Ports.Address())
		apps = append(apps, a)
		if err := w.startWorkload(ctx, s, a); err != nil {
			return err
		}
	}
	for _, c := range s.Clients {
		if s.senders[proxyOf(c)] != nil {
			continue
		}
		address := w.Ports.Address()
		if err := w.startClientProxy(ctx, s, apps, c.Site, address); err != nil {
			return err
		}
		if err := s.connect(ctx, proxyOf(c), address); err != nil {
			return err
		}
	}
	return nil
}

func (w *world) startWorkload(ctx context.Context, s *side, a *app) error {
	stop, err := a.listen()
	if err != nil {
		return err
	}
	s.closers = append(s.closers, stop)
	if s.kind == bareSide {
		return nil
	}
	protocol, check := "http", "kind=http,path=/healthz"
	if s.GRPC {
		protocol, check = "grpc", "kind=grpc"
	}
	return w.startSidecar(ctx, s, a.Site, a.Zone, s.service,
		"--service", s.service, "--export",
		"--port", "name=main,number=8080,protocol="+protocol+",target="+a.address,
		"--check", check+",timeout=5s,target="+a.address)
}

func (w *world) startClientProxy(ctx context.Context, s *side, apps []*app, site, address string) error {
	switch {
	case s.kind == bareSide:
		config := bare.Failover(address, priorities(apps, site), s.GRPC)
		return w.Start(s.newProcess(), w.Envoy, "--config-yaml", config, "--concurrency", "1", "--disable-hot-restart")
	case s.Ingress && site == incident.Sites[0]:
		return w.startIngress(ctx, s, address)
	}
	return w.startSidecar(ctx, s, site, clientZone, "", "--upstream", "service="+s.service+",port=main,bind="+address)
}

// priorities ranks the addresses of applications for the clients in a site.
func priorities(apps []*app, site string) map[string]int {
	ranks := map[string]int{}
	for _, a := range apps {
		switch {
		case a.Site != site:
			ranks[a.address] = 2 + slices.Index(incident.Sites, a.Site)
		case a.Zone != clientZone:
			ranks[a.address] = 1
		default:
			ranks[a.address] = 0
		}
	}
	return ranks
}

// startSidecar starts the proxy of a service's workload, or of clients if service is empty.
func (w *world) startSidecar(ctx context.Context, s *side, site, zone, service string, flags ...string) error {
	token, err := suite.ProxyToken(ctx, w.Federation, site, service, false)
	if err != nil {
		return err
	}
	name := s.newProcess()
	health := w.Ports.Address()
	flags = append(flags, concurrencyFlag(),
		"--locality", site+"/"+site+"-"+zone,
		"--inbound-port", fmt.Sprint(w.Ports.Port()))
	if err := w.StartProxy(name, health, token, flags...); err != nil {
		return err
	}
	return w.Await(ctx, name, health)
}

func (w *world) startIngress(ctx context.Context, s *side, address string) error {
	_, port, _ := net.SplitHostPort(address)
	if err := w.Apply(ctx, fmt.Sprintf(ingressObjects, s.service, port)); err != nil {
		return err
	}
	name := s.newProcess()
	health := w.Ports.Address()
	if err := w.StartIngress(ctx, w.sites[0], name, health, "shop/"+s.service, concurrencyFlag()); err != nil {
		return err
	}
	return w.Await(ctx, name, health)
}

// newProcess returns the name for a further process of the side.
func (s *side) newProcess() string {
	name := fmt.Sprint(s.service, "-", len(s.processes))
	s.processes = append(s.processes, name)
	return name
}

// proxyOf names a client's proxy.
func proxyOf(c incident.Client) string { return fmt.Sprint(c.Site, c.Proxy) }

// connect gives some clients their proxy, and waits until a request through it succeeds.
func (s *side) connect(ctx context.Context, proxy, address string) error {
	dial := dialHTTP
	if s.GRPC {
		dial = dialGRPC
	}
	send, stop, err := dial(address)
	if err != nil {
		return err
	}
	s.senders[proxy] = send
	s.closers = append(s.closers, stop)
	return suite.Wait(ctx, func(ctx context.Context) error {
		_, err := send(ctx, "", false)
		return err
	})
}
