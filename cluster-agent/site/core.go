// Package site owns the core of a site's agent: everything that the site knows, and what follows from it.
//
// Knowledge comes in by the methods of Core: what sources tell of the site's workloads, what the federation tells in a session. Each of them
// only takes what it is given and wakes the core. Core.Step then decides, with the pure packages, what is published, probed, configured and
// written to disk, and hands that to Outside. In production Run steps the core; the simulation and the tests step it themselves, by a clock of their own.
package site

import (
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/federation/catalog"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/milestones"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/authz"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/foreign"
	"github.com/hanse-mesh/hanse/trust/jwt"
	"github.com/hanse-mesh/hanse/trust/records"
)

// Core is what a site's agent knows. It is safe for concurrent use, but for Connect and Step.
type Core struct {
	cfg Config
	// out is set before anything is taken or stepped.
	out Outside
	// took measures the time since a reading of the clock; tests replace it.
	took func(since time.Time) time.Duration
	// loop is the state that Step keeps between calls; nothing else uses it.
	loop loop

	// deriving guards memory, the cache by which a snapshot costs what has changed since the last one.
	deriving sync.Mutex
	memory   snapshot.Memory
	// shifting guards rule. It is taken after deriving, and before mu.
	shifting sync.Mutex
	rule     route.Shifts
	// writing is held during Save, so that an older state cannot replace a newer one.
	writing sync.Mutex

	// wake, saving and heard are signals with a capacity of one: wake is for who steps the core, saving for who writes the disk, heard for
	// who keeps a Kubernetes cluster's ServiceImports.
	wake, saving, heard chan struct{}

	mu sync.Mutex
	// facts are complete once all sources have told everything, and view is set once the federation's state is known: nothing is published
	// before, because an absence that is only ignorance would withdraw services.
	facts     siteFacts
	view      *state.View
	viewProto *hansev1.State
	// viewFrom is the address of the node that told view; empty when it comes from the disk.
	viewFrom string
	// received holds the times at which views came into force.
	received milestones.Milestones
	// rules are view's export rules.
	rules []policy.ExportRule
	takes []policy.ImportRule
	// namespaces are the last that were reported. configured is set once a view has been among the inputs.
	namespaces []string
	configured bool
	// policies are those that Envoys enforce, replaced when one changes.
	policies *policy.Enforced
	// keys are the fetched keys of JWT providers by URL; keysWanted is a signal that other URLs are wanted.
	keys       map[jwt.Source]fetchedKeys
	keysWanted chan struct{}
	imports    *catalog.Imports
	// foreign has the bundles of foreign trust domains, and is replaced when it changes. It is empty while view is nil.
	foreign        map[string]foreign.Held
	foreignChanged chan struct{}
	// offers are the imported services in the form that snapshots take.
	offers  offers
	bundles bundle.Held
	inForce inForce
	// revocations are the newest of each member, this one included.
	revocations map[model.ClusterName]*heldRevocations
	// newestList is the highest number of any list so far. Numbers are times, so those of different members compare.
	newestList uint64
	// disbelieved says of which trust domains the newest bundle is refused, and why.
	disbelieved map[string]model.SiteProblem
	// vips is replaced when it changes: who has read it may keep it.
	vips map[model.ServiceKey]netip.Addr
	// termChanges counts the states with other members, rules, routed services or ExternalServices than the one before.
	termChanges uint64
	// allotted identifies the set of services for which vips is complete.
	allotted servicesKnown
	// egress are the egress ports of a Kubernetes cluster, egressPorts the same for snapshots; they are replaced when they change.
	egress      map[mcs.PortKey]uint16
	egressPorts map[snapshot.EgressPort]uint16
	failback    route.Failback
	shifts      shiftState
	admissions  snapshot.Admissions
	beliefs     beliefs
	attention   attention
	global      globalState
	// stale are the clusters whose records nobody has confirmed for too long; confirmed is the newest confirmation that the disk knows of.
	stale     map[model.ClusterName]bool
	confirmed time.Time
	session   sessionState
	// keptOut are the members of the federation whose removal a restore has undone.
	keptOut []model.ClusterName
	// keptWriters are the FailoverPolicies whose switchover a recovery has undone.
	keptWriters []string
	// proxyAhead is the last time at which a proxy presented a newer state than the agent's.
	proxyAhead time.Time
	refused    []model.Refusal
	// reported are the problems in the newest status record.
	reported []model.SiteProblem
	// heardOnce is true once every other member that matters here has been heard.
	heardOnce bool
	// current is true once a node has told this process of every other member that matters here. What an agent starts from may be a minute old.
	current bool
	// unsaved names the files whose content on disk is out of date; saveTook is the duration of the last write.
	unsaved  map[string]bool
	saveTook time.Duration
	// saveFailure says why the last write failed; empty if it did not.
	saveFailure string
	// stateFailure is why the last state of the federation could not be read.
	stateFailure error
}

