package kube

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"k8s.io/client-go/dynamic"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	discoveryclient "k8s.io/client-go/kubernetes/typed/discovery/v1"
	networkingclient "k8s.io/client-go/kubernetes/typed/networking/v1"
	mcsclient "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

// Name is the name of a Source among the agent's controllers.
const Name = "watches"

// Client is the part of client-go's Clientset that a Source uses.
type Client interface {
	CoreV1() coreclient.CoreV1Interface
	DiscoveryV1() discoveryclient.DiscoveryV1Interface
	NetworkingV1() networkingclient.NetworkingV1Interface
}

// Config holds the settings of a Source; every field but Objects, Callers and the booleans is required.
type Config struct {
	// Client and MCS talk to the cluster's own API server.
	Client Client
	MCS    mcsclient.Interface
	// Objects reads the routes of Gateway API; without it, there are none.
	Objects dynamic.Interface
	// Ingress has Gateways and their routes read too.
	Ingress bool
	// Cluster is the cluster's name, for its problems.
	Cluster model.ClusterName
	// SystemNamespace is the namespace in which the cluster's gateways run.
	SystemNamespace string
	// Region is the region with which the cluster has joined.
	Region string
	// Callers are the namespaces whose pods' addresses are sent, besides the pods of exported services; it may be empty.
	Callers []string
	// WatchPods has all pods watched, so that those with a sidecar are never taken for plain ones.
	WatchPods bool
	// EgressIsolation has egress gateways apply NetworkPolicies and strict mode. It needs WatchPods.
	EgressIsolation bool
	// DedicatedPort makes capture.TLSPort the endpoint of captured pods, for networks that lose the mark.
	DedicatedPort bool
	Clock         clock.Clock
	Logger        *slog.Logger
}

// Source reports a Kubernetes cluster's exported services and their pods. It is safe for concurrent use.
type Source struct {
	cfg Config
	// wake signals that there may be something to send, changed that Facts or Problems have changed; both are of capacity 1.
	wake, changed chan struct{}
	// endings is of capacity 1, too: see Endings.
	endings chan struct{}

	acceptance Acceptance

	mu    sync.Mutex
	index *index
	// sent is set from the first update on.
	sent bool
	// unseen are the kinds that have not been listed yet, troubles the requests that fail now.
	unseen   map[string]bool
	troubles map[request]trouble
	// listed are the kinds of which a list has ever succeeded.
	listed map[string]bool
	// waiting holds since when each pod of Hanse has not become ready; the zero time for those that have.
	waiting map[string]time.Time
}

var _ source.Source = (*Source)(nil)

// New returns a Source that watches nothing before Run is called.
func New(cfg Config) *Source {
	s := &Source{
		cfg: cfg, wake: make(chan struct{}, 1), changed: make(chan struct{}, 1), endings: make(chan struct{}, 1),
		index: newIndex(cfg.Region, cfg.SystemNamespace, cfg.Callers...), troubles: map[request]trouble{}, unseen: map[string]bool{},
		listed: map[string]bool{},
	}
	s.index.isolation.enabled = cfg.EgressIsolation && cfg.WatchPods
	s.index.mesh.dedicated, s.index.routes.gatewayParents = cfg.DedicatedPort, cfg.Ingress
	in := s.index.routes.ingress
	in.configMaps.Client, in.configMaps.Changed = cfg.Client, func() { in.touch(); run.Signal(s.wake) }
	s.forget()
	return s
}

// Run implements source.Source. It sends nothing before everything was listed once, and nothing that a new list merely repeats.
func (s *Source) Run(ctx context.Context, out chan<- source.Update) error {
	ctx, cancel := context.WithCancel(ctx)
	var watchers sync.WaitGroup
	defer watchers.Wait()
	defer s.index.routes.ingress.configMaps.Wait()
	defer cancel()
	s.forget()
	for _, k := range s.kinds() {
		watchers.Go(func() { s.follow(ctx, k) })
	}
	for first := true; ; {
		select {
		case <-ctx.Done():
			return nil
		case <-s.wake:
		case <-s.handoverTick():
		}
		s.pollProxies(s.cfg.Clock.Now())
		u, ok := s.take(ctx, first)
		if !ok {
			continue
		}
		select {
		case out <- u:
			first = false
		case <-ctx.Done():
			return nil
		}
	}
}

