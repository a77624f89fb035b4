package proxy

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/keypair"
	"github.com/hanse-mesh/hanse/gateway/xds"
	"github.com/hanse-mesh/hanse/internal/process"
)

// ingressOptions holds the flags of a proxy that serves a Gateway.
type ingressOptions struct {
	gateway, listen, advertise, controller string
	shutdownDelay                          time.Duration
}

func (o *ingressOptions) bind(f *pflag.FlagSet) {
	f.StringVar(&o.gateway, "ingress", "", "run an ingress for this Gateway, as NAMESPACE/NAME, instead of a sidecar")
	f.StringVar(&o.listen, "ingress-bind", "", "IP address of the ingress's listeners; the Gateway sets the ports (default: all addresses)")
	f.StringVar(&o.advertise, "ingress-advertise", "", "IP address or host name at which clients reach the ingress (default: --address, or in a pod those of the Gateway's Service)")
	f.StringVar(&o.controller, "ingress-controller", "", "in a pod: host:port of the ingress controller, whose certificates and keys replace the content of --tls-dir")
	f.DurationVar(&o.shutdownDelay, "ingress-shutdown-delay", 30*time.Second, "how long an ingress accepts connections after SIGTERM while it reports not ready; --drain-time follows")
}

func (o *proxyOptions) isIngress() bool { return o.ingress.gateway != "" }

// asIngress completes the registration of an ingress. Its namespace is the Gateway's, so that the agent rejects a certificate of another.
func (o *proxyOptions) asIngress(w model.Workload) (model.Workload, error) {
	gateway, err := model.ParseGateway(o.ingress.gateway)
	switch {
	case err != nil:
		return w, process.UsageError("--ingress: %w", err)
	case o.gateway || o.egress || o.service != "" || len(o.ports) > 0 || len(o.upstreams) > 0 || w.Open != nil || w.Capture != nil:
		return w, process.UsageError("--ingress cannot be combined with --gateway, --egress, --service, --port, --upstream, --vips, --open-http or --capture: routes name its backends")
	case o.ingress.controller != "" && (o.tlsDir == "" || !o.inPod()):
		return w, process.UsageError("--ingress-controller requires --service-account-token, and a memory volume as --tls-dir")
	case o.ingress.shutdownDelay < 0 || o.ingress.shutdownDelay > time.Hour:
		return w, process.UsageError("--ingress-shutdown-delay %s is not between 0s and 1h", o.ingress.shutdownDelay)
	}
	all := "0.0.0.0"
	if hasIPv6() {
		all = "::"
	}
	w.Namespace, w.Ingress = gateway.Namespace, &model.WorkloadIngress{Gateway: gateway.Name, Bind: cmp.Or(o.ingress.listen, all), Advertise: o.ingress.advertise}
	if !o.inPod() {
		w.Ingress.Advertise = cmp.Or(o.ingress.advertise, o.address)
	}
	return w, nil
}

// checkIngress is checkListener for an ingress, given Envoy's active listeners.
func (p *proxyParts) checkIngress(active []string) (changed bool) {
	reason := p.ingressUnready(active)
	if reason != "" {
		p.listening.Store(false)
	} else if len(active) > 0 {
		p.served.Store(true)
	}
	return p.core.SetUnready("listener", reason)
}

// ingressUnready returns why the ingress must get no clients. At first it waits for all listeners and keys that can be loaded. From then on one listener
// is enough: a change reaches all proxies of a Gateway at once, and must not take them all out of service.
func (p *proxyParts) ingressUnready(active []string) string {
	var loading []string
	serving, rejecting := false, len(p.nacks()) > 0
	for _, l := range p.core.Relayed()[xds.ListenerType] {
		if port, ok := strings.CutPrefix(l.Name, xds.IngressPrefix); ok && slices.Contains(active, l.Name) {
			serving = true
		} else if ok {
			loading = append(loading, port)
		}
	}
	switch {
	case serving && p.served.Load():
		return ""
	case len(loading) > 0 && !rejecting:
		return "Envoy has not loaded the routes of port " + loading[0] + " yet"
	case len(loading) > 0 && !serving:
		return "Envoy has rejected the Gateway's listeners: see 'hanse check'"
	case !serving && !p.opts.inPod():
		// In Kubernetes the Gateway's status says so, and an unready pod would block rollouts and node drains.
		return "Gateway " + p.opts.ingress.gateway + " does not exist"
	}
	return p.awaitedKey(rejecting)
}

// awaitedKey describes a key that is on its way to Envoy. One that is missing or broken is not awaited.
func (p *proxyParts) awaitedKey(rejecting bool) string {
	fetching := p.opts.ingress.controller != "" && !keypair.Dir(p.opts.tlsDir).Fetched()
	p.core.ReloadCertificates()
	for _, c := range p.core.Certificates() {
		if fetching {
			return "the ingress controller has not sent certificate " + c.Name + " yet"
		}
		if c.Secret != "" && !rejecting && !p.cache.Holds(selfClass, xds.SecretType, c.Secret) {
			return "Envoy has not loaded certificate " + c.Name + " yet"
		}
	}
	return ""
}

// fetchKeys fills --tls-dir from the ingress controller, if there is one.
func (p *proxyParts) fetchKeys(ctx context.Context) error {
	client := keypair.Client{Address: p.opts.ingress.controller, Identity: p.core.Identity, Dir: keypair.Dir(p.opts.tlsDir), Clock: p.clock, Report: func(err error) {
		problem := ""
		if err != nil {
			problem = "new and renewed certificates cannot be fetched from the ingress controller: " + err.Error()
		}
		p.core.SetProblem("ingress controller", problem)
		p.core.ReloadCertificates()
	}}
	if client.Address != "" {
		client.Run(ctx)
	}
	return nil
}

// outlastBalancers keeps a terminating ingress serving until load balancers and DNS caches have noticed that it is not ready.
func (p *proxyParts) outlastBalancers() {
	if !p.served.Load() {
		return
	}
	p.logger.Info("not ready, but still serving", "shutdown_delay", p.opts.ingress.shutdownDelay)
	p.core.SetDraining(true)
	p.applyHealth(context.Background())
	<-p.clock.After(p.opts.ingress.shutdownDelay)
}

// envoyArgs returns further flags for Envoy. Its search for unknown fields only logs them, and takes a third of the time to load an ingress's routes.
func (o *proxyOptions) envoyArgs() []string {
	if o.isIngress() {
		return []string{"--ignore-unknown-dynamic-fields"}
	}
	return nil
}