// Config holds the dependencies of a core and the identity of its site.
type Config struct {
	// Member is the site's membership in the federation.
	Member model.Membership
	// Sources are where the site's workloads come from; nothing leaves the site before each of them has told everything.
	Sources []Source
	Disk    Disk
	Clock   clock.Clock
	Logger  *slog.Logger
	// Policies, if set, is called with each new version of the policies, the stored one first. It must not block.
	Policies func(*policy.Enforced)
	// SystemRoots are the certificate authorities that the agent's machine trusts.
	SystemRoots snapshot.SystemRoots
	// TrustConfirmations accepts the CA that an admin has confirmed in place of a compromised one.
	TrustConfirmations bool
	// Verify checks a record's signature against its cluster's key; nil is records.Verify.
	Verify func(agentKey []byte, origin model.ClusterName, r model.SignedRecord) (model.Record, error)
}

// New returns the core of a site that knows nothing yet. Load and Connect come next.
func New(cfg Config) *Core {
	if cfg.Verify == nil {
		cfg.Verify = records.Verify
	}
	core := &Core{
		cfg: cfg, termChanges: 1, wake: make(chan struct{}, 1), saving: make(chan struct{}, 1), heard: make(chan struct{}, 1),
		keys: map[jwt.Source]fetchedKeys{}, keysWanted: make(chan struct{}, 1), revocations: map[model.ClusterName]*heldRevocations{},
		foreignChanged: make(chan struct{}, 1),
		facts:          newSiteFacts(cfg.Sources...), vips: map[model.ServiceKey]netip.Addr{}, unsaved: map[string]bool{}, disbelieved: map[string]model.SiteProblem{},
	}
	core.took = func(since time.Time) time.Duration { return cfg.Clock.Now().Sub(since) }
	core.imports = catalog.NewImports(catalog.Limits{}, core.verify, core.open)
	return core
}

// Connect says where the core's decisions go. It comes before the first step, and before anything is taken.
func (c *Core) Connect(out Outside) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.out = out
	c.reportNamespaces()
}

// verify checks a record of another cluster against the key that the federation holds for that member, and what it claims of gateways:
// only the node that the cluster publishes at leaves out what does not count. What depends on rules, which change, is judged when it is
// used. It is called with the lock held.
func (c *Core) verify(origin model.ClusterName, r model.SignedRecord) (model.Record, error) {
	m := c.memberOf(origin)
	var rec model.Record
	err := m.TryKeys(func(key []byte) (err error) { rec, err = c.cfg.Verify(key, origin, r); return err })
	if err != nil || rec.Service != nil {
		return rec, err
	}
	return rec, authz.CheckRecord(m, nil, rec)
}

// open reports whether membership and rules, as far as they are known here, let this cluster see a service of another one. It is called
// with the lock held.
func (c *Core) open(origin model.ClusterName, service model.ServiceKey) bool {
	own := c.cfg.Member.Cluster
	return policy.Exports(c.rules, c.memberOf(origin), service, own) && policy.Admits(c.takes, own, origin, service)
}

