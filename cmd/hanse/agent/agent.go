// Package agent wires 'hanse agent': its flags, their validation, and the agent's configuration.
package agent

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cluster-agent/agent"
	"github.com/hanse-mesh/hanse/cluster-agent/registry"
	"github.com/hanse-mesh/hanse/internal/endpoint"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/ttl"
	"github.com/hanse-mesh/hanse/trust/svid"
)

// agentOptions holds the flags of "hanse agent".
type agentOptions struct {
	agent.Config
	log          command.LogOptions
	site         endpoint.Endpoint
	healthListen string
	kube         kubeOptions
	webhook      webhookOptions
	upstream     upstreamOptions
}

// NewCommand returns 'hanse agent'.
func NewCommand() *cobra.Command {
	var o agentOptions
	cmd := &cobra.Command{
		Use:   "agent",
		Short: "Run a cluster's agent",
		Long: `The agent joins its cluster to the federation with a one-time token and only makes outbound connections
to it. It is the cluster's CA and workload registry. It publishes exported services, imports those of other clusters,
and configures the cluster's Envoys. Its state is stored on disk, so it keeps working without the federation, even after
a restart.

In Kubernetes (--kubernetes), it reads Services, EndpointSlices and ServiceExports from the cluster's API server, writes
ServiceImports and their derived Services, and stores its identity in Secrets. One agent per cluster is active; the
others are on standby. A VM cluster can have a second agent (--standby), which mirrors the active one and takes over
from it.

Ports: 7710 for proxies (mTLS), 7711 for health and metrics (loopback), 7712 for sidecar injection.

Go profiles (pprof) are served on admin.sock in --data-dir:
  curl --unix-socket admin.sock http://agent/debug/pprof/heap >heap`,
		Example: `  hanse token create cluster eu --export shop          # on an operator's machine
  hanse agent --cluster eu --region eu --token hanse-cluster-1.…`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return command.Run(cmd, o.validate, o.log, func(ctx context.Context, logger *slog.Logger) error {
				o.SiteSettings = siteSettings(cmd.Flags())
				return runAgent(ctx, o, logger)
			})
		},
	}
	f := cmd.Flags()
	o.log.Bind(f)
	o.webhook.bind(f)
	o.upstream.bind(f)
	o.site.Flag = ""
	f.StringVar(&o.DataDir, "data-dir", "/var/lib/hanse/agent", "directory for the agent's identity, CA, registrations and cache")
	f.StringVar(&o.Token, "token", "", "join token, needed only once (other local users can read command lines: prefer --token-file or HANSE_TOKEN)")
	f.StringVar(&o.TokenFile, "token-file", "", "file containing the join token; the agent waits for it to appear, and does not need it after joining")
	f.BoolVar(&o.Standby, "standby", false,
		"enroll as the second agent of a VM cluster, with a token from 'hanse token create standby'")
	f.StringVar(&o.Cluster, "cluster", "", "name of this cluster in the federation")
	f.StringVar(&o.Region, "region", "", "region of the cluster")
	f.StringVar(&o.site.Listen, "listen", "0.0.0.0:7710", "address to listen on for the cluster's proxies")
	f.StringVar(&o.site.Advertise, "advertise", "",
		"host:port at which the cluster's proxies reach the agent (default: the listen address, or this host's name)")
	f.StringVar(&o.healthListen, "health-listen", "127.0.0.1:7711", "address for /healthz, /readyz and /metrics (plain HTTP)")
	f.StringSliceVar(&o.Servers, "server", nil, "gRPC addresses (host:port) of federation nodes (default: those advertised by the federation)")
	f.StringVar(&o.JWTIssuer, "jwt-issuer", "", "iss claim of JWT-SVIDs: the https URL under which this cluster's OIDC discovery documents are published (default: no claim)")
	f.DurationVar(&o.SVIDTTL, "svid-ttl", 24*time.Hour, "lifetime of workload certificates; renewal starts after a third of it")
	f.DurationVar(&o.CARotation, "ca-rotation-interval", 365*24*time.Hour,
		"age at which the key of the cluster's CA is rotated; 0 disables automatic rotation")
	f.BoolVar(&o.TrustConfirmations, "trust-confirmations", false, "accept the CA that a federation admin confirms in place of another cluster's compromised one, "+
		"without 'hanse trust accept'; a compromised node could then replace any cluster's CA")
	f.DurationVar(&o.WithdrawTTL, "withdraw-ttl", 10*time.Second,
		"how long a workload stays registered once its proxy is disconnected and its Envoy unreachable")
	f.StringSliceVar(&o.Declarable, "api-workloads", nil, "namespaces in which federation operators may register workloads without a proxy; * means all (default: none)")
	f.StringSliceVar(&o.Enrolable, "enrolment-namespaces", nil, "namespaces in which federation admins may admit "+
		"machines, by EnrolmentRules or by tokens from the REST API; * means all (default: none)")
	f.BoolVar(&o.kube.enabled, "kubernetes", false, "run as the agent of the Kubernetes cluster that this pod is in")
	f.StringVar(&o.kube.kubeconfig, "kubeconfig", "", "kubeconfig for the cluster's API server (default: the pod's service account)")
	f.StringSliceVar(&o.kube.egress, "egress-namespace", nil, "namespace with dedicated egress gateways, whose pods reach other clusters under the namespace's identity (repeatable)")
	f.BoolVar(&o.kube.ingress, "ingress", false, "in Kubernetes, serve the Gateways of classes with the controllerName hanse.dev/ingress, and write their statuses")
	f.BoolVar(&o.kube.watchPods, "watch-pods", true, "in Kubernetes, watch all pods, so that pods with an unregistered sidecar get no requests")
	f.BoolVar(&o.kube.isolation, "egress-isolation", true,
		"in Kubernetes, have egress gateways deny the clients that NetworkPolicies or strict mode keep from a Service")
	f.StringVar(&o.kube.inbound, "inbound", inboundMarked, "in Kubernetes, how mTLS reaches injected sidecars: marked (at the application's port, with an IP TTL of 190) "+
		"or dedicated (at port 7721, for networks that rewrite the TTL)")
	f.BoolVar(&o.kube.socketLB, "allow-socket-lb", false, "in Kubernetes, let sidecars start although socket load balancing hides Services from them")
	f.StringSliceVar(&o.kube.gateways, "gateway-address", nil, "host or host:port at which other clusters reach the gateways (default: the address of "+
		"the Service hanse-gateway)")
	return cmd
}

