// Package proxy wires 'hanse proxy': its flags, their validation, and the supervisor's configuration.
package proxy

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/keypair"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/proxy"
	"github.com/hanse-mesh/hanse/proxy/envoy"
	"github.com/hanse-mesh/hanse/proxy/supervisor"
	"github.com/hanse-mesh/hanse/proxy/vmcapture"
	"github.com/hanse-mesh/hanse/trust/rpc"
)

// NewCommand returns 'hanse proxy'.
func NewCommand() *cobra.Command {
	var o proxyOptions
	cmd := &cobra.Command{
		Use:   "proxy",
		Short: "Run and configure Envoy for a workload or gateway",
		Long: `The proxy holds the workload's private key, obtains its certificate from the cluster's agent, and
registers and health-checks the workload. It starts and drains Envoy, and relays and caches Envoy's configuration. If
the agent is unreachable, the proxy uses its cached state, even after a restart. Envoy keeps running if the proxy exits.

A workload leaves rotation as soon as its health check fails, and returns as soon as it passes. If it fails repeatedly
within a minute (flapping), it must first stay healthy for a while: 1s after the second failure, increasing to 30s.

In a Kubernetes pod, the proxy authenticates with the pod's service account instead of a workload token. Set
--service-account-token to a projected token with audience hanse, and --site-roots to the cluster's root certificates.
The workload is named after the pod, and may serve the Services that have the pod as an endpoint. Gateways use the
service account gateway in hanse-system. Egress gateways use the service account egress: in hanse-system for the whole
cluster, or in another namespace for that namespace only.

Ports: 7721 for mTLS from other Envoys, 7722 for the gateway, 7720 for health and metrics (loopback).

Go profiles (pprof) are served on admin.sock in --data-dir:
  curl --unix-socket admin.sock http://proxy/debug/pprof/heap >heap`,
		Example: `  hanse token create workload --namespace shop --service-account cart --service cart   # on the agent's host; save the output as cart.token
  hanse proxy --token-file cart.token --name cart-1 --locality eu/eu-a --address 10.0.0.7 \
    --service cart --port name=http,number=8080,protocol=http,target=127.0.0.1:8080 \
    --check kind=http,target=127.0.0.1:8080,path=/healthz --export \
    --upstream service=payments,port=http,bind=127.0.0.1:9001
  hanse proxy --token-file gw.token --name gw-1 --locality eu/eu-a --address 10.0.0.8 --gateway
  hanse proxy --token-file public.token --name public-1 --locality eu/eu-a --address 10.0.0.9 --ingress shop/public --tls-dir /etc/hanse/tls
  hanse proxy --service-account-token /var/run/hanse/identity/token --site-roots /var/run/hanse/identity/roots.pem --address 10.1.0.9 --egress`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.rejectEmpty(cmd); err != nil {
				return err
			}
			return command.Run(cmd, o.validate, o.log, func(ctx context.Context, logger *slog.Logger) error {
				return runProxy(ctx, o, logger)
			})
		},
	}
	o.bind(cmd.Flags())
	return cmd
}

// rejectEmpty rejects the empty values that would open the proxy to more clients.
func (o *proxyOptions) rejectEmpty(cmd *cobra.Command) error {
	if o.capturesVM() {
		return command.RejectEmpty(cmd, "capture-user", "every user")
	}
	if cmd.Flags().Lookup("ingress").Value.String() != "" {
		return command.RejectEmpty(cmd, "ingress-bind", "every address")
	}
	return nil
}

func runProxy(ctx context.Context, o proxyOptions, logger *slog.Logger) (err error) {
	command.SpareMemoryAtScale()
	if o.envoy, err = envoy.Find(o.envoy); err != nil {
		return err
	}
	// Envoy's configuration contains paths in this directory, which must not depend on the working directory.
	if o.dataDir, err = filepath.Abs(o.dataDir); err != nil {
		return fmt.Errorf("--data-dir: %w", err)
	}
	if err := process.OpenDataDir(o.dataDir); err != nil {
		return err
	}
	cfg, err := o.config(logger)
	if err != nil {
		return err
	}
	// A tunnel passes each frame between goroutines, which costs a sixth more CPU time across threads.
	if w, _ := cfg.Registration("unknown"); w.Role() == model.RoleSidecar || o.relays.relay || len(o.relays.via) > 0 {
		command.UseOneCore()
	}
	health, err := process.Listen("health-listen", o.healthListen)
	if err != nil {
		return err
	}
	return supervisor.New(cfg).Run(ctx, health)
}

// config translates valid flags.
func (o *proxyOptions) config(logger *slog.Logger) (supervisor.Config, error) {
	check, checkErr := o.checkSpec()
	host, hostErr := o.hostSettings()
	svids, err := o.svids.config(o.dataDir)
	cfg := supervisor.Config{
		Config: proxy.Config{
			Agent: o.agents()[0], OtherAgents: o.agents()[1:],
			Dir: o.dataDir, Workload: o.name, Service: o.service, Gateway: o.gateway,
			MetricsAddress: command.MetricsAddress(o.healthListen, o.address),
			Ingress:        o.ingress.gateway, TLSDir: keypair.Dir(o.tlsDir), Proof: o.rule.Source, SitePin: o.rule.pin(),
			Token: o.token, TokenFile: o.tokenFile, ReadToken: command.ReadToken, Clock: clock.Real{}, Logger: logger,
		},
		Registration: o.workload, Check: check, Probes: o.probes, SVIDs: svids, Proxies: o.relays.proxies(), AccessLog: o.accessLog, Traces: o.traces, IngressController: o.ingress.controller,
		Envoy: o.envoy, Concurrency: cmp.Or(o.concurrency, command.EnvoyThreads()),
		Connections: o.connections, Memory: command.MemoryLimit(),
		DrainTime: o.drainTime, HandoverTime: o.handoverTime, ShutdownDelay: o.ingress.shutdownDelay,
		Host:   vmcapture.Proxy{Settings: host, Dir: o.dataDir, Clock: clock.Real{}, Logger: logger}.Start,
		Strict: len(host.Closed) > 0,
	}
	if o.inPod() {
		err = cmp.Or(err, o.nameByPod())
		// A pod has no hot restarts: it is upgraded by a rollout.
		cfg.Workload, cfg.Agent, cfg.SiteRoots, cfg.HandoverTime = o.name, cmp.Or(o.agent, defaultPodAgent), o.siteRoots, 0
		cfg.Mark = rpc.Mark{TTL: capture.MarkTTL, Required: o.isSidecar()}
		cfg.ServiceAccountToken = func() (string, error) { return readTokenFile(o.accountToken) }
	}
	return cfg, cmp.Or(checkErr, hostErr, err)
}
