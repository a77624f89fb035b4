// Package registry owns a VM site: which workloads may enrol, which are registered, and the stream that each of their
// proxies holds. In a Kubernetes cluster it does the same for the proxies in pods.
//
// It serves the site's SiteService and is the agent's source of workloads. Tokens and enrolments are on disk before an answer
// leaves, and so are the workloads that operators register without a proxy; other registrations are cached on disk, so that a restarted
// agent goes on with what it knew while its proxies come back.
package registry

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/grpc"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/outlier"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/run"
)

// maxWorkloads bounds the workloads of one site.
const maxWorkloads = 10_000

// Signer is the site's CA.
type Signer interface {
	// Issue signs a CSR, whose signature has been checked, for the name and identity in c. It returns the chain, DER, leaf first, and c with the serial
	// number and the expiry.
	Issue(csrDER []byte, c model.WorkloadCertificate, ttl time.Duration) ([][]byte, model.WorkloadCertificate, error)
	// SignCRL returns each root's signature over the CRL that lists the serial numbers.
	SignCRL(serials [][]byte) ([][]byte, error)
	// Roots are the trust domain's root certificates, DER.
	Roots() [][]byte
}

// Config holds the settings and dependencies of a Site.
type Config struct {
	// Store holds the registry's files.
	Store       *store.Store
	TrustDomain string
	Cluster     model.ClusterName
	Federation  string
	Signer      Signer
	// Peer describes the caller's verified client certificate. It fails when the caller presented none.
	Peer func(ctx context.Context) (model.WorkloadCertificate, error)
	// Verify describes a certificate, DER, and reports whether the site's CA has signed it, however long ago. It may be nil.
	Verify func(der []byte) (model.WorkloadCertificate, bool)
	// Outdated returns an error while the agent lacks the CA's current keys. Proxies are then treated as if it were down. It may be nil.
	Outdated func() error
	// Address is the one at which proxies reach the agent.
	Address string
	// IngressPort returns a TCP port of a Gateway's proxies; 0 if there is none. It may be nil, and must not block.
	IngressPort func(gateway model.ServiceKey) uint16
	// Standby is a VM site's other agent, and Secrets the copy in a Kubernetes cluster. Both may be nil.
	Standby, Secrets store.Replica
	// Network is zero outside Kubernetes.
	Network Network
	// Pods looks up the pods of a Kubernetes cluster; nil at a site that is none, which takes no service-account tokens.
	Pods Pods
	// Clock defaults to the machine's, Logger to silence.
	Clock  clock.Clock
	Logger *slog.Logger
	// Problems takes the failures that last. It is required.
	Problems *problems.Source
	// Calls, when it is set, is given each report of calls once, with the workload whose Envoy has counted them. It must not block.
	Calls func(model.Workload, model.CallReport)
	// Tapped, when it is set, is given the tap reports of workloads' proxies.
	Tapped func(workload string, r model.TapReport)
	// Accepted, when it is set, is told which configuration a workload's Envoy has accepted, by its digest, and which one it had before.
	Accepted func(workload, before, now string)
	// Access, when it is set, makes disconnected workloads stale.
	Access AccessDigests
	// Outliers, when it is set, turns on outlier detection. It returns the traffic policies with a block outlier, and the pods with injected sidecars.
	// EjectPods receives all verdicts on those pods whenever one changes.
	Outliers  func() ([]policy.TrafficPolicy, []outlier.Pod)
	EjectPods func(map[string]outlier.Verdict)
	// Declarable are the namespaces in which operators of the federation may register workloads without a proxy; AnyNamespace is all, none
	// is none.
	Declarable []string
	Machines   MachineConfig
	// Region is the site's region, which declared workloads have that name none.
	Region string
	// SVIDTTL is the life of certificates; 0 means 24 h.
	SVIDTTL time.Duration
	// WithdrawTTL is the time for which a workload stays after its proxy's stream broke without a withdrawal; 0 means 10 s.
	WithdrawTTL time.Duration
	// RestartGrace is the time for which registrations loaded from disk stay without their proxy, from the start of Run; 0 means 30 s.
	RestartGrace time.Duration
}

