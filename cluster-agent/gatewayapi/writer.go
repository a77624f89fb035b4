package gatewayapi

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
)

const (
	// interval is the time between two comparisons. It also bounds the rate of writes if another controller keeps removing Hanse's entries.
	interval = 500 * time.Millisecond
	// retryInterval follows a failed write.
	retryInterval = 10 * time.Second
	writeTimeout  = 10 * time.Second
)

// Writer keeps the statuses of route objects equal to their outcomes in the snapshot that proxies are served.
type Writer struct {
	Cluster model.ClusterName
	Client  dynamic.Interface
	// Routes returns the objects as the API server has them. Snapshot returns nil while outcomes are unknown.
	Routes   func() []Route
	Snapshot func() *snapshot.Snapshot
	Clock    clock.Clock

	failure atomic.Pointer[error]
}

// Run writes statuses until ctx ends.
func (w *Writer) Run(ctx context.Context) error {
	var routes []Route
	var outcomes []snapshot.RouteStatus
	for pause := interval; clock.Sleep(ctx, w.Clock, pause) == nil; {
		now, s := w.Routes(), w.Snapshot()
		if s == nil || pause == interval && sameList(now, routes) && sameList(s.Routes, outcomes) {
			continue
		}
		routes, outcomes, pause = now, s.Routes, interval
		err := w.writeAll(ctx, routes, outcomes)
		if w.failure.Store(&err); err != nil {
			pause = retryInterval
		}
	}
	return ctx.Err()
}

func sameList[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }

// writeAll writes the statuses that differ, and returns the first error. It skips objects whose present generation has no outcome yet.
func (w *Writer) writeAll(ctx context.Context, routes []Route, outcomes []snapshot.RouteStatus) (first error) {
	byRef := make(map[model.Ref]snapshot.RouteStatus, len(outcomes))
	for _, o := range outcomes {
		byRef[o.Object.Ref()] = o
	}
	for _, r := range routes {
		o, known := byRef[r.Object.Ref()]
		if !known || o.Object.Generation != r.Object.Generation || !o.Object.Created.Equal(r.Object.Created) || !slices.Equal(o.Object.Parents, r.Object.Parents) {
			continue
		}
		if entries := r.entries(o, w.Clock.Now()); !r.has(entries) {
			first = cmp.Or(first, w.write(ctx, r, entries))
		}
	}
	return first
}

// write replaces status.parents, which is an atomic list. The resource version keeps it from overwriting another controller's newer entries; after a conflict,
// the watch delivers the newer object.
func (w *Writer) write(ctx context.Context, r Route, entries []gatewayv1.RouteParentStatus) error {
	parents := append([]any{}, r.foreign...)
	for _, e := range entries {
		parents = append(parents, e)
	}
	patch, err := json.Marshal(map[string]any{"metadata": map[string]any{"resourceVersion": r.version}, "status": map[string]any{"parents": parents}})
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	_, err = w.Client.Resource(r.resource).Namespace(r.Object.Namespace).Patch(ctx, r.Object.Name, types.MergePatchType, patch, metav1.PatchOptions{}, "status")
	if err == nil || apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return nil
	}
	return fmt.Errorf("the status of %s cannot be written, which does not affect its traffic: %w", r.Object.Ref(), err)
}

// Problems returns why statuses are out of date, if they are.
func (w *Writer) Problems() []model.SiteProblem {
	if err := w.failure.Load(); err != nil && *err != nil {
		return []model.SiteProblem{{Code: model.ProblemKubernetes, Subject: model.ClusterSubject(w.Cluster), Text: (*err).Error()}}
	}
	return nil
}
