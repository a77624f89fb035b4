package gatewayapi

import (
	"cmp"
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Route is a route object that has a service as a parent, or a status entry of Hanse from when it had one.
type Route struct {
	Object policy.RouteObject
	// parents are Object.Parents as the object writes them.
	parents  []gatewayv1.ParentReference
	resource schema.GroupVersionResource
	version  string
	// own are Hanse's entries of status.parents. foreign are those of other controllers, verbatim, because they may have newer fields.
	own     []gatewayv1.RouteParentStatus
	foreign []any
}

// ReadRoute translates an object of the kind. It returns false for one that does not concern the mesh.
func (k Kind) ReadRoute(u *unstructured.Unstructured) (Route, bool) {
	r := Route{
		Object:   policy.RouteObject{Kind: k.route, Namespace: u.GetNamespace(), Name: u.GetName(), Generation: u.GetGeneration(), Created: u.GetCreationTimestamp().UTC()},
		resource: k.resource(u.GroupVersionKind().Version), version: u.GetResourceVersion(),
	}
	for _, entry := range items(u, "status", "parents") {
		if status := recode[gatewayv1.RouteParentStatus](entry); status.ControllerName == Controller {
			r.own = append(r.own, status)
		} else {
			r.foreign = append(r.foreign, entry)
		}
	}
	for _, ref := range recode[[]gatewayv1.ParentReference](items(u, "spec", "parentRefs")) {
		if p := readParent(ref, u.GetNamespace()); p.Kind == policy.RefService || p.Kind == policy.RefServiceImport {
			r.parents, r.Object.Parents = append(r.parents, ref), append(r.Object.Parents, p)
		}
	}
	if len(r.parents) == 0 {
		return r, len(r.own) > 0
	}
	for _, rule := range recode[[]any](items(u, "spec", "rules")) {
		r.Object.AddRule(rule)
	}
	return r, true
}

func readParent(ref gatewayv1.ParentReference, namespace string) policy.RouteParent {
	p := policy.RouteParent{ParentReference: policy.ParentReference{
		Kind:      policy.ReferenceKind(string(ptr.Deref(ref.Group, gatewayv1.GroupName)), string(ptr.Deref(ref.Kind, "Gateway"))),
		Namespace: cmp.Or(string(ptr.Deref(ref.Namespace, "")), namespace), Name: string(ref.Name),
		SectionName: string(ptr.Deref(ref.SectionName, "")), Port: ptr.Deref(ref.Port, 0),
	}}
	if p.Namespace != namespace {
		p.Consumer = namespace
	}
	return p
}

func items(u *unstructured.Unstructured, path ...string) []any {
	field, _, _ := unstructured.NestedFieldNoCopy(u.Object, path...)
	list, _ := field.([]any)
	return list
}

// recode converts generic JSON, whose types the API server has checked.
func recode[T any](content any) (out T) {
	text, _ := json.Marshal(content)
	_ = json.Unmarshal(text, &out)
	return out
}

// Read translates an object to its Go type. The second result is always true, as tables of objects need it.
func Read[T any](u *unstructured.Unstructured) (*T, bool) { return recode[*T](u.Object), true }

// Collect returns the successor of a cluster's routes; nil as long as it never had any.
func Collect(before *policy.RouteObjects, routes []Route, grants []Grant) *policy.RouteObjects {
	out, known := &policy.RouteObjects{}, map[policy.RouteParent]bool{}
	remember := func(parents []policy.RouteParent) {
		for _, p := range parents {
			if !known[p] {
				known[p], out.Former = true, append(out.Former, p)
			}
		}
	}
	if before != nil {
		remember(before.Former)
	}
	for _, r := range routes {
		o := r.Object
		o.Granted = slices.DeleteFunc(o.Backends(), func(b policy.BackendReference) bool {
			return b.Namespace == o.Namespace || !permitted(grants, reference{string(o.Kind), model.ServiceKey{Namespace: o.Namespace}}, reference{b.Kind, b.Service()})
		})
		if out.List = append(out.List, &o); o.Kind != policy.KindTCPRoute {
			remember(o.Parents)
		}
	}
	if before == nil && len(routes) == 0 {
		return nil
	}
	return out
}

// Services returns the cluster's own Services that are parents or permitted backends.
func Services(routes *policy.RouteObjects) map[model.ServiceKey]bool {
	out := map[model.ServiceKey]bool{}
	for _, o := range routes.All() {
		for _, p := range o.Parents {
			if p.Kind == policy.RefService {
				out[p.Service()] = true
			}
			for _, b := range o.Backends() {
				if b.Kind == policy.RefService && o.Permits(p, b) {
					out[b.Service()] = true
				}
			}
		}
	}
	return out
}
