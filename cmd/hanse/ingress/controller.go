// Package ingress wires the ingress controller of a Kubernetes cluster.
package ingress

import (
	"context"
	"fmt"
	"log/slog"
	"net"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cluster-agent/ingress"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/standby"
	"github.com/hanse-mesh/hanse/gateway/keypair"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/proxy"
)

// options holds the flags of "hanse ingress-controller".
type options struct {
	log                            command.LogOptions
	kube                           kubeclient.Access
	pod, dataDir                   string
	agent, accountToken, siteRoots string
	listen, healthListen           string
	templateText                   string
	template                       corev1.PodTemplateSpec
}

// NewCommand returns 'hanse ingress-controller'.
func NewCommand() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "ingress-controller",
		Short: "Deploy the proxies of Gateways in a Kubernetes cluster",
		Long: `Creates a Deployment, Service, ServiceAccount and PodDisruptionBudget for each Gateway whose class has the controllerName
hanse.dev/ingress, and sends its pods the keys of the Secrets that it may use. The agent configures the proxies and
writes all statuses. Running proxies keep serving while the controller is down.

'hanse cluster join --ingress' installs it. All replicas serve keys; the holder of a Lease writes the objects.

Ports: 7730 for keys (mTLS), 7731 for health and metrics (loopback).`,
		Example: `  hanse ingress-controller --pod hanse-ingress-controller-0 --pod-template '{spec: {containers: [{name: proxy}]}}'   # the chart has the whole template`,
		Args:    command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return command.Run(cmd, o.validate, o.log, o.run)
		},
	}
	f := cmd.Flags()
	o.log.Bind(f)
	o.kube.Bind(f)
	f.StringVar(&o.pod, "pod", "", "name of the controller's own pod")
	f.StringVar(&o.templateText, "pod-template", "", "pod template of all Gateways' proxies, as YAML or JSON (set by the chart)")
	f.StringVar(&o.dataDir, "data-dir", "/var/lib/hanse/ingress-controller", "directory for the controller's own key and certificate")
	f.StringVar(&o.agent, "agent", "hanse-agent."+model.SystemNamespace+".svc:7710", "host:port of the cluster's agent")
	f.StringVar(&o.accountToken, "service-account-token", "/var/run/hanse/identity/token", "file containing a projected service account token with audience "+model.TokenAudience)
	f.StringVar(&o.siteRoots, "site-roots", "/var/run/hanse/identity/roots.pem",
		"PEM file with the cluster's root certificates")
	f.StringVar(&o.listen, "listen", ":7730", "address at which proxies fetch their keys")
	f.StringVar(&o.healthListen, "health-listen", "127.0.0.1:7731", "address for /healthz, /readyz and /metrics (plain HTTP)")
	return cmd
}

func (o *options) validate() error {
	switch err := yaml.UnmarshalStrict([]byte(o.templateText), &o.template); {
	case err != nil:
		return process.UsageError("--pod-template: %w", err)
	case o.pod == "" || len(o.template.Spec.Containers) != 1:
		return process.UsageError("--pod and a --pod-template with one container are required: install the controller with 'hanse cluster join --ingress'")
	}
	return nil
}

func (o *options) run(ctx context.Context, logger *slog.Logger) error {
	command.SpareMemory()
	known, metrics := problems.New(clock.Real{}, logger), process.NewRegistry()
	metrics.MustRegister(known)
	cfg := ingress.Config{Template: o.template, Clock: clock.Real{}, Problems: known.Source("ingress", model.SiteProblem{Code: model.ProblemKubernetes})}
	if err := o.connect(&cfg, logger); err != nil {
		return err
	}
	if err := process.OpenDataDir(o.dataDir); err != nil {
		return err
	}
	listener, err := process.Listen("listen", o.listen)
	if err != nil {
		return err
	}
	health, err := process.Listen("health-listen", o.healthListen)
	if err != nil {
		return err
	}
	// The controller gets its certificate as a proxy does.
	self := proxy.New(proxy.Config{
		Dir: o.dataDir, Agent: o.agent, Workload: model.PodWorkloadID(model.SystemNamespace, o.pod), SiteRoots: o.siteRoots,
		ServiceAccountToken: func() (string, error) { return command.ReadToken(o.accountToken) }, Clock: cfg.Clock,
		Logger: logger,
	})
	keys := keypair.NewServer(self.Identity)
	cfg.Keys = keys.Set
	controller := ingress.New(cfg)
	unready := func() []string {
		if cfg.Clock.Now().After(self.Identity.Expiry()) {
			return []string{"no valid certificate from the agent"}
		}
		return controller.Unready()
	}
	lease := &standby.Lease{Name: ingress.Manager, Api: cfg.Client.CoordinationV1().Leases(model.SystemNamespace), Self: o.pod, Problems: cfg.Problems.Part("lease"), Clock: cfg.Clock, Logger: logger}
	logger.Info("ingress controller starts", "listen", listener.Addr().String())
	return run.Group(ctx, controller.Run,
		func(ctx context.Context) error { return serveKeys(ctx, self, keys, listener) },
		func(ctx context.Context) error { return lead(ctx, lease, controller) },
		func(ctx context.Context) error {
			return process.ServeHTTP(ctx, health, process.HealthHandler(unready, metrics, known.Texts))
		},
	)
}

// connect sets the API server's clients. They need no rate limit, because the controller writes one object at a time.
func (o *options) connect(cfg *ingress.Config, logger *slog.Logger) error {
	config, err := o.kube.Config("ingress-controller", logger)
	if err != nil {
		return err
	}
	config.QPS = -1
	if cfg.Client, err = kubeclient.New(config); err != nil {
		return err
	}
	cfg.Objects, err = dynamic.NewForConfig(config)
	return err
}

func serveKeys(ctx context.Context, self *proxy.Core, keys *keypair.Server, l net.Listener) error {
	if _, _, err := self.Enroll(ctx); err != nil {
		return fmt.Errorf("get a certificate from the agent: %w", err)
	}
	return run.Group(ctx, self.Client.RunUnattached, func(ctx context.Context) error { return keys.Serve(ctx, l) })
}

// lead writes while this replica holds the Lease. During an upgrade, two writers would roll the pods back and forth.
func lead(ctx context.Context, lease *standby.Lease, controller *ingress.Controller) error {
	for ctx.Err() == nil && lease.Acquire(ctx, func(string, bool) {}) == nil {
		lease.Logger.Info("this replica writes the Gateways' objects")
		// The error says only that the Lease is lost, or that ctx has ended.
		_ = run.Group(ctx, lease.Keep, controller.Write)
		lease.Release(ctx, func(context.Context) {})
	}
	return ctx.Err()
}