// Site is a VM site's registry and service. It is safe for concurrent use.
type Site struct {
	hansev1.UnimplementedSiteServiceServer
	cfg    Config
	files  files
	recent recent
	rules  ruleBook

	mu         sync.Mutex
	tokens     map[string]*storedToken
	enrolments map[string]enrolment
	entries    map[string]*entry
	// unenrolled are the holders of unexpired certificates that no enrolment lists, so that they can be revoked.
	unenrolled map[subject]enrolment
	// unlisted is stored with revoked, and is replaced when it changes.
	unlisted []unlistedWorkload
	// revoked is replaced when it changes; revokedSent is the number of the last one that Run has sent.
	revoked     model.Revocations
	revokedSent uint64
	// refused are the proxies whose registration was refused lately; they try again and again.
	refused map[string]refusal
	// unsupported are the proxies that were rejected for their release, which is the reason.
	unsupported map[string]refusal
	// copied are the workloads whose key a second holder has tried to renew.
	copied map[string]refusal
	// lost are the workloads that did not come back.
	lost map[string]lostWorkload
	// lastResorts are the lost workloads that are published.
	lastResorts map[string]model.Workload
	// probers are the proxies that probe the disconnected ones.
	probers []*attachment
	// returns are the reconnections since expire last ran.
	returns returns
	// counted names the last report of calls that was counted of each workload.
	counted map[string]countedReport
	answers outliers
	// dirty are the workloads whose change Run has not sent yet.
	dirty map[string]struct{}
	// callersConfirmed is the time for which the addresses of namespaces' pods were confirmed last; zero before.
	callersConfirmed time.Time
	// formerIssuers is replaced at each rotation of the CA; nil before the first.
	formerIssuers *hansev1.FormerIssuers
	// issuersChanged is closed and replaced with formerIssuers.
	issuersChanged chan struct{}
	renewals       renewalQueue
	// agents is replaced when it changes; nil at a site that has never had a standby agent.
	agents *hansev1.Agents
	// versions count changes of what the files hold.
	versions versions
	// changed and unsaved wake Run's two tasks; they hold at most one wake-up.
	changed, unsaved chan struct{}
}

var _ source.Source = (*Site)(nil)

// New loads a site from its folder.
func New(cfg Config) (*Site, error) {
	cfg, err := cfg.complete()
	if err != nil {
		return nil, fmt.Errorf("registry of the VM cluster: %w", err)
	}
	s := &Site{
		cfg: cfg, files: newFiles(cfg.Store),
		tokens: map[string]*storedToken{}, enrolments: map[string]enrolment{}, entries: map[string]*entry{}, refused: map[string]refusal{}, lost: map[string]lostWorkload{},
		unsupported: map[string]refusal{},
		rules:       newRuleBook(cfg),
		counted:     map[string]countedReport{}, copied: map[string]refusal{}, unenrolled: map[subject]enrolment{},
		dirty: map[string]struct{}{}, changed: make(chan struct{}, 1), unsaved: make(chan struct{}, 1),
		issuersChanged: make(chan struct{}), renewals: newRenewalQueue(),
	}
	if err := s.load(); err != nil {
		return nil, fmt.Errorf("registry of the VM cluster: %w", err)
	}
	return s, nil
}

func (c Config) complete() (Config, error) {
	switch {
	case c.Store == nil:
		return c, errors.New("no store is set")
	case c.TrustDomain == "" || c.Cluster == "":
		return c, errors.New("no trust domain or no cluster is given")
	case c.Signer == nil || c.Peer == nil || c.Problems == nil:
		return c, errors.New("a signer, a peer function and a problem source are required")
	}
	if c.Clock == nil {
		c.Clock = clock.Real{}
	}
	if c.Standby == nil {
		c.Standby = noStandby{}
	}
	if c.Outdated == nil {
		c.Outdated = func() error { return nil }
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	for ttl, fallback := range map[*time.Duration]time.Duration{
		&c.SVIDTTL: 24 * time.Hour, &c.WithdrawTTL: 10 * time.Second, &c.RestartGrace: 30 * time.Second,
	} {
		if *ttl <= 0 {
			*ttl = fallback
		}
	}
	return c, nil
}

// Register offers the SiteService.
func (s *Site) Register(r grpc.ServiceRegistrar) { hansev1.RegisterSiteServiceServer(r, s) }

// Run sends all workloads, those of before a restart included, and then every change at once. It removes workloads whose proxy
// stayed away and keeps registrations on disk. It returns nil when ctx ends.
func (s *Site) Run(ctx context.Context, out chan<- source.Update) error {
	s.startGrace()
	return run.Group(ctx,
		func(ctx context.Context) error { return s.publish(ctx, out) },
		s.review,
		s.drainEnding,
		s.watchAnswers,
		s.paceRenewals,
		s.persist)
}

func (s *Site) publish(ctx context.Context, out chan<- source.Update) error {
	full := true
	for {
		update, next := s.take(full)
		if full || len(update.Upserts)+len(update.Removals) > 0 || update.Revocations != nil {
			select {
			case out <- update:
				full = false
			case <-ctx.Done():
				return nil
			}
		}
		if !s.sleep(ctx, s.changed, next) {
			return nil
		}
	}
}

// sleep waits for a change, or until next unless that is zero; it reports false when ctx has ended.
func (s *Site) sleep(ctx context.Context, changed <-chan struct{}, next time.Time) bool {
	var due <-chan time.Time
	if !next.IsZero() {
		timer := s.cfg.Clock.NewTimer(time.Hour)
		timer.ResetAt(next)
		defer timer.Stop()
		due = timer.C()
	}
	select {
	case <-changed:
	case <-due:
	case <-ctx.Done():
		return false
	}
	return true
}
