// Package apply owns the agent's writes to its own cluster's API server: it carries out a plan of the Multi-Cluster Services API, and touches
// nothing else.
//
// It writes by server-side apply as field manager mcs.Manager, so that fields which are not the agent's stay with their owners, and only
// where there is a difference. It knows the present state from watching its own objects, which it finds by their labels.
package apply

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	coreclient "k8s.io/client-go/kubernetes/typed/core/v1"
	discoveryclient "k8s.io/client-go/kubernetes/typed/discovery/v1"
	eventsclient "k8s.io/client-go/kubernetes/typed/events/v1"
	"k8s.io/client-go/util/flowcontrol"
	mcsclient "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned"

	"cmp"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/mcs"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/run"
)

// WritesPerSecond bounds an Applier's writes when Config.Limiter is nil. Each is sent to every node of a cluster, as all watch Services and
// EndpointSlices; an API server that has too much to do says so, and is then asked later.
const WritesPerSecond = 500

// Limiter bounds writes.
type Limiter interface {
	// Wait returns when the next write may be sent, or ctx's error.
	Wait(ctx context.Context) error
}

// Client is the part of client-go's Clientset that an Applier and its Events use.
type Client interface {
	CoreV1() coreclient.CoreV1Interface
	DiscoveryV1() discoveryclient.DiscoveryV1Interface
	EventsV1() eventsclient.EventsV1Interface
}

// Config holds the settings and dependencies of an Applier. The clients' own limits on queries count, too: they should be above those on writes.
type Config struct {
	Client Client
	MCS    mcsclient.Interface
	// Limiter may be nil.
	Limiter Limiter
	// Events get a warning for each object that somebody else has changed and the Applier has put back.
	Events *Events
	Clock  clock.Clock
	Logger *slog.Logger
}

// Applier writes plans. It is safe for concurrent use; plans are written one after the other.
type Applier struct {
	cfg     Config
	changed chan struct{}
	// writing is locked while a plan is written.
	writing sync.Mutex

	services, slices, imports, exports *kind
}

// New returns an Applier, which knows nothing until Run runs.
func New(cfg Config) *Applier {
	if cfg.Limiter == nil {
		cfg.Limiter = flowcontrol.NewTokenBucketRateLimiter(WritesPerSecond, WritesPerSecond)
	}
	a := &Applier{cfg: cfg, changed: make(chan struct{}, 1)}
	a.services, a.slices = a.serviceKind(), a.sliceKind()
	a.imports, a.exports = a.importKind(), a.exportKind()
	return a
}

func (a *Applier) kinds() []*kind { return []*kind{a.services, a.slices, a.imports, a.exports} }

// Changed gives a signal when Apply may have something to do although the plan is the same: the agent's objects are known now, or somebody
// else changed or deleted one. The channel holds one signal.
func (a *Applier) Changed() <-chan struct{} { return a.changed }

func (a *Applier) notify() {
	run.Signal(a.changed)
}

// Run follows the agent's own objects until ctx ends, which is no error. It is called once.
func (a *Applier) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, k := range a.kinds() {
		wg.Go(func() { a.follow(ctx, k) })
	}
	return nil
}

// Apply carries out a plan: it writes the differences and deletes objects of the agent's that the plan does not name. plan derives it from
// the addresses that the API server has given the derived Services, and must do so from complete facts; it is called again when new ones were
// given. One object that is refused does not keep the others out; the error names what was refused, and the caller calls again later. Before
// Run knows the agent's objects Apply writes nothing, and the error says what it waits for.
func (a *Applier) Apply(ctx context.Context, plan func(map[model.ServiceKey]mcs.Derived) mcs.Plan) error {
	a.writing.Lock()
	defer a.writing.Unlock()
	for _, k := range a.kinds() {
		if err := k.ready(); err != nil {
			return fmt.Errorf("changes were not applied: %w", err)
		}
	}
	w := &pass{Applier: a, now: a.cfg.Clock.Now(), mended: map[place]*change{}}
	p := plan(a.services.addresses())
	if changes := wholes(w, a.services, p.Services, serviceDigest); len(changes) > 0 {
		if err := w.write(ctx, changes); err != nil {
			return err
		}
		p = plan(a.services.addresses())
	}
	for _, step := range w.steps(p) {
		if err := w.write(ctx, step()); err != nil {
			return err
		}
	}
	w.tell(ctx, p)
	return cmp.Or(w.summary(), a.unwatched())
}

// unwatched returns why others' changes to the agent's objects go unnoticed; nil if they do not.
func (a *Applier) unwatched() (err error) {
	for _, k := range a.kinds() {
		k.mu.Lock()
		err = cmp.Or(err, k.trouble)
		k.mu.Unlock()
	}
	return err
}

// Ports returns the egress ports in the agent's derived Services, for an agent that has just started. It does not need Run.
func (a *Applier) Ports(ctx context.Context) (map[mcs.PortKey]uint16, error) {
	out := map[mcs.PortKey]uint16{}
	next := ""
	for {
		page, err := a.cfg.Client.CoreV1().Services(corev1.NamespaceAll).List(ctx,
			metav1.ListOptions{LabelSelector: ownServices, Limit: 500, Continue: next})
		if err != nil {
			return nil, fmt.Errorf("egress ports are read from the Services with labels %s: %w", ownServices, err)
		}
		for i := range page.Items {
			maps.Copy(out, mcs.EgressPorts(&page.Items[i]))
		}
		if next = page.Continue; next == "" {
			return out, nil
		}
	}
}

// Empty reports whether the API server is known to have no imported service.
func (a *Applier) Empty() bool {
	return a.imports.empty() && a.services.empty() && a.slices.empty()
}

func (k *kind) empty() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seen && len(k.objects) == 0
}

// LeadTo reports whether new connections to an imported service may still be led to one of the addresses. It is true while the agent's EndpointSlices
// are not known.
func (a *Applier) LeadTo(addresses []string) bool {
	k := a.slices
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.seen {
		return true
	}
	seen := ""
	for _, is := range k.objects {
		if is.ready == seen {
			continue
		}
		seen = is.ready
		for address := range strings.FieldsSeq(seen) {
			if slices.Contains(addresses, address) {
				return true
			}
		}
	}
	return false
}

// errUnread is the reason why a kind is not ready before it was read.
var errUnread = errors.New("the initial sync with the API server is not complete")
