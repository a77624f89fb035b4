package gatewayapi

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"reflect"
	"time"

	"golang.org/x/sync/errgroup"
	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/immutable"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
)

const (
	// interval is the time between two comparisons. It also bounds the rate of writes if another controller keeps removing Hanse's entries.
	interval = 250 * time.Millisecond
	// retryInterval follows a failed write, for that object only.
	retryInterval = 10 * time.Second
	writeTimeout  = 10 * time.Second
	// parallelWrites is the limit of concurrent writes in each loop.
	parallelWrites = 4
)

// Writer keeps the statuses of objects equal to their outcomes in the snapshot that proxies are served.
type Writer struct {
	Cluster model.ClusterName
	Client  dynamic.Interface
	// State returns zero, and Snapshot nil, while objects or outcomes are unknown.
	State    func() State
	Snapshot func() *snapshot.Snapshot
	// Proxies is called only if the snapshot has Gateways.
	Proxies func(*snapshot.Snapshot) map[model.ServiceKey]Proxies
	Clock   clock.Clock
}

// pass is the input of one comparison.
type pass struct {
	State
	snapshot *snapshot.Snapshot
	proxies  map[model.ServiceKey]Proxies
	now      time.Time
}

// identity is one version of an object.
type identity struct {
	resource                       schema.GroupVersionResource
	kind, namespace, name, version string
}

func (k Kind) identify(o interface {
	metav1.Object
	schema.ObjectKind
}) identity {
	gvk := o.GroupVersionKind()
	return identity{k.resource(gvk.Version), gvk.Kind, o.GetNamespace(), o.GetName(), o.GetResourceVersion()}
}

// update is a merge patch for the status of an object, or an Event to create.
type update struct {
	identity
	status any
}

// Run writes statuses until ctx ends. Routes have a loop of their own, so that a Gateway's status never waits for thousands of them.
func (w *Writer) Run(ctx context.Context, to *problems.Source) error {
	return run.Group(ctx,
		func(ctx context.Context) error { return w.loop(ctx, to.Part("routes"), new(routeChecker).updates) },
		func(ctx context.Context) error { return w.loop(ctx, to.Part("gateways"), pass.ingressUpdates) },
	)
}

// loop compares after each change, and every retryInterval because writes fail and certificates expire. It does not back off: a rejected object
// waits by its own attempt, and must not delay the others. A work queue would need a key for each change, but outcomes come as one snapshot.
func (w *Writer) loop(ctx context.Context, to *problems.Source, compare func(pass) []update) error {
	var last pass
	var sent map[identity]*attempt
	var err error
	return reconcile.Run(ctx, to, func(ctx context.Context) error {
		p := pass{State: w.State(), snapshot: w.Snapshot(), now: w.Clock.Now()}
		if p.Ingress == nil || p.snapshot == nil {
			return nil
		}
		if len(p.snapshot.Ingresses) > 0 {
			p.proxies = w.Proxies(p.snapshot)
		}
		if p.now.Sub(last.now) >= retryInterval || !p.same(last) {
			last = p
			sent, err = w.writeAll(ctx, compare(p), sent, p.now)
		}
		return err
	}, reconcile.Options{Resync: interval, MinRetry: interval, MaxRetry: interval, Timeout: 5 * time.Minute})
}

func (p pass) same(o pass) bool {
	return p.Ingress == o.Ingress && immutable.Same(p.Routes, o.Routes) && maps.Equal(p.proxies, o.proxies) &&
		immutable.Same(p.snapshot.Routes, o.snapshot.Routes) && immutable.Same(p.snapshot.Ingresses, o.snapshot.Ingresses)
}

// attempt is the last write to a version of an object.
type attempt struct {
	status any
	at     time.Time
	err    error
	// superseded is set if the object has a newer version now, which the watch will deliver.
	superseded bool
}

// spares reports whether another write to the same version is pointless for now. An older definition drops the fields that it lacks, so a status may
// still differ after its write.
func (a *attempt) spares(u update, now time.Time) bool {
	if a.err != nil || a.superseded {
		return now.Sub(a.at) < retryInterval
	}
	return reflect.DeepEqual(a.status, u.status)
}

// writeAll returns the attempt for each update, and the first error.
func (w *Writer) writeAll(ctx context.Context, updates []update, before map[identity]*attempt, now time.Time) (map[identity]*attempt, error) {
	var writes errgroup.Group
	writes.SetLimit(parallelWrites)
	out := map[identity]*attempt{}
	for _, u := range updates {
		a := before[u.identity]
		if a == nil || !a.spares(u, now) {
			a = &attempt{status: u.status, at: now}
			writes.Go(func() error { a.superseded, a.err = w.write(ctx, u); return nil })
		}
		out[u.identity] = a
	}
	_ = writes.Wait()
	for _, u := range updates {
		if err := out[u.identity].err; err != nil {
			return out, fmt.Errorf("the status of %s %s cannot be written, which does not affect its traffic: %w", u.kind, path.Join(u.namespace, u.name), err)
		}
	}
	return out, nil
}

// write replaces whole lists. The resource version keeps it from overwriting another controller's newer entries.
func (w *Writer) write(ctx context.Context, u update) (superseded bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if e, ok := u.status.(eventsv1.Event); ok {
		e.EventTime = metav1.NewMicroTime(w.Clock.Now())
		if _, err = w.Client.Resource(u.resource).Namespace(u.namespace).Create(ctx, recode[*unstructured.Unstructured](e), metav1.CreateOptions{}); apierrors.IsAlreadyExists(err) {
			err = nil
		}
		return false, err
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"resourceVersion": u.version}, "status": u.status})
	if err != nil {
		return false, err
	}
	written, err := w.Client.Resource(u.resource).Namespace(u.namespace).Patch(ctx, u.name, types.MergePatchType, patch, metav1.PatchOptions{}, "status")
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return true, nil
	}
	return err == nil && written.GetResourceVersion() != u.version, err
}