func (c *Core) memberOf(name model.ClusterName) model.Cluster {
	if c.view == nil {
		return model.Cluster{}
	}
	return c.view.Clusters[name]
}

// own is this cluster as the federation holds it.
func (c *Core) own() model.Cluster {
	if held := c.memberOf(c.cfg.Member.Cluster); held.Incarnation != 0 {
		return held
	}
	return model.Cluster{Name: c.cfg.Member.Cluster, TrustDomain: c.cfg.Member.TrustDomain, Incarnation: c.cfg.Member.Incarnation, Region: c.cfg.Member.Region}
}

// Woken is sent to when something has changed that the next step is to follow.
func (c *Core) Woken() <-chan struct{} { return c.wake }

// changed wakes the core, and has the named files written. It is called with the lock held.
func (c *Core) changed(files ...string) {
	for _, name := range files {
		c.unsaved[name] = true
	}
	run.Signal(c.wake)
}

// Take takes a change of the site's workloads and exports.
func (c *Core) Take(from Source, u source.Update) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if u.Routes != nil && !maps.Equal(routedImports(c.facts.routes), routedImports(u.Routes)) {
		c.news()
	}
	added := c.facts.noteNamespaces(u)
	c.facts.take(from, u)
	if added || u.Full {
		c.reportNamespaces()
	}
	if u.Revocations != nil {
		c.revocations[c.cfg.Member.Cluster] = &heldRevocations{TrustDomain: c.cfg.Member.TrustDomain, revocationList: revocationList{Incarnation: c.own().Incarnation, List: *u.Revocations}}
		c.newestList = max(c.newestList, u.Revocations.Number)
	}
	c.changed()
}

// Refused takes which of the site's own records do not count.
func (c *Core) Refused(list []model.Refusal) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refused = slices.Clone(list)
	c.news()
	c.changed()
}

// Servers are the federation nodes to try: those that the operator named, else those agreed, else those told at the join.
func (c *Core) Servers(named []string) []string {
	if len(named) > 0 {
		return named
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil || len(c.view.Nodes) == 0 {
		return c.cfg.Member.Servers
	}
	var near, far []string
	for _, n := range c.view.NodesFor(c.cfg.Member.Cluster) {
		if n.Region == c.cfg.Member.Region {
			near = append(near, n.GRPCAddress)
		} else {
			far = append(far, n.GRPCAddress)
		}
	}
	return slices.Concat(near, far)
}

// Imported lists the records held of the other clusters. Nobody may change them.
func (c *Core) Imported() []catalog.Imported {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.imports.All()
}

// Ready reports whether the agent has enough to serve its site.
func (c *Core) Ready() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.facts.complete() && c.view != nil
}

// StateIndex is the Raft index of the federation's state in force; 0 before any.
func (c *Core) StateIndex() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil {
		return 0
	}
	return c.view.Index
}

// ReceivedAt returns when the federation's state of an index, or a newer one, came into force; the zero time if it has not yet, or if it is forgotten.
func (c *Core) ReceivedAt(index uint64) time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.received.When(index)
}

// Outliers returns the traffic policies that say which workloads are left out because they answer with errors.
func (c *Core) Outliers() []policy.TrafficPolicy {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.policies == nil {
		return nil
	}
	var out []policy.TrafficPolicy
	for _, p := range c.policies.Traffic {
		if p.Spec.Outlier != nil {
			out = append(out, p)
		}
	}
	return out
}

// PolicyIndex returns the Raft index of a document's last change in that state; 0 if there is no such document.
func (c *Core) PolicyIndex(document model.Ref) uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil {
		return 0
	}
	return c.view.ModifiedAt(document)
}

// CommandVersion returns the version to which the federation has committed; 0 before its state has arrived.
func (c *Core) CommandVersion() uint32 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.view == nil || len(c.view.Nodes) == 0 {
		return 0
	}
	return c.view.CommandVersion()
}
