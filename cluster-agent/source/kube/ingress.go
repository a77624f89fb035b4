package kube

import (
	"context"
	"maps"
	"slices"
	"sync/atomic"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/internal/kubeclient"
)

// ingress is the part of the index for Gateways. They are few, so all are resolved again after any change.
type ingress struct {
	classes        *table[*unstructured.Unstructured, *gatewayv1.GatewayClass]
	gateways       *table[*unstructured.Unstructured, *gatewayv1.Gateway]
	sets           *table[*unstructured.Unstructured, *gatewayv1.ListenerSet]
	policies       *table[*unstructured.Unstructured, *gatewayapi.BackendPolicy]
	ingressClasses *table[*unstructured.Unstructured, *networkingv1.IngressClass]
	ingresses      *table[*unstructured.Unstructured, *networkingv1.Ingress]
	configMaps     gatewayapi.ConfigMaps
	// changed is set when resolved may be out of date, and waiting while it is because a ConfigMap has not been read.
	changed  atomic.Bool
	waiting  bool
	resolved *gatewayapi.Ingress
}

func newIngress() *ingress {
	in := &ingress{resolved: &gatewayapi.Ingress{}}
	in.classes, in.gateways = ingressTable(in, gatewayapi.Read[gatewayv1.GatewayClass]), ingressTable(in, gatewayapi.Read[gatewayv1.Gateway])
	in.sets, in.policies = ingressTable(in, gatewayapi.Read[gatewayv1.ListenerSet]), ingressTable(in, gatewayapi.ReadBackendPolicy)
	in.ingressClasses, in.ingresses = ingressTable(in, gatewayapi.Read[networkingv1.IngressClass]), ingressTable(in, gatewayapi.Read[networkingv1.Ingress])
	return in
}

func ingressTable[V any](in *ingress, read func(*unstructured.Unstructured) (V, bool)) *table[*unstructured.Unstructured, V] {
	return newTable(read, func(objectKey, *V, *V) { in.touch() })
}

func (in *ingress) touch() { in.changed.Store(true) }

func (t *table[O, V]) values() []V { return slices.Collect(maps.Values(t.held)) }

// settleIngress resolves the Gateways, and watches their ConfigMaps until ctx ends.
func (x *index) settleIngress(ctx context.Context) {
	in := x.routes.ingress
	if !in.changed.Swap(false) {
		return
	}
	o := gatewayapi.Objects{
		Classes: in.classes.values(), Gateways: in.gateways.values(), Sets: in.sets.values(), Grants: x.routes.grants.values(),
		IngressClasses: in.ingressClasses.values(), Ingresses: in.ingresses.values(), Namespaces: map[string]labels.Set{}, ConfigMap: in.configMaps.Get,
	}
	for k, n := range x.namespaces.held {
		o.Namespaces[k.name] = n.labels
	}
	next := in.resolved.Next(o, in.policies.values(), x.ingressService)
	if in.waiting = !in.configMaps.Settle(ctx); !in.waiting {
		x.routes.changed = x.routes.changed || !in.resolved.SameConfiguration(next)
		in.resolved = next
	}
}

func (x *index) ingressService(k model.ServiceKey) *gatewayapi.Service {
	held := x.services.held[objectKey{k.Namespace, k.Name}].ingress
	if held == nil {
		return nil
	}
	s := *held
	s.Ready = x.answers(k)
	return &s
}

func (s *Source) ingressKinds() []kind {
	if !s.cfg.Ingress {
		return nil
	}
	r := s.index.routes
	gateways := s.objectKind(gatewayapi.GatewayKind, r.ingress.gateways)
	gateways.expected = true
	builtIn := func(r schema.GroupVersionResource, held holder) kind {
		return kind{resource: r.GroupResource().String(), source: kubeclient.SourceOf(&unstructured.Unstructured{}, s.cfg.Objects.Resource(r)), held: held}
	}
	return []kind{
		builtIn(gatewayapi.IngressClassResource, r.ingress.ingressClasses), builtIn(gatewayapi.IngressResource, r.ingress.ingresses),
		gateways, s.objectKind(gatewayapi.ClassKind, r.ingress.classes), s.objectKind(gatewayapi.ListenerSetKind, r.ingress.sets),
		s.objectKind(gatewayapi.BackendTLSKind, r.ingress.policies), s.objectKind(gatewayapi.TLSRouteKind, r.tls),
	}
}
