// Package dnsendpoint owns the DNSEndpoint object from which external-dns publishes GlobalNames.
//
// It has the addresses of all clusters, because external-dns cannot merge the records of several instances.
package dnsendpoint

import (
	"context"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// Name is the object's name.
const Name = "hanse-global-names"

// Resource is external-dns's resource.
var Resource = schema.GroupVersionResource{Group: "externaldns.k8s.io", Version: "v1alpha1", Resource: "dnsendpoints"}

// repair is the interval at which an unchanged object is written again, in case it was edited or deleted.
const repair = time.Minute

// Writer keeps the object up to date.
type Writer struct {
	Client  dynamic.ResourceInterface
	Cluster model.ClusterName
	// Answers returns the names to publish; false while they are not known.
	Answers func() ([]model.GlobalAnswer, bool)
	Clock   clock.Clock

	written []any
	at      time.Time
	failure atomic.Pointer[error]
}

// Run writes until ctx ends.
func (w *Writer) Run(ctx context.Context) error {
	for {
		err := w.sync(ctx)
		w.failure.Store(&err)
		if err := clock.Sleep(ctx, w.Clock, time.Second); err != nil {
			return err
		}
	}
}

// Problems returns why the object is out of date.
func (w *Writer) Problems() []model.SiteProblem {
	err := w.failure.Load()
	if err == nil || *err == nil {
		return nil
	}
	return []model.SiteProblem{{
		Code: model.ProblemKubernetes, Subject: model.ClusterSubject(w.Cluster),
		Text: fmt.Sprintf("the DNSEndpoint %s cannot be written (is the CRD of external-dns installed?): %v", Name, *err),
	}}
}

func (w *Writer) sync(ctx context.Context) error {
	answers, known := w.Answers()
	wanted, now := endpoints(answers), w.Clock.Now()
	if !known || !w.at.IsZero() && reflect.DeepEqual(wanted, w.written) && (wanted == nil || now.Sub(w.at) < repair) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if err := w.write(ctx, wanted); err != nil {
		// The cleanup after a start is no problem of a cluster that may never have had the object.
		if wanted == nil && w.written == nil {
			return nil
		}
		return err
	}
	w.written, w.at = wanted, now
	return nil
}

func (w *Writer) write(ctx context.Context, endpoints []any) error {
	if endpoints == nil {
		err := w.Client.Delete(ctx, Name, metav1.DeleteOptions{})
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) && w.written == nil {
			return nil
		}
		return err
	}
	_, err := w.Client.Apply(ctx, Name, &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": Resource.GroupVersion().String(), "kind": "DNSEndpoint",
		"metadata": map[string]any{"name": Name}, "spec": map[string]any{"endpoints": endpoints},
	}}, metav1.ApplyOptions{FieldManager: "hanse-agent", Force: true})
	return err
}

func endpoints(answers []model.GlobalAnswer) (out []any) {
	for _, a := range answers {
		addresses := slices.Compact(slices.SortedFunc(slices.Values(a.Answered()), netip.Addr.Compare))
		for _, recordType := range []string{"A", "AAAA"} {
			var targets []any
			for _, ip := range addresses {
				if ip.Is4() == (recordType == "A") {
					targets = append(targets, ip.String())
				}
			}
			if targets != nil {
				out = append(out, map[string]any{"dnsName": a.Hostname, "recordType": recordType, "recordTTL": int64(a.TTLSeconds), "targets": targets})
			}
		}
	}
	return out
}
