package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	corev3 "github.com/envoyproxy/go-control-plane/envoy/config/core/v3"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/kube/plane"
	"github.com/hanse-mesh/hanse/e2e/xdsclient"
)

// tunedIstiod has a debounce of 10 ms (at most 100), and throttles that do not bind.
var tunedIstiod = []string{"PILOT_DEBOUNCE_AFTER=10ms", "PILOT_DEBOUNCE_MAX=100ms", "PILOT_PUSH_THROTTLE=100", "PILOT_MAX_REQUESTS_PER_SECOND=1000"}

var errNoAPIServer = errors.New("no kube-apiserver: deploy/scripts/apiserver.sh says how to get one")

// source is an API server with the benchmark's Services.
type source struct {
	*plane.Plane
	load    plane.Load
	changes int
}

// fanout compares an agent with istiod. Each has an API server of its own, because istiod would also serve the Services that an agent derives.
func (b *bench) fanout(ctx context.Context) ([]trial, error) {
	if b.apiserver == "" {
		return nil, errNoAPIServer
	}
	var trials []trial
	if b.istiod != "" {
		s, err := b.startSource(ctx, 1, "s")
		if err != nil {
			return nil, err
		}
		trials = append(trials,
			func(ctx context.Context) error { return b.measureIstiod(ctx, s, "istiod", nil) },
			func(ctx context.Context) error { return b.measureIstiod(ctx, s, "tuned", tunedIstiod) })
	}
	s, err := b.startSource(ctx, 2, "s")
	if err != nil {
		return nil, err
	}
	agents, err := b.builds(func(ctx context.Context, system string) error { return b.measureAgent(ctx, s, system) })
	return append(append(trials, agents...), func(ctx context.Context) error { return b.measureBare(ctx, s) }), err
}

func (b *bench) startSource(ctx context.Context, i int, prefix string) (*source, error) {
	p, err := plane.Start(ctx, b.Federation, b.apiserver, i)
	if err != nil {
		return nil, err
	}
	s := &source{Plane: p, load: plane.Load{Prefix: prefix, Services: b.services, Endpoints: endpoints, Anonymous: true}}
	return s, p.Fill(ctx, s.load)
}

// mesh returns a mesh whose endpoints come from the API server. A change is timed from the start of its request.
func (s *source) mesh(system string, pid int, cluster func(model.ServiceKey) string) *mesh {
	return &mesh{
		system: system, pid: pid, service: s.load.Key, cluster: cluster,
		endpointChange: func() (*xdsclient.Expectation, func(context.Context) error) {
			i, ready := s.next()
			return xdsclient.ReadyEndpoints(cluster(s.load.Key(i)), ready), func(ctx context.Context) error { return s.Set(ctx, s.load, i, ready) }
		},
		churn: func(ctx context.Context, do func() error) error {
			_, err := s.Churn(ctx, s.load, 100, do)
			return err
		},
	}
}

// next returns the service of the next change, and how many of its endpoints are to be ready.
func (s *source) next() (i, ready int) {
	i, ready = s.changes/2%plane.Measured, endpoints-1+s.changes%2
	s.changes++
	return i, ready
}

func (b *bench) measureAgent(ctx context.Context, s *source, system string) error {
	nodes, err := b.startNodes(ctx, 1)
	if err != nil {
		return err
	}
	defer nodes.close()
	m, err := b.startAgent(ctx, nodes, s)
	if err != nil {
		return err
	}
	// The first agent writes the imports of all services. It mostly waits for the API server meanwhile, so that it would pass for idle.
	if err := s.AwaitQuiet(ctx); err != nil {
		return err
	}
	m.system = system
	return b.measureMesh(ctx, m)
}

// join starts a new agent for the API server.
func (s *source) join(ctx context.Context, nodes *store, name string) (*local.Site, error) {
	if err := s.Reset(ctx); err != nil {
		return nil, err
	}
	return nodes.join(ctx, name, "--kubernetes", "--kubeconfig", s.Kubeconfig)
}

// startAgent starts the measured agent, and enrolls its clients.
func (b *bench) startAgent(ctx context.Context, nodes *store, s *source) (*mesh, error) {
	site, err := s.join(ctx, nodes, "near")
	if err != nil {
		return nil, err
	}
	callers, err := nodes.enroll(ctx, site, b.clients, nil)
	if err != nil {
		return nil, err
	}
	m := s.mesh(hanse, nodes.Processes.Pid(site.AgentName()), hanseCluster)
	m.nodes, m.dataDir, m.clients = nodes, nodes.Data(site.AgentName()), clientsOf(callers)
	return m, nil
}

// measureIstiod serves sidecars over TLS. They are not authenticated, which saves istiod some work.
func (b *bench) measureIstiod(ctx context.Context, s *source, system string, settings []string) error {
	f, err := b.fresh()
	if err != nil {
		return err
	}
	program, err := filepath.Abs(b.istiod)
	if err != nil {
		return err
	}
	web, xds := f.Ports.Address(), f.Ports.Address()
	argv := append([]string{"env", "-C", f.Dir, "XDS_AUTH=false", "POD_NAMESPACE=" + model.SystemNamespace}, settings...)
	argv = append(argv, program, "discovery", "--kubeconfig", s.Kubeconfig, "--namespace", model.SystemNamespace, "--httpAddr", web, "--secureGRPCAddr", xds,
		"--grpcAddr", f.Ports.Address(), "--httpsAddr", "", "--monitoringAddr", "", "--ctrlz_port", "0", "--log_output_level", "default:warn")
	if err := f.Start("istiod", argv...); err != nil {
		return err
	}
	defer f.Processes.Kill("istiod")
	if err := awaitOK(ctx, "http://"+web+"/ready"); err != nil {
		return err
	}
	m := s.mesh(system, f.Processes.Pid("istiod"), func(k model.ServiceKey) string {
		return fmt.Sprintf("outbound|80||%s.%s.svc.cluster.local", k.Name, k.Namespace)
	})
	metadata := &structpb.Struct{Fields: map[string]*structpb.Value{"NAMESPACE": structpb.NewStringValue("team-0"), "CLUSTER_ID": structpb.NewStringValue("Kubernetes")}}
	for i := range b.clients {
		id := fmt.Sprintf("sidecar~10.1.%d.%d~w-%d.team-0~team-0.svc.cluster.local", i/250, 1+i%250, i)
		m.clients = append(m.clients, xdsclient.Client{Node: &corev3.Node{Id: id, Metadata: metadata}, Connect: unverified(xds), ByName: true})
	}
	return b.measureMesh(ctx, m)
}
