package agent

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/calls"
	"github.com/hanse-mesh/hanse/cluster-agent/kube"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject/webhook"
	"github.com/hanse-mesh/hanse/cluster-agent/meshclient"
	"github.com/hanse-mesh/hanse/cluster-agent/outlier"
	"github.com/hanse-mesh/hanse/cluster-agent/pair"
	"github.com/hanse-mesh/hanse/cluster-agent/probe"
	"github.com/hanse-mesh/hanse/cluster-agent/registry"
	"github.com/hanse-mesh/hanse/cluster-agent/rotation"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/taps"
	"github.com/hanse-mesh/hanse/cluster-agent/uplink"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/connect"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/bundle/confirm"
	"github.com/hanse-mesh/hanse/trust/foreign"
	"github.com/hanse-mesh/hanse/trust/oidc"
	"github.com/hanse-mesh/hanse/trust/records"
)

// agentParts connects the parts of a site's agent, and runs them in its present role. No part refers back to it.
type agentParts struct {
	*environment
	registry *process.Registry
	// kube is nil at a VM site, pair in Kubernetes, and webhook without sidecar injection.
	kube    *kube.Cluster
	pair    *pair.Pair
	webhook *webhook.Server

	// These are set by becomeMember.
	membership *membership
	member     model.Membership

	// These are set by openSite.
	authority *authority
	site      *registry.Site
	calls     *calls.Book
	taps      *taps.Taps

	// These are set by assemble.
	core        *site.Core
	serving     *serving
	revocations *revocations
	queries     *queries
	backups     *backups
	uplink      *uplink.Uplink
	witness     *confirm.Witness
	prober      *probe.Prober
	// ingressProber is separate from prober, so that slow ingresses cannot delay the verdicts on gateways.
	ingressProber *probe.Prober
	// instance is a random id of this process, as others may run as the same cluster's agent.
	instance string

	// invalidToken is a signal that an Envoy has rejected a user's token.
	invalidToken chan struct{}
	// interim is true while the pair lets a standby serve its copy, without a session with the federation.
	interim bool
	// standby is true while the agent waits because another one is active.
	standby   atomic.Bool
	assembled atomic.Bool
}

// openSite loads or creates the site's CA and its registry. The closures refer to parts that are made later.
func (a *agentParts) openSite(ctx context.Context) error {
	copies := a.replication()
	a.authority = &authority{
		environment: a.environment, member: a.member, copies: copies,
		enrolled: func(c model.WorkloadCertificate) bool { return a.site.IsEnrolled(c) },
	}
	err := a.authority.open(ctx)
	if err != nil {
		return err
	}
	began := a.clock.Now()
	a.calls = calls.New(calls.Config{
		Cluster: a.member.Cluster, TrustDomain: a.member.TrustDomain, Began: began,
		Passed:       func() time.Duration { return a.clock.Now().Sub(began) },
		Open:         func(see func(model.Workload, []model.OpenCalls, bool)) { a.site.OpenCalls(see) },
		InvalidToken: func() { run.Signal(a.invalidToken) },
	})
	a.assembleTaps()
	a.site, err = registry.New(registry.Config{
		Store: a.files, Standby: copies.standby(), Secrets: copies.secrets(),
		TrustDomain: a.member.TrustDomain, Cluster: a.member.Cluster, Federation: a.member.Federation,
		Signer: a.authority.siteCA, Peer: a.authority.workloadPeer,
		Verify: a.authority.verifyWorkload, Outdated: a.authority.outdated,
		Pods: a.pods(), Network: a.network(), Machines: a.machines(),
		SVIDTTL: a.opts.SVIDTTL, WithdrawTTL: a.opts.WithdrawTTL, Declarable: a.opts.Declarable,
		Region: a.opts.Region, Address: a.opts.Address,
		IngressPort: func(gateway model.ServiceKey) uint16 { return a.serving.ingressPort(gateway) },
		Clock:       a.clock, Logger: a.logger, Problems: a.source("workloads", model.ProblemControllerDegraded, ""),
		Calls: a.takeCalls, Tapped: a.taps.Take, Access: accessDigests{a},
		Accepted:  func(workload, before, now string) { a.serving.accepted(workload, before, now) },
		Outliers:  func() ([]policy.TrafficPolicy, []outlier.Pod) { return a.core.Outliers(), a.core.InjectedPods() },
		EjectPods: func(v map[string]outlier.Verdict) { a.core.EjectPods(v) },
	})
	return err
}

