package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"time"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/xdsclient"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// proxies measures an agent whose endpoints are registered workloads. It has no peer.
func (b *bench) proxies(context.Context) ([]trial, error) {
	return b.builds(func(ctx context.Context, system string) error {
		nodes, err := b.startNodes(ctx, 1)
		if err != nil {
			return err
		}
		defer nodes.close()
		m, _, err := b.startSites(ctx, nodes)
		if err != nil {
			return err
		}
		m.system = system
		return b.measureMesh(ctx, m)
	})
}

// startSites starts two sites. The near one's agent is measured: its workloads serve a part of the services, and the first of them are its xDS clients.
// The other services are in the far site, behind ten gateways, so that they have ten endpoints too.
func (b *bench) startSites(ctx context.Context, nodes *store) (m *mesh, far *local.Site, err error) {
	near, err := nodes.join(ctx, "near")
	if err != nil {
		return nil, nil, err
	}
	if far, err = nodes.join(ctx, "far"); err != nil {
		return nil, nil, err
	}
	workloads := max(b.workloads, b.clients)
	own := workloads / endpoints
	if workloads%endpoints != 0 || own >= b.services {
		return nil, nil, fmt.Errorf("%d workloads must be a multiple of %d, and serve fewer than the %d services", workloads, endpoints, b.services)
	}
	service := func(i int) model.ServiceKey { return model.ServiceKey{Namespace: "shop", Name: fmt.Sprint("s-", i)} }
	if err := nodes.startGateways(ctx, far); err != nil {
		return nil, nil, err
	}
	if _, err := nodes.enroll(ctx, far, b.services-own, func(i int) model.ServiceKey { return service(own + i) }); err != nil {
		return nil, nil, err
	}
	members, err := nodes.enroll(ctx, near, workloads, func(i int) model.ServiceKey { return service(i % own) })
	if err != nil {
		return nil, nil, err
	}
	changes := 0
	return &mesh{
		system: hanse, prefix: fmt.Sprintf("%d workloads: ", workloads), pid: nodes.Processes.Pid(near.AgentName()), dataDir: nodes.Data(near.AgentName()),
		nodes: nodes, members: members[:b.clients], clients: clientsOf(members[:b.clients]), service: service, cluster: hanseCluster,
		endpointChange: func() (*xdsclient.Expectation, func(context.Context) error) {
			w, back := members[changes/2%workloads], changes%2
			changes++
			return xdsclient.ReadyEndpoints(hanseCluster(w.Workload.Service), endpoints-1+back), func(context.Context) error {
				w.Client.SetHealth(model.WorkloadHealth{Ready: back == 1})
				return nil
			}
		},
	}, far, nil
}

func clientsOf(members []*suite.Member) []xdsclient.Client {
	out := make([]xdsclient.Client, len(members))
	for i, m := range members {
		out[i] = xdsclient.Client{Node: &corev3.Node{Id: m.Workload.ID}, Connect: m.Share}
	}
	return out
}

// enroll registers n workloads that can call every service. If service is nil, they serve none.
func (s *store) enroll(ctx context.Context, site *local.Site, n int, service func(int) model.ServiceKey) ([]*suite.Member, error) {
	workloads := make([]model.Workload, n)
	for i := range workloads {
		// Nothing connects to these addresses: there is no Envoy.
		w := model.Workload{Namespace: "shop", InboundPort: uint16(20_000 + i), Open: &model.OpenUpstreams{HTTPBind: "127.0.0.1:9000"}}
		if service != nil {
			w.Service, w.Export = service(i), true
			w.Ports = []model.WorkloadPort{{Port: model.Port{Name: "http", Number: 80, Protocol: model.ProtocolHTTP}, Target: "127.0.0.1:8080"}}
		}
		workloads[i] = w
	}
	return s.attach(ctx, site, "w", workloads, "--namespace", "shop", "--service", "*")
}

// attach names and enrolls workloads with a token of these flags, and keeps them registered until the store is closed.
func (s *store) attach(ctx context.Context, site *local.Site, prefix string, workloads []model.Workload, flags ...string) ([]*suite.Member, error) {
	for i := range workloads {
		w := &workloads[i]
		w.ID, w.ServiceAccount, w.Address, w.Health.Ready = fmt.Sprint(prefix, "-", i), model.DefaultServiceAccount, "127.0.0.1", true
		w.Locality = model.Locality{Region: site.Region, Zone: "a"}
	}
	living, stop := context.WithCancel(ctx)
	s.closers = append(s.closers, stop)
	return suite.Attach(living, s.Federation, site.Name, workloads, flags...)
}

// startGateways gives a site gateways that respond to probes. They get no other requests.
func (s *store) startGateways(ctx context.Context, site *local.Site) error {
	var workloads []model.Workload
	for range endpoints {
		port := uint16(s.Ports.Port())
		gateway := &model.WorkloadGateway{Bind: fmt.Sprint("127.0.0.1:", port), AdvertiseAddress: "127.0.0.1", AdvertisePort: port}
		workloads = append(workloads, model.Workload{Namespace: model.SystemNamespace, InboundPort: port, Gateway: gateway})
	}
	gateways, err := s.attach(ctx, site, "gw", workloads, "--gateway")
	if err != nil {
		return err
	}
	for _, g := range gateways {
		listener, err := net.Listen("tcp", g.Workload.Gateway.Bind)
		if err != nil {
			return err
		}
		// Probes that are given up when the machine is busy are no news.
		quiet := log.New(io.Discard, "", 0)
		server := &http.Server{ReadHeaderTimeout: time.Minute, ErrorLog: quiet, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "a gateway\n") })}
		s.closers = append(s.closers, func() { _ = server.Close() })
		go func() { _ = server.Serve(tls.NewListener(listener, answering(g.Identity))) }()
	}
	return nil
}

// answering is the configuration of a gateway that takes every client's certificate: those of other sites are not its to judge here.
func answering(own *identity.Source) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13, ClientAuth: tls.RequestClientCert, NextProtos: []string{"http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			held, ok := own.Get()
			if !ok {
				return nil, errors.New("no certificate")
			}
			return &tls.Certificate{Certificate: held.Chain, PrivateKey: held.Key}, nil
		},
	}
}
