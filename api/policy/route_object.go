package policy

import (
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// RolloutRule is the name of the rule in a route document that a rollout has created. Its split also applies within route objects. A label could not mark
// it, because agents get none.
const RolloutRule = "hanse-rollout"

// RouteObjects are the Gateway API routes of one Kubernetes cluster. They never leave that cluster.
type RouteObjects struct {
	// List is sorted by kind, namespace and name.
	List []*RouteObject
	// Former are all parents that a route has had, for the reason that Enforced.Succeeds gives.
	Former []RouteParent
	// Gateways are those of Hanse's classes, and BackendTLS has at most one entry for each Service and port.
	Gateways   []*GatewayObject
	BackendTLS []BackendTLS
}

// All returns the routes; none for nil.
func (o *RouteObjects) All() []*RouteObject {
	if o == nil {
		return nil
	}
	return o.List
}

// RouteObject is a route object whose parents are services, or Hanse's Gateways. Unlike in a document, Service means the cluster's own Service, and only
// ServiceImport means the federation. Every reference has a kind and a namespace.
type RouteObject struct {
	Kind            Kind
	Namespace, Name string
	Generation      int64
	Created         time.Time
	Parents         []RouteParent
	Hostnames       []string
	Rules           []RouteObjectRule
	// Granted are the backends in other namespaces that a ReferenceGrant permits.
	Granted []BackendReference
	// Ingress is set if the route is made of a Kubernetes Ingress.
	Ingress *IngressSettings
	// LocalBackends keeps the requests for Service backends in this cluster, except for a backend that is the parent.
	LocalBackends bool
}

// RouteParent is a parent of a route object.
type RouteParent struct {
	ParentReference
	// Consumer is the route's namespace if that is not the parent service's. The route then applies only to the clients in it.
	Consumer string
}

// RouteObjectRule is a rule of a route object.
type RouteObjectRule struct {
	HTTPRouteRule
	// Invalid is the reason why the rule cannot be applied. It then has nothing but matches, so that its requests fail.
	Invalid string
}

// Path returns NAMESPACE/NAME, which is the name of no document.
func (o *RouteObject) Path() string { return o.Namespace + "/" + o.Name }

// Ref returns the kind and the path.
func (o *RouteObject) Ref() model.Ref { return model.Ref{Kind: string(o.Kind), Name: o.Path()} }

// Backends returns the services to which the route sends or mirrors requests.
func (o *RouteObject) Backends() (out []BackendReference) {
	for _, r := range o.Rules {
		out = append(out, r.backends()...)
	}
	if o.Ingress != nil && o.Ingress.Login != nil && o.Ingress.Login.Passwords == "" {
		out = append(out, o.Ingress.Login.Backend)
	}
	return out
}

// Permits reports whether the requests for a parent may go to a backend. A consumer route needs no ReferenceGrant for a backend that its clients could
// request themselves. That excludes a Service behind a ServiceImport, to which an egress gateway would connect past the clients' NetworkPolicies.
func (o *RouteObject) Permits(p RouteParent, b BackendReference) bool {
	return b.Namespace == o.Namespace || p.Consumer != "" && (p.Kind == RefService || b.Kind == RefServiceImport) ||
		slices.ContainsFunc(o.Granted, func(g BackendReference) bool { return g.Kind == b.Kind && g.Service() == b.Service() })
}

// ObjectEscapes is Escapes for one parent of a route object.
func (c *Coverage) ObjectEscapes(o *RouteObject, p RouteParent) []string {
	spec := HTTPRouteSpec{ParentRefs: []ParentReference{p.ParentReference}}
	for _, r := range o.Rules {
		spec.Rules = append(spec.Rules, r.HTTPRouteRule)
	}
	return c.Escapes(Document{Kind: KindHTTPRoute, Policy: &HTTPRoute{Spec: spec}})
}

// ReferenceKind returns one of the Ref constants for the group and kind of a reference in an object, and GROUP/KIND for all others.
func ReferenceKind(group, kind string) string {
	switch {
	case (group == "" || group == "core") && (kind == "" || kind == RefService):
		return RefService
	case group == "multicluster.x-k8s.io" && kind == RefServiceImport:
		return RefServiceImport
	case group == routeGroup && (kind == RefGateway || kind == RefListenerSet):
		return kind
	}
	return group + "/" + kind
}