// accessDigests are the publisher's, which is made after the site.
type accessDigests struct{ parts *agentParts }

func (d accessDigests) Access(workload string) (string, bool) {
	return d.parts.serving.publisher.Access(workload)
}

func (d accessDigests) AccessIn(workload, set string) (string, bool) {
	return d.parts.serving.publisher.AccessIn(workload, set)
}

// assemble makes and connects the parts. State on disk is loaded before anything runs.
func (a *agentParts) assemble(ctx context.Context) error {
	sources := []site.Source{site.FromProxies}
	var policies func(*policy.Enforced)
	if a.kube != nil {
		sources = append(sources, site.FromKubernetes)
		policies = a.kube.SetPolicies
	}
	a.core = site.New(site.Config{
		Member: a.member, Sources: sources, Disk: a.files, Clock: a.clock, Logger: a.logger, Policies: policies,
		SystemRoots: snapshot.SystemRoots(systemRoots(rootFiles())), TrustConfirmations: a.opts.TrustConfirmations,
	})
	if err := a.core.Load(); err != nil {
		return err
	}
	counter, err := a.files.OpenEpochs()
	if err != nil {
		return err
	}
	a.assembleServing()
	a.assembleUplink(counter)
	if err := a.assembleRotator(ctx); err != nil {
		return err
	}
	a.backups = &backups{
		environment: a.environment, membership: a.membership, authority: a.authority, core: a.core, site: a.site,
	}
	a.connectCore()
	a.deriveProblems()
	a.measure()
	if a.kube != nil {
		return a.kube.RecoverEgress(ctx, a.core, a.waitFor)
	}
	return nil
}

func (a *agentParts) assembleServing() {
	a.serving = &serving{environment: a.environment, authority: a.authority, core: a.core, site: a.site}
	a.serving.assemble(a.registry)
}

// assembleUplink makes the session with the federation, and the parts that handle its messages.
func (a *agentParts) assembleUplink(counter *store.Epochs) {
	var random [16]byte
	_, _ = rand.Read(random[:]) // It never fails.
	a.instance = hex.EncodeToString(random[:])
	a.revocations = &revocations{
		member: a.member, clock: a.clock, core: a.core, site: a.site, current: a.serving.publisher.Current,
	}
	a.queries = &queries{
		environment: a.environment, instance: a.instance, membership: a.membership, authority: a.authority,
		serving: a.serving, revocations: a.revocations,
		core: a.core, site: a.site, calls: a.calls, taps: a.taps, kube: a.kube,
		admin: a.admin,
	}
	a.uplink = uplink.New(uplink.Config{
		Cluster: a.member.Cluster, Instance: a.instance, AgentVersion: process.Version,
		Servers: a.membership.sessionServers, Dial: a.membership.dialNode, Epochs: counter,
		Handler: a.core, Known: a.core.StateIndex, Answer: a.queries.answer, Revocations: a.revocations.takeRevocations,
		Outdated: a.withheld, Clock: a.clock, Logger: a.logger,
		Sign:    func(r model.Record) (model.SignedRecord, error) { return records.Sign(a.membership.signer(), r) },
		Refused: func() { run.Signal(a.membership.refused) },
	})
	a.membership.core = a.core
	a.membership.uplink = a.uplink
}

func (a *agentParts) federation() policyFederation {
	return policyFederation{membership: a.membership, core: a.core, uplink: a.uplink}
}

// assembleRotator puts the site's CA into force.
func (a *agentParts) assembleRotator(ctx context.Context) error {
	rotated := &rotatedSite{authority: a.authority, policyFederation: a.federation(), site: a.site}
	a.authority.rotator = rotation.New(rotation.Config{
		Member: a.member, Site: rotated, Signer: a.authority.siteCA, Upstream: a.opts.Upstream,
		Every: a.opts.CARotation, TTL: a.opts.SVIDTTL, Clock: a.clock, Logger: a.logger,
	})
	return a.authority.rotator.Step(ctx)
}

