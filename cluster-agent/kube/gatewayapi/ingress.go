package gatewayapi

import (
	"reflect"
	"slices"

	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Ingress is the agent's view of a cluster's objects for the ingress, apart from routes. It is immutable, and zero if the ingress is off.
type Ingress struct {
	classes  []class
	gateways []servedGateway
	policies []resolvedPolicy
	// parents has the Gateway for each parent that a route can name.
	parents map[reference]model.ServiceKey
	// existing are the Gateways of all classes.
	existing map[model.ServiceKey]bool
	// objects and backendTLS go into policy.RouteObjects.
	objects    []*policy.GatewayObject
	backendTLS []policy.BackendTLS
	// routes are those of Ingresses, sorted, and stray the result of strayClasses.
	routes []*policy.RouteObject
	stray  []string
}

// class is one of Hanse's GatewayClasses.
type class struct {
	*gatewayv1.GatewayClass
	rejected Fault
}

// servedGateway is a Gateway with its Service, which may be nil.
type servedGateway struct {
	*Gateway
	service *Service
}

// Next returns the successor, which shares the GatewayObjects that have not changed. service returns the Service of a name, or nil.
func (in *Ingress) Next(o Objects, policies []*BackendPolicy, service func(model.ServiceKey) *Service) *Ingress {
	out := &Ingress{parents: map[reference]model.ServiceKey{}, existing: map[model.ServiceKey]bool{}}
	for _, g := range o.Gateways {
		out.existing[keyOf(g)] = true
	}
	for _, c := range o.Classes {
		if c.Spec.ControllerName == IngressController {
			_, rejected := o.classParameters(c)
			out.classes = append(out.classes, class{c, rejected})
		}
	}
	for _, resolved := range o.Resolve() {
		g, key := servedGateway{Gateway: resolved}, resolved.Object.Key
		if s := service(model.ServiceKey{Namespace: key.Namespace, Name: model.IngressAccount(key.Name)}); s != nil && s.owner == g.Source.UID {
			g.service = s
			g.Object.Addresses = slices.DeleteFunc(slices.Clone(s.addresses), func(a string) bool { return g.Requested != nil && !slices.Contains(g.Requested, a) })
		}
		in.carryOver(resolved)
		out.gateways, out.objects, out.parents[g.referrer()] = append(out.gateways, g), append(out.objects, g.Object), key
		for _, set := range slices.Concat(g.sets, g.denied) {
			out.parents[reference{policy.RefListenerSet, keyOf(set)}] = key
		}
	}
	out.policies, out.backendTLS = o.backendTLS(policies)
	out.addIngressRoutes(in)
	out.stray = out.strayClasses(o.IngressClasses)
	return out
}

// carryOver reuses the previous GatewayObject if it is equal. While parameters are invalid, the previous settings for clients and requests stay.
func (in *Ingress) carryOver(g *Gateway) {
	i, found := slices.BinarySearchFunc(in.objects, g.Object.Key, func(o *policy.GatewayObject, k model.ServiceKey) int { return o.Key.Compare(k) })
	if !found {
		return
	}
	if g.Rejected.Reason == string(gatewayv1.GatewayReasonInvalidParameters) {
		g.Object.Clients, g.Object.Requests = in.objects[i].Clients, in.objects[i].Requests
		g.Object.VerbatimPaths = in.objects[i].VerbatimPaths
	}
	if reflect.DeepEqual(in.objects[i], g.Object) {
		g.Object = in.objects[i]
	}
}

// SameConfiguration reports whether a successor differs only in what statuses depend on.
func (in *Ingress) SameConfiguration(next *Ingress) bool {
	return slices.Equal(in.objects, next.objects) && slices.Equal(in.routes, next.routes) && reflect.DeepEqual(in.parents, next.parents) && reflect.DeepEqual(in.backendTLS, next.backendTLS)
}

// foreign reports whether a parent is a Gateway or ListenerSet that does not exist or belongs to another controller.
func (in *Ingress) foreign(p policy.RouteParent) bool {
	return p.IsGateway() && in.parents[reference{p.Kind, p.Service()}].IsZero()
}

// ownParents returns a route's parents without the foreign ones.
func (in *Ingress) ownParents(r *Route) []policy.RouteParent {
	if !slices.ContainsFunc(r.Object.Parents, in.foreign) {
		return r.Object.Parents
	}
	return slices.DeleteFunc(slices.Clone(r.Object.Parents), in.foreign)
}

// TakesDocuments reports whether a parent is one of the cluster's Gateways, and route documents may attach to it.
func (in *Ingress) TakesDocuments(p policy.ParentReference) bool {
	return p.IsGateway() && slices.ContainsFunc(in.objects, func(g *policy.GatewayObject) bool {
		return g.Key == p.Service() && g.Documents
	})
}
