package ingress

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/util/retry"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/internal/reconcile"
)

const retryPause, writeTimeout = 5 * time.Second, 30 * time.Second

// writer is one pass over a plan. It sends a request only where the wanted or the observed object differs from that of the last pass.
type writer struct {
	*Controller
	last, next map[string]attempt
}

// attempt is a write with its result.
type attempt struct {
	wanted, observed string
	err              error
	at               time.Time
}

// Write keeps the Gateways' objects up to date until ctx ends. Kubernetes deletes them with their Gateway.
func (c *Controller) Write(ctx context.Context) error {
	w := writer{Controller: c}
	return reconcile.Run(ctx, c.cfg.Problems.Part("writes"), func(ctx context.Context) error {
		w.last, w.next = w.next, map[string]attempt{}
		if p := c.plan.Load(); p != nil {
			w.pass(ctx, p)
		}
		for _, request := range slices.Sorted(maps.Keys(w.next)) {
			if err := w.next[request].err; err != nil {
				return fmt.Errorf("%s: %w", request, err)
			}
		}
		return nil
	}, reconcile.Options{Wake: []<-chan struct{}{c.unwritten}, Resync: retryPause, MaxRetry: retryPause, Timeout: 5 * time.Minute})
}

func (w writer) pass(ctx context.Context, p *plan) {
	for _, g := range p.gateways {
		report := gatewayapi.Report{Certificates: map[string]gatewayapi.CertificateReport{}, Problems: model.ProblemTexts(w.cfg.Problems.Part("watches").List())}
		for _, name := range g.Certificates() {
			report.Certificates[name] = p.certificates[name]
		}
		for _, passwords := range g.Passwords() {
			report.Certificates[passwords.File()] = p.certificates[passwords.File()]
		}
		if err := w.deploy(ctx, g); err != nil {
			report.Error = err.Error()
		}
		w.annotate(ctx, g.Source, report)
	}
	for _, g := range p.foreign {
		for _, k := range kinds {
			w.remove(ctx, k, g)
		}
	}
}

func (w writer) deploy(ctx context.Context, g *gatewayapi.Gateway) error {
	if g.Rejected.Reason != "" || len(g.Ports()) == 0 || g.Source.DeletionTimestamp != nil {
		return nil
	}
	for _, k := range kinds {
		m := manifestOf(k, g, w.cfg.Template)
		switch {
		case k != serviceKind && g.Source.Namespace == model.SystemNamespace:
			return errors.New("namespace " + model.SystemNamespace + " is reserved for Hanse's components: move the Gateway")
		case m == nil:
			w.remove(ctx, k, g.Source)
			continue
		}
		err := w.once(ctx, "apply", k, g.Source, encode(m), func(ctx context.Context, api dynamic.ResourceInterface) error {
			return retry.RetryOnConflict(retry.DefaultRetry, func() error { return apply(ctx, api, *m, g) })
		})
		if err != nil {
			return fmt.Errorf("%s %s: %w", k.name, m.Metadata.Name, err)
		}
	}
	return nil
}

// absentVersion is a resource version that no object has. An apply with it can create an object, but not change one that has appeared meanwhile.
const absentVersion = "1"

// apply creates an object, or updates one that the Gateway owns. A Deployment keeps its replicas, which belong to the user or an autoscaler.
func apply(ctx context.Context, api dynamic.ResourceInterface, m manifest, g *gatewayapi.Gateway) error {
	replicas := int64(g.Parameters.Replicas)
	switch live, err := api.Get(ctx, m.Metadata.Name, metav1.GetOptions{}); {
	case apierrors.IsNotFound(err):
		m.Metadata.ResourceVersion = absentVersion
	case err != nil:
		return err
	case !metav1.IsControlledBy(live, g.Source):
		return errors.New("it exists and does not belong to this Gateway: delete it, or rename the Gateway")
	default:
		m.Metadata.ResourceVersion = live.GetResourceVersion()
		replicas, _, _ = unstructured.NestedInt64(live.Object, "spec", "replicas")
	}
	if spec, ok := m.Spec.(fields); ok && m.Kind == deploymentKind.name {
		spec["replicas"] = replicas
	}
	_, err := api.Patch(ctx, m.Metadata.Name, types.ApplyPatchType, encode(m), metav1.PatchOptions{FieldManager: Manager, Force: new(true)})
	return err
}

// annotate writes the report by a request of its own, so that it arrives even if the Service's update is rejected.
func (w writer) annotate(ctx context.Context, g *gatewayv1.Gateway, report gatewayapi.Report) {
	service, text := w.held(serviceKind, g), string(encode(report))
	if service == nil || service.GetAnnotations()[gatewayapi.AnnotationReport] == text {
		return
	}
	patch := encode(fields{"metadata": fields{"uid": service.GetUID(), "annotations": fields{gatewayapi.AnnotationReport: text}}})
	_ = w.once(ctx, "annotate", serviceKind, g, patch, func(ctx context.Context, api dynamic.ResourceInterface) error {
		_, err := api.Patch(ctx, service.GetName(), types.MergePatchType, patch, metav1.PatchOptions{FieldManager: Manager})
		return err
	})
}

func (w writer) remove(ctx context.Context, k kind, g *gatewayv1.Gateway) {
	if o := w.held(k, g); o != nil && o.GetDeletionTimestamp() == nil {
		_ = w.once(ctx, "delete", k, g, nil, func(ctx context.Context, api dynamic.ResourceInterface) error {
			return api.Delete(ctx, o.GetName(), *metav1.NewPreconditionDeleteOptions(string(o.GetUID())))
		})
	}
}

// held returns the metadata of an object that the Gateway owns, or nil.
func (w writer) held(k kind, g *gatewayv1.Gateway) *object {
	if o, ok := w.owned[k].get(accountOf(g).Path()); ok && metav1.IsControlledBy(o, g) {
		return o
	}
	return nil
}

// once sends a write, unless the last pass has sent the same. It retries after a pause if that failed or the object is still missing.
func (w writer) once(ctx context.Context, verb string, k kind, g *gatewayv1.Gateway, wanted []byte, send func(context.Context, dynamic.ResourceInterface) error) error {
	name := accountOf(g).Path()
	key, this := verb+" "+k.name+" "+name, attempt{wanted: string(wanted), at: w.cfg.Clock.Now()}
	if o, ok := w.owned[k].get(name); ok && o.GetGeneration() > 0 {
		this.observed = fmt.Sprint(o.GetUID(), o.GetGeneration(), o.GetLabels()) // Its status changes with every pod.
	} else if ok {
		this.observed = o.GetResourceVersion()
	}
	last := w.last[key]
	if done := last.err == nil && last.observed != ""; last.wanted == this.wanted && last.observed == this.observed && (done || this.at.Sub(last.at) < retryPause) {
		w.next[key] = last
		return last.err
	}
	request, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	this.err = send(request, w.cfg.Objects.Resource(k.resource()).Namespace(g.Namespace))
	w.next[key] = this
	return this.err
}

func encode(v any) []byte {
	out, _ := json.Marshal(v) // All types here encode.
	return out
}
