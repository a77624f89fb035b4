package agent

import (
	"context"
	"net/http"
	"path/filepath"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/kube"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/source/proxies"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/rpc"
)

// confirmCallers tells the egress gateways that they may go on taking pods for their namespaces by address. It is called when the API server has just
// answered, on the connection that brings the watches' events, too.
func (a *agentParts) confirmCallers() {
	if a.assembled.Load() && a.kube.SeesCallers() {
		a.site.ConfirmCallers(a.clock.Now())
	}
}

// standBy returns when this process holds the lease. Until then the admin socket answers which agent is active.
func (a *agentParts) standBy(ctx context.Context) error {
	socket, err := process.ListenSocket(filepath.Join(a.opts.DataDir, process.AdminSocketName))
	if err != nil {
		return err
	}
	answering, stop := context.WithCancel(ctx)
	answered := make(chan error, 1)
	go func() {
		answered <- process.ServeHTTP(answering, socket, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "this agent is not active: "+*a.waiting.Load(), http.StatusServiceUnavailable)
		}))
	}()
	err = a.kube.Acquire(ctx, func(what string, standby bool) {
		a.waitFor(what)
		a.standby.Store(standby)
	})
	stop()
	<-answered
	a.standby.Store(false)
	if err == nil {
		a.waitFor("it has just taken over")
	}
	return err
}

// control runs the Kubernetes controllers.
func (a *agentParts) control(ctx context.Context, port int) error {
	a.known.Derive("sidecars", func() []model.SiteProblem {
		return append(a.kube.Unregistered(a.site.Registered), a.kube.SidecarProblems(inject.LabelValue(process.Version), a.site.PodReports())...)
	})
	if a.webhook != nil {
		a.webhook.SetScope(new(policyFederation{a}.scope()))
		defer a.webhook.SetScope(nil)
	}
	a.kube.SetSidecarCheck(a.sidecarServes)
	return a.kube.Control(ctx, kube.Site{
		Core: a.core, TrustDomain: a.member.TrustDomain, Federation: policyFederation{a}, Port: port, Snapshot: a.settledSnapshot, Proxies: a.gatewayProxies,
		Feed: func(ctx context.Context) error {
			return run.Group(ctx, a.restoreProtocols(), func(ctx context.Context) error { return a.feed(ctx, site.FromKubernetes, a.kube.Source) })
		},
	})
}

// sidecarServes is a kubesource.SidecarCheck.
func (a *agentParts) sidecarServes(id string, ports []capture.Port) bool {
	served := a.publisher.Served()
	set, known := a.site.AcceptedSet(id)
	if served == nil || !known || served.Pods.At(id) == nil {
		return true
	}
	lacks := func(p capture.Port) bool { return !slices.Contains(served.Pods.At(id).Ports, p) }
	return !slices.ContainsFunc(ports, lacks) && a.publisher.Newest(id, set)
}

// settledSnapshot returns the published snapshot; nil until it includes the federation's state, without which every ServiceImport seems to be missing.
func (a *agentParts) settledSnapshot() *snapshot.Snapshot {
	if s := a.publisher.Served(); s != nil && s.Index > 0 {
		return s
	}
	return nil
}

// network returns the requirements of the site's sidecars.
func (a *agentParts) network() proxies.Network {
	if a.kube == nil {
		return proxies.Network{}
	}
	return proxies.Network{Mark: rpc.MarkOf, Dedicated: a.opts.Kube.Source.DedicatedPort, AllowSocketLB: a.opts.Kube.AllowSocketLB}
}

// pods returns the registry's view of pods; nil at a site that is no Kubernetes cluster.
func (a *agentParts) pods() proxies.Pods {
	if a.kube == nil {
		return nil
	}
	return a.kube
}

// warnInterval is the interval at which the agent looks for problems to warn of. Only those that last until the next look are worth an Event.
const warnInterval = 10 * time.Second

// warn writes what /readyz says as Events of the agent's pod, for those who look at it with kubectl: what the agent waits for, or what does not work.
func (a *agentParts) warn(ctx context.Context) error {
	if a.kube == nil {
		return nil
	}
	var before []string
	for {
		if err := clock.Sleep(ctx, a.clock, warnInterval); err != nil {
			return err
		}
		reason, now := "NotReady", a.notReady()
		if len(now) == 0 {
			reason, now = "Impaired", a.ownProblems()
		}
		for _, text := range now {
			if slices.Contains(before, text) {
				a.kube.Warn(ctx, reason, text)
			}
		}
		before = now
	}
}
