// Package agent owns a site's agent: the parts that it consists of, the order in which they start, and what nodes and its operator may ask it.
package agent

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/kube"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject/webhook"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/internal/ttl"
	"github.com/hanse-mesh/hanse/trust/upstream"
)

// Config describes an agent. The flags of 'hanse agent' document its fields.
type Config struct {
	DataDir, Cluster, Region string
	Token, TokenFile         string
	// Standby makes the token that of a standby agent.
	Standby bool
	// SiteSettings are the flags, with their values, on which the two agents of a VM site should agree.
	SiteSettings map[string]string
	// ReadToken reads a token file, and returns an empty text for a missing one.
	ReadToken func(path string) (string, error)
	Servers   []string
	// Listen opens the ports for proxies and for health. It is called again for each new membership.
	Listen func() (site, health net.Listener, err error)
	// Address is the one at which proxies reach the agent, and MetricsAddress the one at which other machines read its metrics, if they can.
	Address, MetricsAddress string
	// MemoryWarnings, if it is set, says that the process is near its memory limit.
	MemoryWarnings func() []string
	// BetweenChanges, if it is set, is called when the proxies have been sent a change and no other is pending.
	BetweenChanges func()

	JWTIssuer                        string
	SVIDTTL, WithdrawTTL, CARotation time.Duration
	Declarable, Enrolable            []string
	TrustConfirmations               bool
	// Upstream, Kube and Gateways may be nil.
	Upstream upstream.Signer
	Kube     *kube.Config
	Gateways []model.Gateway

	Clock  clock.Clock
	Logger *slog.Logger
}

// Run runs an agent until ctx ends. When its cluster has joined as a new member, everything but the webhook starts again.
func Run(ctx context.Context, cfg Config) error {
	files, err := store.Open(cfg.DataDir)
	if err != nil {
		return err
	}
	if cfg.Kube == nil {
		return withRestoreAdvice(runOnMachine(ctx, cfg, files), files)
	}
	known := problems.New(cfg.Clock, cfg.Logger)
	var injector *webhook.Server
	inject := func(context.Context) error { return nil }
	if cfg.Kube.Webhook != nil {
		if injector, inject, err = cfg.Kube.NewWebhook(known); err != nil {
			return err
		}
	}
	return run.Group(ctx, inject, func(ctx context.Context) error {
		for {
			if err := newParts(cfg, files, known, injector).runMember(ctx); !errors.Is(err, errJoinedAnew) {
				return err
			}
		}
	})
}

func newParts(cfg Config, files *store.Store, known *problems.Registry, injector *webhook.Server) *agentParts {
	env := &environment{opts: cfg, clock: cfg.Clock, logger: cfg.Logger, files: files, known: known}
	env.waitFor("it has just started")
	return &agentParts{
		environment: env, registry: process.NewRegistry(), webhook: injector, invalidToken: make(chan struct{}, 1),
	}
}

// runMember runs the agent for one membership. Its health port is open from the beginning, so that /readyz can say what the agent waits for.
func (a *agentParts) runMember(ctx context.Context) error {
	siteListener, health, err := a.opts.Listen()
	if err == nil && a.opts.Kube != nil {
		a.kube, err = kube.New(*a.opts.Kube, a.files, a.known)
	}
	if err != nil {
		return err
	}
	siteListener = onceCloseListener{siteListener, sync.OnceValue(siteListener.Close)}
	defer func() { _ = siteListener.Close() }()
	a.registry.MustRegister(a.known)
	return run.Group(ctx,
		func(ctx context.Context) error {
			return process.ServeHTTP(ctx, health, a.healthHandler())
		},
		a.warn,
		func(ctx context.Context) error { return a.live(ctx, siteListener) },
	)
}

// onceCloseListener is a listener whose every Close returns only when the port is free. With a plain one, Accept and a
// second Close may return before the first Close has, and an agent that starts again would find its own port in use.
type onceCloseListener struct {
	net.Listener
	close func() error
}

func (l onceCloseListener) Close() error { return l.close() }

// live runs the agent while it holds the lease, and on standby until then.
func (a *agentParts) live(ctx context.Context, siteListener net.Listener) error {
	if a.kube == nil {
		return a.liveOnMachine(ctx, siteListener)
	}
	if err := a.standBy(ctx); err != nil {
		return err
	}
	return a.kube.Lead(ctx, a.waitFor, a.confirmCallers, func(ctx context.Context) error { return a.work(ctx, siteListener) })
}

// work wires and runs an agent that may publish, from the disk outwards: what is known is served to the site before the federation answers.
func (a *agentParts) work(ctx context.Context, siteListener net.Listener) error {
	if err := a.becomeMember(ctx); err != nil {
		return err
	}
	if err := a.openSite(ctx); err != nil {
		return err
	}
	if err := a.assemble(ctx); err != nil {
		return err
	}
	admin, err := process.ListenSocket(filepath.Join(a.opts.DataDir, process.AdminSocketName))
	if err != nil {
		return err
	}
	a.assembled.Store(true)
	a.logger.Info("agent starts", "cluster", a.opts.Cluster, "trust_domain", a.member.TrustDomain, "site", a.opts.Address)
	tasks := []func(context.Context) error{
		a.runSource,
		a.core.Run,
		a.prober.Run,
		a.ingressProber.Run,
		a.serving.publisher.Run,
		a.membership.renewMember,
		a.watchFiles,
		a.authority.rotator.Run,
		func(ctx context.Context) error { return a.serving.siteServer.Serve(ctx, ttl.Recording(siteListener)) },
		func(ctx context.Context) error { return process.ServeHTTP(ctx, admin, a.admin().Handler()) },
	}
	if !a.interim {
		tasks = append(tasks, a.uplink.Run, a.membership.replaceKey, a.membership.rejoin)
	}
	if a.kube != nil {
		tasks = append(tasks, a.kubeSite(siteListener.Addr().(*net.TCPAddr).Port).control)
	}
	return run.Group(ctx, tasks...)
}

// becomeMember loads the agent's membership and certificate, or joins with its token.
func (a *agentParts) becomeMember(ctx context.Context) error {
	a.membership = newMembership(a.environment, a.replication())
	err := a.membership.open(ctx)
	a.member = a.membership.member
	return err
}

func (a *agentParts) replication() replication {
	return replication{kube: a.kube, pair: a.pair, waitFor: a.waitFor}
}