func (o *agentOptions) validate() error {
	if err := model.ValidateLabel("--cluster", o.Cluster); err != nil {
		return process.UsageError("%w", err)
	}
	if err := model.ValidateLabel("--region", o.Region); err != nil {
		return process.UsageError("%w", err)
	}
	if _, _, err := net.SplitHostPort(o.site.Listen); err != nil {
		return process.UsageError("--listen %q is not host:port", o.site.Listen)
	}
	for _, namespace := range o.Declarable {
		if err := model.ValidateLabel("--api-workloads", namespace); err != nil && namespace != registry.AnyNamespace {
			return process.UsageError("%w", err)
		}
	}
	if o.Token != "" && o.TokenFile != "" {
		return process.UsageError("--token and --token-file are mutually exclusive")
	}
	if o.Standby && o.kube.enabled {
		return process.UsageError("--standby cannot be combined with --kubernetes: there, every replica but one is on standby")
	}
	var err error
	if o.Gateways, err = o.kube.validate(o.Region); err != nil {
		return err
	}
	if err := svid.CheckIssuer(o.JWTIssuer); o.JWTIssuer != "" && err != nil {
		return process.UsageError("--jwt-issuer: %w", err)
	}
	if o.CARotation != 0 && o.CARotation < time.Hour {
		return process.UsageError("--ca-rotation-interval %s is too short: use 0, or at least 1h", o.CARotation)
	}
	if o.SVIDTTL < time.Minute {
		return process.UsageError("--svid-ttl %s is too short: the minimum is 1m", o.SVIDTTL)
	}
	if err := cmp.Or(o.validateUpstream(), o.validateEnrolment()); err != nil {
		return err
	}
	return o.webhook.validate(o.kube.enabled)
}

func (o *agentOptions) validateEnrolment() error {
	// A standby agent takes over with an older copy of the enrolments, and would accept a JWT twice.
	if o.kube.enabled && len(o.Enrolable) > 0 {
		return process.UsageError("--enrolment-namespaces cannot be combined with --kubernetes: run a separate agent for VMs")
	}
	for _, namespace := range o.Enrolable {
		err := model.ValidateLabel("--enrolment-namespaces", namespace)
		if err != nil && namespace != registry.AnyNamespace {
			return process.UsageError("%w", err)
		}
	}
	return nil
}

func runAgent(ctx context.Context, o agentOptions, logger *slog.Logger) (err error) {
	command.SpareMemoryAtScale()
	process.WarnOfFewFiles(logger)
	if err := process.OpenDataDir(o.DataDir); err != nil {
		return err
	}
	if o.Address, err = o.site.Dialled(); err != nil {
		return err
	}
	host, _, _ := net.SplitHostPort(o.Address)
	o.MemoryWarnings, o.BetweenChanges = command.GuardMemory("its agent"), command.CollectAhead
	o.MetricsAddress = command.MetricsAddress(o.healthListen, host)
	o.Listen, o.ReadToken, o.Clock, o.Logger = o.listen, command.ReadToken, command.MachineClock(), logger
	if o.Kube, err = o.kubeConfig(); err != nil {
		return err
	}
	if o.Upstream, err = o.upstreamSigner(); err != nil {
		return err
	}
	return agent.Run(ctx, o.Config)
}

func (o *agentOptions) listen() (site, health net.Listener, err error) {
	if site, err = process.ListenWith(ttl.ListenConfig(), "listen", o.site.Listen); err == nil {
		health, err = process.Listen("health-listen", o.healthListen)
	}
	return site, health, err
}
