// Package ingress owns the ingress controller: the Deployment, Service, ServiceAccount and PodDisruptionBudget of each Gateway, and the choice of the keys
// that its pods get. It is a process of its own, so that the agent can neither read users' Secrets nor start pods.
package ingress

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/gateway/keypair"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
)

// Config holds a Controller's inputs.
type Config struct {
	Objects dynamic.Interface
	Client  *kubeclient.Clients
	// Template is the pod of every Gateway. Its one container runs 'hanse proxy', and gets the Gateway's flags appended.
	Template corev1.PodTemplateSpec
	// Keys receives the keys of each Gateway's service account.
	Keys     func(map[model.ServiceKey]keypair.Bundle)
	Clock    clock.Clock
	Problems *problems.Source
}

// Controller is one replica. All of them Run, and one at a time calls Write.
type Controller struct {
	cfg Config

	stores         []watched
	classes        *store[*gatewayv1.GatewayClass]
	gateways       *store[*gatewayv1.Gateway]
	sets           *store[*gatewayv1.ListenerSet]
	grants         *store[gatewayapi.Grant]
	ingressClasses *store[*networkingv1.IngressClass]
	ingresses      *store[*networkingv1.Ingress]
	namespaces     *store[*object]
	secrets        *store[keypair.PEM]
	configMaps     gatewayapi.ConfigMaps
	// passwords are the Secrets that Ingresses name for basic authentication.
	passwords gatewayapi.ConfigMaps
	// owned are the objects with the controller's label.
	owned map[kind]*store[*object]
	// slots are the last good pairs of the Secrets that Gateways use.
	slots map[string]*keypair.Slot

	unresolved, unwritten chan struct{}
	// plan is nil until all kinds have been read.
	plan atomic.Pointer[plan]
}

// plan is the result of reading the cluster.
type plan struct {
	gateways     []*gatewayapi.Gateway
	certificates map[string]gatewayapi.CertificateReport
	// foreign are the Gateways of other controllers' classes.
	foreign []*gatewayv1.Gateway
}

// New returns a Controller that has read nothing.
func New(cfg Config) *Controller {
	c := &Controller{cfg: cfg, owned: map[kind]*store[*object]{}, unresolved: make(chan struct{}, 1), unwritten: make(chan struct{}, 1)}
	custom := func(k gatewayapi.Kind) kubeclient.Source {
		return k.Source(cfg.Objects, cfg.Client.CoreV1().RESTClient(), cfg.Clock)
	}
	builtIn := func(r schema.GroupVersionResource) kubeclient.Source {
		return kubeclient.SourceOf(&object{}, cfg.Objects.Resource(r))
	}
	c.classes = newStore(c, custom(gatewayapi.ClassKind), gatewayapi.Read[gatewayv1.GatewayClass])
	c.gateways = newStore(c, custom(gatewayapi.GatewayKind), gatewayapi.Read[gatewayv1.Gateway])
	c.sets = newStore(c, custom(gatewayapi.ListenerSetKind), gatewayapi.Read[gatewayv1.ListenerSet])
	c.grants = newStore(c, custom(gatewayapi.GrantKind), gatewayapi.ReadGrant)
	c.ingressClasses = newStore(c, builtIn(gatewayapi.IngressClassResource), gatewayapi.Read[networkingv1.IngressClass])
	c.ingresses = newStore(c, builtIn(gatewayapi.IngressResource), gatewayapi.Read[networkingv1.Ingress])
	c.namespaces = newStore(c, builtIn(corev1.SchemeGroupVersion.WithResource("namespaces")), readMetadata)
	c.secrets = newStore(c, builtIn(corev1.SchemeGroupVersion.WithResource("secrets")).Where("type="+string(corev1.SecretTypeTLS)), readSecret)
	c.configMaps.Client, c.configMaps.Changed = cfg.Client, func() { run.Signal(c.unresolved) }
	c.passwords = gatewayapi.ConfigMaps{Client: cfg.Client, Changed: c.configMaps.Changed, Secrets: true}
	for _, k := range kinds {
		c.owned[k] = newStore(c, builtIn(k.resource()).Select(labelManagedBy+"="+Manager), readMetadata)
	}
	return c
}

func readMetadata(o *object) (*object, bool) {
	return &object{Object: map[string]any{"metadata": o.Object["metadata"]}}, true
}

