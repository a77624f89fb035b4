// Package dns wires the name servers: that of a Kubernetes cluster, and that for GlobalNames.
package dns

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cluster-agent/dns/serve"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
)

// dnsOptions holds the flags of "hanse dns".
type dnsOptions struct {
	log          command.LogOptions
	kube         kubeclient.Access
	zone         zoneOptions
	listen       string
	healthListen string
	drainTime    time.Duration
}

// NewCommand returns 'hanse dns'.
func NewCommand() *cobra.Command {
	var o dnsOptions
	cmd := &cobra.Command{
		Use:   "dns",
		Short: "Run the DNS server for clusterset.local, or for GlobalNames",
		Long: `Serves the DNS names of the Multi-Cluster Services API from the cluster's ServiceImports and EndpointSlices. If the API
server is unreachable, it keeps serving the last known records.

  SERVICE.NAMESPACE.svc.clusterset.local                    A and AAAA: the ClusterSetIP, or a headless service's ready endpoints
  HOSTNAME.CLUSTER.SERVICE.NAMESPACE.svc.clusterset.local   A and AAAA: one endpoint of a headless service
  _PORT._PROTOCOL.SERVICE.NAMESPACE.svc.clusterset.local    SRV
  dns-version.clusterset.local                              TXT

The cluster's DNS must forward these names to it. For CoreDNS, add this block to the ConfigMap coredns in kube-system,
where ADDRESS is the ClusterIP of the Service hanse-dns (kubectl -n hanse-system get service hanse-dns):

  clusterset.local:53 {
      errors
      forward . ADDRESS {
          force_tcp
      }
  }

Alternatively, CoreDNS can serve the names itself from the same objects: add 'multicluster clusterset.local' to its
'kubernetes cluster.local clusterset.local' block, and allow it to list and watch ServiceImports.

With --zone, it is instead an authoritative server for the GlobalNames in that zone, in any kind of cluster. It gets the
answers from the cluster's agent, and keeps serving the last ones without it, also after a restart.

Ports: 8053 for queries (UDP, TCP), 8054 for health and metrics (loopback).`,
		Example: `  hanse dns                                                         # in a pod
  hanse dns --kubeconfig admin.kubeconfig --listen 127.0.0.1:5353   # elsewhere
  dig @127.0.0.1 -p 5353 payments.shop.svc.clusterset.local
  hanse dns --zone global.example.org --name-server ns1.example.org,ns2.example.org --listen 192.0.2.53:53`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return command.Run(cmd, o.validate, o.log, func(ctx context.Context, logger *slog.Logger) error {
				return runDNS(ctx, o, logger)
			})
		},
	}
	cmd.AddCommand(newCheckCommand())
	f := cmd.Flags()
	o.log.Bind(f)
	o.kube.Bind(f)
	o.zone.bind(f)
	f.StringVar(&o.listen, "listen", ":8053", "address to listen on for queries, over UDP and TCP")
	f.StringVar(&o.healthListen, "health-listen", "127.0.0.1:8054", "address for /healthz, /readyz and /metrics (plain HTTP)")
	f.DurationVar(&o.drainTime, "drain-time", 5*time.Second, "how long to keep serving after SIGTERM, while clients still send queries")
	return cmd
}

// maxDNSDrain is the upper limit of --drain-time, so that a mistyped one does not keep a pod from ending.
const maxDNSDrain = 10 * time.Minute

func (o *dnsOptions) validate() error {
	if _, _, err := net.SplitHostPort(o.listen); err != nil {
		return process.UsageError("--listen %q is not host:port", o.listen)
	}
	if o.drainTime < 0 || o.drainTime > maxDNSDrain {
		return process.UsageError("--drain-time %s is not between 0s and %s", o.drainTime, maxDNSDrain)
	}
	return o.zone.validate()
}

// nameServer is a server of either kind.
type nameServer interface {
	Run(context.Context) error
	NotReady() []string
	Notes() []string
	Stats() serve.Stats
}

// source makes a server once its sockets are open.
type source func(serve.Config) nameServer

func (o *dnsOptions) source(logger *slog.Logger) (source, error) {
	if o.zone.name != "" {
		return o.zone.source(logger)
	}
	config, err := o.kube.Config("dns", logger)
	if err != nil {
		return nil, err
	}
	core, mcs, err := kubeclient.For(config)
	logger.Info("names come from Kubernetes", "api_server", config.Host)
	return func(cfg serve.Config) nameServer {
		cfg.Client, cfg.MCS = core, mcs
		return serve.New(cfg)
	}, err
}

// runDNS wires the DNS server. Until it has read the cluster's objects it answers SERVFAIL, which makes callers try again.
func runDNS(ctx context.Context, o dnsOptions, logger *slog.Logger) error {
	command.SpareMemory()
	newServer, err := o.source(logger)
	if err != nil {
		return err
	}
	udp, tcp, err := listenDNS(o.listen)
	if err != nil {
		return err
	}
	health, err := process.Listen("health-listen", o.healthListen)
	if err != nil {
		return err
	}
	registry := process.NewRegistry()
	server := newServer(serve.Config{
		UDP: []net.PacketConn{udp}, TCP: []net.Listener{tcp}, Answered: countAnswers(registry), Logger: logger,
	})
	measureDNS(registry, server.Stats)
	var draining atomic.Bool
	ready := func() []string {
		if draining.Load() {
			return []string{"draining"}
		}
		return server.NotReady()
	}
	logger.Info("DNS server starts", "listen", tcp.Addr().String())
	return run.Group(context.WithoutCancel(ctx),
		server.Run,
		func(ctx context.Context) error {
			return process.ServeHTTP(ctx, health, process.HealthHandler(ready, registry, server.Notes))
		},
		func(life context.Context) error { return lameDuck(ctx, life, o.drainTime, &draining, clock.Real{}) },
	)
}

// lameDuck keeps the server answering for the drain time after the process was told to stop: clients that have its address notice only later.
func lameDuck(told, life context.Context, patience time.Duration, draining *atomic.Bool, c clock.Clock) error {
	select {
	case <-life.Done():
		return life.Err()
	case <-told.Done():
	}
	draining.Store(true)
	select {
	case <-life.Done():
		return life.Err()
	case <-c.After(patience):
		return told.Err()
	}
}

// listenDNS opens the UDP and the TCP socket at the same port, also when the system chooses it.
func listenDNS(address string) (net.PacketConn, net.Listener, error) {
	tcp, err := process.Listen("listen", address)
	if err != nil {
		return nil, nil, err
	}
	udp, err := net.ListenPacket("udp", tcp.Addr().String())
	if err != nil {
		_ = tcp.Close()
		return nil, nil, fmt.Errorf("--listen %s: %w", address, err)
	}
	return udp, tcp, nil
}

// measureDNS registers the gauges of a DNS server.
func measureDNS(r prometheus.Registerer, stats func() serve.Stats) {
	process.Gauge(r, "dns_services", "services with a DNS name", func() float64 { return float64(stats().Services) })
	process.Gauge(r, "dns_tcp_connections", "open client TCP connections", func() float64 { return float64(stats().Connections) })
	process.Gauge(r, "dns_failing_watches", "kinds that currently cannot be read from the API server, or with --zone 1 while updates fail; the last known records are served", func() float64 {
		return float64(stats().Failing)
	})
}