// connectCore makes the witness and the probers, and gives the core all its outputs.
func (a *agentParts) connectCore() {
	links := &witnessLinks{dial: a.membership.dialNode, open: map[string]*grpc.ClientConn{}}
	a.witness = confirm.New(confirm.Config{
		Servers: a.membership.witnesses, Member: a.core.IsMember, Shown: links.shownBy, Rest: links.close,
		Introduce: a.core.Introduce, Logger: a.logger,
	})
	gateways := &greeter{authority: a.authority, core: a.core}
	a.prober = probe.New(probe.Config{
		Dial: dialGateway, DialSmall: dialSmall, Proxies: connect.FromEnvironment, Greet: gateways.greetGateway,
		Resolver: net.DefaultResolver, Clock: a.clock, Logger: a.logger,
	})
	a.ingressProber = probe.NewForIngresses(a.clock, a.logger)
	a.core.Connect(site.Outside{
		Uplink: a.uplink, Prober: a.prober, IngressProber: a.ingressProber, Publisher: a.serving.publisher,
		Witness: a.witness, Status: a.siteStatus, Report: a.report, Barrier: a.serving.publisher.Barrier,
		Authorities: a.membership.followAuthorities, Member: a.followMember, Namespaces: a.uplink.SetNamespaces,
	})
}

// followMember takes this cluster as the federation holds it.
func (a *agentParts) followMember(held model.Cluster) {
	if a.pair != nil {
		a.pair.Observe(held.AgentLease)
	}
	a.membership.follow(held)
	a.authority.rotator.Wake()
}

// assembleTaps makes the site's taps. The site and the publisher exist by the time of the first query.
func (a *agentParts) assembleTaps() {
	a.taps = taps.New(taps.Config{
		Cluster: a.member.Cluster, Now: a.clock.Now,
		Order: func(workload string, o model.TapOrder) bool { return a.site.OrderTap(workload, o) },
		Site: func() (snapshot.Inputs, *snapshot.Snapshot) {
			in, _ := a.core.Inputs()
			return in, a.serving.publisher.Current()
		},
	})
}

// runSource feeds the core from the site's sources.
func (a *agentParts) runSource(ctx context.Context) error {
	tasks := []func(context.Context) error{
		func(ctx context.Context) error { return a.feed(ctx, site.FromProxies, a.site) },
		func(ctx context.Context) error {
			for {
				select {
				case <-ctx.Done():
					return ctx.Err()
				case <-a.ingressProber.Changed():
					a.core.Touch()
				case <-a.prober.Changed():
					a.core.Touch()
				}
			}
		},
		a.site.FollowRules,
		func(ctx context.Context) error {
			return a.witness.Run(ctx, a.source("witness", model.ProblemControllerFailing, ""))
		},
		a.serving.tellProblems,
		a.followKeys,
		func(ctx context.Context) error { return foreign.Follow(ctx, a.clock, a.core) },
	}
	return run.Group(ctx, tasks...)
}

// followKeys keeps the keys of JWT providers up to date.
func (a *agentParts) followKeys(ctx context.Context) error {
	return oidc.NewFollower(oidc.FollowerConfig{
		Clock: a.clock, Logger: a.logger, Sources: a.core.KeySources, Changed: a.core.KeysWanted(), Take: a.core.TakeKeys,
		Doubted: a.invalidToken, Mesh: a.dialService,
	}).Run(ctx)
}

// dialService connects to a service of the mesh as this agent.
func (a *agentParts) dialService(ctx context.Context, address string) (net.Conn, error) {
	known := a.serving.publisher.Current()
	own, err := a.authority.siteCertificate()
	if known == nil || err != nil {
		return nil, oidc.ErrStarting
	}
	conn, err := meshclient.Dial(ctx, known, own, address)
	host, port, _ := net.SplitHostPort(address)
	if _, local, _ := model.ServiceOfHost(host); local && a.kube != nil && errors.Is(err, meshclient.ErrUnknown) {
		// A Service outside the mesh is called at its cluster IP, as by a sidecar.
		return connect.TCP(ctx, net.JoinHostPort(host+".", port))
	}
	return conn, err
}

// feed passes a source's updates to the core.
func (a *agentParts) feed(ctx context.Context, from site.Source, s source.Source) error {
	updates := make(chan source.Update)
	return run.Group(ctx,
		func(ctx context.Context) error { return s.Run(ctx, updates) },
		func(ctx context.Context) error {
			for {
				select {
				case <-ctx.Done():
					return ctx.Err()
				case u := <-updates:
					if from == site.FromKubernetes && a.opts.Gateways != nil {
						u.Gateways = a.opts.Gateways
					}
					a.core.Take(from, u)
				}
			}
		},
	)
}