func readSecret(o *object) (keypair.PEM, bool) {
	var s corev1.Secret
	err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &s)
	return keypair.PEM{Chain: s.Data[corev1.TLSCertKey], Key: s.Data[corev1.TLSPrivateKeyKey]}, err == nil
}

// Unready returns why the controller has no keys to serve yet.
func (c *Controller) Unready() []string {
	if c.plan.Load() != nil {
		return nil
	}
	return append(c.cfg.Problems.Registry().Texts(), "the cluster's objects have not been read yet")
}

const (
	// resolvePause bounds the work during a burst of changes.
	resolvePause = 50 * time.Millisecond
	// resolveInterval is the time after which a certificate that was not valid yet is checked again.
	resolveInterval = 30 * time.Second
)

// Run reads the cluster until ctx ends.
func (c *Controller) Run(ctx context.Context) error {
	defer c.configMaps.Wait()
	defer c.passwords.Wait()
	tasks := []func(context.Context) error{c.follow}
	for _, s := range c.stores {
		tasks = append(tasks, s.run)
	}
	return run.Group(ctx, tasks...)
}

func (c *Controller) follow(ctx context.Context) error {
	return reconcile.Run(ctx, c.cfg.Problems.Part("watches"), func(context.Context) (failed error) {
		complete := true
		for _, s := range c.stores {
			listed, err := s.state()
			complete, failed = complete && listed, cmp.Or(failed, err)
		}
		// Without the grants, for example, pods would lose keys. The watches that resolve starts outlive the pass.
		if complete {
			c.resolve(ctx)
		}
		return failed
	}, reconcile.Options{Wake: []<-chan struct{}{c.unresolved}, Debounce: resolvePause, Resync: resolveInterval})
}

func (c *Controller) resolve(ctx context.Context) {
	objects := gatewayapi.Objects{
		Classes: c.classes.all(), Gateways: c.gateways.all(), Sets: c.sets.all(), Grants: c.grants.all(), Namespaces: map[string]labels.Set{}, ConfigMap: c.configMaps.Get,
		IngressClasses: c.ingressClasses.all(), Ingresses: c.ingresses.all(),
	}
	for _, namespace := range c.namespaces.all() {
		objects.Namespaces[namespace.GetName()] = namespace.GetLabels()
	}
	next := &plan{gateways: objects.Resolve()}
	if !c.configMaps.Settle(ctx) {
		return
	}
	files := c.readPasswords(next.gateways)
	if !c.passwords.Settle(ctx) {
		return
	}
	// A Gateway whose class is missing keeps its objects, because a deleted Service loses its address for good.
	for _, g := range objects.Gateways {
		if class, ok := c.classes.get("/" + string(g.Spec.GatewayClassName)); ok && class.Spec.ControllerName != gatewayapi.IngressController {
			next.foreign = append(next.foreign, g)
		}
	}
	next.certificates = c.publishKeys(next.gateways, files)
	c.plan.Store(next)
	run.Signal(c.unwritten)
}

// publishKeys passes on the last good pair of each permitted Secret, and returns the Secrets' states.
func (c *Controller) publishKeys(
	gateways []*gatewayapi.Gateway, files passwordFiles,
) map[string]gatewayapi.CertificateReport {
	slots, reports, bundles := map[string]*keypair.Slot{}, map[string]gatewayapi.CertificateReport{}, map[model.ServiceKey]keypair.Bundle{}
	for _, g := range gateways {
		bundle := files.bundle(g, reports)
		for _, name := range g.Certificates() {
			if slots[name] == nil {
				slots[name], reports[name] = c.load(name)
			}
			if bundle[name] = nil; slots[name].Good != nil {
				bundle[name] = &slots[name].Good.PEM
			}
		}
		bundles[accountOf(g.Source)] = bundle
	}
	c.slots = slots
	c.cfg.Keys(bundles)
	return reports
}

var errNoSecret = errors.New("no Secret of type " + string(corev1.SecretTypeTLS) + " has this name")

func (c *Controller) load(name string) (slot *keypair.Slot, report gatewayapi.CertificateReport) {
	if slot = c.slots[name]; slot == nil {
		slot = &keypair.Slot{}
	}
	err := errNoSecret
	if text, ok := c.secrets.get(name); ok {
		err = slot.Offer(text, c.cfg.Clock.Now())
	}
	if err != nil {
		report.Error = err.Error()
	}
	if slot.Good != nil {
		report.NotAfter = slot.Good.NotAfter
	}
	return slot, report
}
