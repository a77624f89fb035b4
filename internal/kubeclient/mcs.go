package kubeclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	mcsv1beta1 "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	mcsclient "sigs.k8s.io/mcs-api/pkg/client/clientset/versioned"

	"github.com/hanse-mesh/hanse/internal/process"
)

// ErrNotServed is wrapped by the errors of a Versioned kind that the API server serves in neither version. Its text is the remedy.
var ErrNotServed = errors.New("install the CustomResourceDefinitions of the Multi-Cluster Services API, " +
	"as " + process.Installer() + " does " +
	"(sigs.k8s.io/mcs-api v0.5.2, in the chart's crds directory)")

// Versioned reads a kind of the Multi-Cluster Services API in v1beta1, or else in v1alpha1. Both have one schema, so all objects are returned as
// v1beta1. Each request tries v1beta1 first, because the definitions may be replaced at any time.
type Versioned struct {
	resource    string
	beta, alpha Source
	emptyList   runtime.Object
	usesAlpha   atomic.Bool
}

// ServiceImports returns the ServiceImports of all namespaces.
func ServiceImports(c mcsclient.Interface) *Versioned {
	return &Versioned{
		resource: mcsv1beta1.ServiceImportFullName, emptyList: &mcsv1beta1.ServiceImportList{},
		beta:  SourceOf(&mcsv1beta1.ServiceImport{}, c.MulticlusterV1beta1().ServiceImports(metav1.NamespaceAll)),
		alpha: SourceOf(nil, c.MulticlusterV1alpha1().ServiceImports(metav1.NamespaceAll)),
	}
}

// ServiceExports returns the ServiceExports of all namespaces.
func ServiceExports(c mcsclient.Interface) *Versioned {
	return &Versioned{
		resource: mcsv1beta1.ServiceExportFullName, emptyList: &mcsv1beta1.ServiceExportList{},
		beta:  SourceOf(&mcsv1beta1.ServiceExport{}, c.MulticlusterV1beta1().ServiceExports(metav1.NamespaceAll)),
		alpha: SourceOf(nil, c.MulticlusterV1alpha1().ServiceExports(metav1.NamespaceAll)),
	}
}

// Source returns the kind as a Source of v1beta1 objects.
func (v *Versioned) Source() Source { return Source{v.beta.Example, v.list, v.watch} }

// UsesAlpha reports whether the API server served only v1alpha1 at the last request.
func (v *Versioned) UsesAlpha() bool { return v.usesAlpha.Load() }

// FromAlpha converts an object of v1alpha1 to v1beta1.
func (v *Versioned) FromAlpha(object any) (runtime.Object, error) {
	return recode(object, v.beta.Example)
}

func (v *Versioned) list(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
	list, err := v.beta.List(ctx, o)
	if !apierrors.IsNotFound(err) {
		v.usesAlpha.Store(false)
		return list, err
	}
	if list, err = v.alpha.List(ctx, o); err != nil {
		return nil, v.explain(err)
	}
	v.usesAlpha.Store(true)
	return recode(list, v.emptyList)
}

func (v *Versioned) watch(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
	events, err := v.beta.Watch(ctx, o)
	if !apierrors.IsNotFound(err) {
		v.usesAlpha.Store(false)
		return events, err
	}
	if events, err = v.alpha.Watch(ctx, o); err != nil {
		return nil, v.explain(err)
	}
	v.usesAlpha.Store(true)
	out := make(chan watch.Event)
	converted := watch.NewProxyWatcher(out)
	go v.convert(events, out, converted.StopChan())
	return converted, nil
}

// convert forwards a watch's events as v1beta1 until either side ends. watch.Filter would leak its goroutine when stopped with an event pending.
func (v *Versioned) convert(from watch.Interface, to chan<- watch.Event, stopped <-chan struct{}) {
	defer close(to)
	go func() { <-stopped; from.Stop() }()
	for e := range from.ResultChan() {
		if e.Type != watch.Error {
			var err error
			if e.Object, err = v.FromAlpha(e.Object); err != nil {
				return // The reflector lists again.
			}
		}
		select {
		case to <- e:
		case <-stopped:
			return
		}
	}
}

func (v *Versioned) explain(err error) error {
	if apierrors.IsNotFound(err) {
		return fmt.Errorf("the API server serves no %s in v1beta1 or v1alpha1: %w", v.resource, ErrNotServed)
	}
	return err
}

// recode converts an object to the type of an empty one, through their common JSON form.
func recode(from any, empty runtime.Object) (runtime.Object, error) {
	text, err := json.Marshal(from)
	if err != nil {
		return nil, err
	}
	to := empty.DeepCopyObject()
	return to, json.Unmarshal(text, to)
}
