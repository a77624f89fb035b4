package kube

import (
	"context"
	"net"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/calls"
	"github.com/hanse-mesh/hanse/cluster-agent/dns/check"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/anchors"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/dnsendpoint"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/netpol/survey"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/policies"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/standby"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs/control"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	kubesource "github.com/hanse-mesh/hanse/cluster-agent/source/kube"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/run"
)

// Controller is a part of the agent that sends requests to the API server.
type Controller struct {
	// Name appears in findings, metrics and the user agent.
	Name string
	// Code is that of its failures, and effect precedes their texts.
	Code   model.ProblemCode
	effect string
	// run is nil for those that start before the agent is active.
	run func(*Cluster, context.Context, *problems.Source) error
}

const failing, degraded = model.ProblemControllerFailing, model.ProblemControllerDegraded

var (
	lease     = Controller{"lease", degraded, "the API server does not renew the agent's Lease, and may not deliver the cluster's changes either", nil}
	injection = Controller{"webhook", failing, "sidecar injection may fail", nil}
	secrets   = Controller{"secrets", degraded, "the agent's state is not in its Secrets, and ends with its pod", (*Cluster).runSecrets}
	imports   = Controller{"imports", failing, "imported services are out of sync in the API server", (*Cluster).runImports}
	reviews   = Controller{"token-reviews", failing, "the proxies of new pods cannot get certificates", (*Cluster).runReviews}
)

// Controllers lists all controllers.
var Controllers = []Controller{
	lease, injection, secrets, imports, reviews,
	{kubesource.Name, model.ProblemKubernetes, "", (*Cluster).runWatches},
	{"endpoint", failing, "proxies that start may not find this agent", (*Cluster).runEndpoint},
	{"trust-bundles", failing, "not all trust bundles were published to the cluster", (*Cluster).runTrust},
	{"policies", failing, "", (*Cluster).runPolicies},
	{"gateway-api", degraded, "", (*Cluster).runStatuses},
	{"network-policies", degraded, "NetworkPolicies may block sidecars or failover", (*Cluster).runSurvey},
	{"dns-endpoint", failing, "the DNSEndpoint " + dnsendpoint.Name + " cannot be written (is the CRD of external-dns installed?)", (*Cluster).runDNSEndpoint},
}

type nameKey struct{}

func (c Controller) named(ctx context.Context) context.Context {
	return context.WithValue(ctx, nameKey{}, c.Name)
}

func (c Controller) source(known *problems.Registry, cluster model.ClusterName) *problems.Source {
	return known.Source(c.Name, model.SiteProblem{Code: c.Code, Subject: model.ControllerSubject(cluster, c.Name), Text: c.effect})
}

// Site holds the parts of an active agent that the controllers use.
type Site struct {
	Core        *site.Core
	TrustDomain string
	Federation  policies.Federation
	// Port is the one at which proxies reach the agent.
	Port int
	// Feed runs the cluster's Source.
	Feed func(context.Context) error
	// Snapshot and Proxies are as in gatewayapi.Writer.
	Snapshot func() *snapshot.Snapshot
	Proxies  func(*snapshot.Snapshot) map[model.ServiceKey]gatewayapi.Proxies
	// Requests is as in survey.Survey.
	Requests func() []calls.Pair
}

// Control runs the controllers of an active agent until ctx ends.
func (k *Cluster) Control(ctx context.Context, s Site) error {
	k.site = s
	var tasks []func(context.Context) error
	for _, c := range Controllers {
		if c.run != nil {
			tasks = append(tasks, func(ctx context.Context) error {
				return c.run(k, c.named(ctx), c.source(k.known, k.cfg.Source.Cluster))
			})
		}
	}
	// Outside of a pod, the machine's resolver says nothing about the cluster.
	if k.cfg.Pod.UID != "" {
		tasks = append(tasks, func(ctx context.Context) error { return check.Watch(ctx, k.names(), net.DefaultResolver) })
	}
	return run.Group(ctx, tasks...)
}

func (k *Cluster) names() *problems.Source {
	return k.known.Source("cluster-dns", model.SiteProblem{Code: model.ProblemKubernetes, Subject: model.ClusterSubject(k.cfg.Source.Cluster)})
}

// PodProblems returns what keeps pods without a sidecar from reaching other clusters.
func (k *Cluster) PodProblems() []model.SiteProblem {
	return slices.Concat(k.Problems(), k.names().List(), imports.source(k.known, k.cfg.Source.Cluster).List())
}

func (k *Cluster) runWatches(ctx context.Context, _ *problems.Source) error {
	k.known.Derive(kubesource.Name, k.Problems)
	return k.site.Feed(ctx)
}

func (k *Cluster) runSecrets(ctx context.Context, _ *problems.Source) error {
	return k.secrets.Run(ctx)
}

func (k *Cluster) runReviews(ctx context.Context, to *problems.Source) error {
	return k.reviewer.Run(ctx, to)
}

func (k *Cluster) runImports(ctx context.Context, to *problems.Source) error {
	i := control.Importer{Core: k.site.Core, Facts: k.Facts, FactsChanged: k.Changed(), Writer: k.applier, Clock: to.Clock()}
	return run.Group(ctx, k.applier.Run, func(ctx context.Context) error { return i.Run(ctx, to) })
}

func (k *Cluster) runEndpoint(ctx context.Context, to *problems.Source) error {
	return standby.Endpoint{Api: k.client.DiscoveryV1(), Namespace: k.cfg.Pod.Namespace, Addresses: k.cfg.PodIPs}.Keep(ctx, to, k.site.Port)
}

func (k *Cluster) runTrust(ctx context.Context, to *problems.Source) error {
	p := anchors.Publisher{Client: k.objects, Namespace: k.cfg.Pod.Namespace, Desired: func() (anchors.Desired, error) {
		desired, err := anchors.Make(k.site.TrustDomain, k.site.Core.HeldBundles())
		desired.Namespaces = k.Namespaces()
		return desired, err
	}}
	return p.Run(ctx, to)
}

func (k *Cluster) runPolicies(ctx context.Context, to *problems.Source) error {
	s := k.cfg.Source
	return policies.New(policies.Config{Cluster: s.Cluster, Client: k.objects, Federation: k.site.Federation, Problems: to, Clock: s.Clock, Logger: s.Logger}).Run(ctx)
}

func (k *Cluster) runStatuses(ctx context.Context, to *problems.Source) error {
	w := gatewayapi.Writer{Cluster: k.cfg.Source.Cluster, Client: k.objects, State: k.GatewayAPI, Snapshot: k.site.Snapshot, Proxies: k.site.Proxies, Clock: to.Clock()}
	k.known.Derive("gateways", w.Problems)
	return w.Run(ctx, to)
}

func (k *Cluster) runSurvey(ctx context.Context, to *problems.Source) error {
	if !k.cfg.Source.WatchPods {
		return nil
	}
	s := survey.Survey{
		Policies:  k.client.NetworkingV1(),
		Members:   k.NetworkMembers,
		Snapshot:  k.site.Snapshot,
		Requests:  k.site.Requests,
		Cluster:   k.cfg.Source.Cluster,
		Dedicated: k.cfg.Source.DedicatedPort,
	}
	return s.Run(ctx, to)
}

func (k *Cluster) runDNSEndpoint(ctx context.Context, to *problems.Source) error {
	w := dnsendpoint.Writer{Client: k.objects.Resource(dnsendpoint.Resource).Namespace(k.cfg.Pod.Namespace), Answers: k.site.Core.DNSEndpointAnswers, Clock: to.Clock()}
	return w.Run(ctx, to)
}