// handoverTick returns nil unless a handover is pending.
func (s *Source) handoverTick() <-chan time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.index.mesh.handover.pending() {
		return nil
	}
	return s.cfg.Clock.After(selectDelay / 4)
}

// forget marks every kind as unseen: what was seen while nobody watched may be gone.
func (s *Source) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.kinds() {
		s.unseen[k.resource] = true
	}
	s.index.routes.ingress.touch()
}

// take returns the next update; false when there is nothing to send, or some kind was not seen yet.
func (s *Source) take(ctx context.Context, full bool) (source.Update, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.unseen) > 0 {
		return source.Update{}, false
	}
	if s.cfg.Ingress {
		s.index.settleIngress(ctx)
	}
	if s.sent = !full || !s.index.routes.ingress.waiting; !s.sent {
		return source.Update{}, false
	}
	s.index.advance(s.cfg.Clock.Now())
	s.index.settleDocuments()
	s.checkIsolationInputs()
	var u source.Update
	if full {
		u = s.index.all()
	} else {
		u = s.index.next()
	}
	if s.index.factsChanged {
		s.index.factsChanged = false
		run.Signal(s.changed)
	}
	replaced := u.Capture != nil || u.Routes != nil || u.Isolation != nil
	return u, full || replaced || len(u.Exports)+len(u.Unexported)+len(u.Pods)+len(u.Gateways)+len(u.Callers) > 0
}

// Facts returns the present facts about the cluster; false until everything was seen once.
func (s *Source) Facts() (Facts, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.unseen) > 0 {
		return Facts{}, false
	}
	return s.index.facts(), true
}

// Namespaces lists those that are not about to end, sorted; none until everything was seen once.
func (s *Source) Namespaces() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.unseen) > 0 {
		return nil
	}
	var out []string
	for k, n := range s.index.namespaces.held {
		if n.active {
			out = append(out, k.name)
		}
	}
	slices.Sort(out)
	return out
}

// Changed is sent to after Facts or Problems changed; of several changes one value may be left. It has one receiver.
func (s *Source) Changed() <-chan struct{} { return s.changed }

// Locality returns the region and zone of a pod, as far as they are known; false before any node is.
func (s *Source) Locality(podIP string) (model.Locality, bool) {
	ip, err := netip.ParseAddr(podIP)
	if err != nil {
		return model.Locality{}, false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.index.localityOf(ip)
}

// Problems lists what cannot be seen, with the reason, the time and the remedy, and what pods need and is missing; it is empty when all is well.
func (s *Source) Problems() []model.SiteProblem {
	s.mu.Lock()
	defer s.mu.Unlock()
	out := s.isolationProblems()
	for _, text := range troubleTexts(s.troubles) {
		out = append(out, model.SiteProblem{Code: model.ProblemKubernetes, Subject: model.ControllerSubject(s.cfg.Cluster, Name), Text: text})
	}
	for _, text := range s.stuck() {
		out = append(out, model.SiteProblem{Code: model.ProblemKubernetes, Subject: model.ClusterSubject(s.cfg.Cluster), Text: text})
	}
	for _, text := range s.cutOff() {
		out = append(out, model.SiteProblem{Code: model.ProblemPodsCutOff, Subject: model.ClusterSubject(s.cfg.Cluster), Text: text})
	}
	return out
}

// cutOff returns nothing until everything was seen once; s.mu is held.
func (s *Source) cutOff() []string {
	if len(s.unseen) > 0 {
		return nil
	}
	return s.index.unanswered()
}
