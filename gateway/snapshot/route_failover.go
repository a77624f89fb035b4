package snapshot

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// A Service backend of a route object fails over as its ordinary name does. This file has the exceptions, and the
// warning about a route that takes failover away from its parent.

// portOf returns the port of a backend; nil if it does not resolve.
func (r *router) portOf(to Backend) *ServicePort {
	service, _, _ := to.Port()
	for _, sp := range r.callable(service) {
		if sp.SNI == to.SNI {
			return sp
		}
	}
	return nil
}

// ownService returns the Kubernetes Service of a local port; an empty one for other ports.
func (r *router) ownService(sp *ServicePort) capture.Service {
	if sp == nil || !sp.Local {
		return capture.Service{}
	}
	return *r.services.At(sp.Service.Path())
}

// keptLocal confines a Service backend of a route object to this cluster. One that is the parent keeps its failover,
// because its requests go where they would go without the route.
func (r *router) keptLocal(to Backend, parent *ServicePort) Backend {
	if r.attachment == nil || len(to.Clusters) > 0 {
		return to
	}
	if sp := r.portOf(to); r.ownService(sp).Failover && (!parent.Local || sp.Service != parent.Service) {
		to.Clusters = []string{string(r.cluster)}
	}
	return to
}

// optsOut reports whether the present route object or its exported parent has turned failover off.
func (r *router) optsOut(parent *ServicePort) bool {
	s := r.ownService(parent)
	return r.attachment.object.LocalBackends || s.Exported && !s.Failover
}

// failoverLimits returns the policies that forbid some clusters to serve.
func failoverLimits(all []policy.FailoverPolicy) (out []policy.FailoverPolicy) {
	for _, p := range all {
		if slices.ContainsFunc(p.Spec.Failover, func(o policy.RegionOrder) bool { return o.Only || o.Active != "" }) {
			out = append(out, p)
		}
	}
	return out
}

// escapedLimit returns the name of such a policy that selects the parent but not the backend, if there is one. The
// backend's failover could send the parent's requests where they must not go.
func (r *router) escapedLimit(parent, backend *ServicePort) string {
	if r.atIngress {
		return ""
	}
	for _, p := range r.limits {
		if selectsService(p.Spec, parent.Service) && !selectsService(p.Spec, backend.Service) {
			return p.Name
		}
	}
	return ""
}

func selectsService(s policy.FailoverPolicySpec, k model.ServiceKey) bool {
	return (s.Namespace == "" || s.Namespace == policy.Any || s.Namespace == k.Namespace) &&
		(len(s.Services) == 0 || slices.Contains(s.Services, policy.Any) || slices.Contains(s.Services, k.Name))
}

// isFlaggerCanary reports whether a backend is NAME-canary in a rule with NAME-primary. Flagger judges the canary of
// its own cluster, whose failures another cluster would hide.
func isFlaggerCanary(b policy.HTTPBackendRef, rule policy.HTTPRouteRule) bool {
	name, canary := strings.CutSuffix(b.Name, "-canary")
	return canary && slices.ContainsFunc(rule.BackendRefs, func(other policy.HTTPBackendRef) bool {
		return other.Namespace == b.Namespace && other.Name == name+"-primary"
	})
}

// checkFailover warns if the parent would fail over without the present route object, and at least half of a rule's
// requests cannot. Smaller shares are taken for canaries, which should stay in their cluster.
func (r *router) checkFailover(rule CallRule, parent *ServicePort) {
	if r.optsOut(parent) || parent.External != nil || parent.Local && !r.ownService(parent).Failover {
		return
	}
	var all, confined uint32
	var first string
	for i, b := range rule.Rule.BackendRefs {
		if b.Share() == 0 || isFlaggerCanary(b, rule.Rule) {
			continue
		}
		all += b.Share()
		if why := r.whyNoFailover(parent, r.portOf(rule.Backends[i])); why != "" {
			confined += b.Share()
			first = cmp.Or(first, fmt.Sprintf("backend Service %s %s", b.Ref().Service(), why))
		}
	}
	if confined > 0 && 2*confined >= all {
		text := fmt.Sprintf("requests for %s cannot fail over from cluster %s: %s", parent.Service, r.cluster, first)
		r.attachment.note(text)
		r.report(model.ProblemRouteNoFailover, parent.Service, text)
	}
}

// whyNoFailover says what keeps a Service backend from failing over; empty if nothing does.
func (r *router) whyNoFailover(parent, backend *ServicePort) string {
	if backend == nil || !backend.Local {
		return ""
	}
	own := r.ownService(backend)
	switch limit := r.escapedLimit(parent, backend); {
	case !own.Exported:
		return "is not exported"
	case !own.Failover:
		return "is headless, or has the annotation " + capture.AnnotationFailover + "=false"
	case limit != "":
		return "is not selected by FailoverPolicy " + limit + ", which limits the parent: add it to the policy"
	case !backend.remote && slices.ContainsFunc(r.callable(parent.Service), (*ServicePort).hasRemote):
		return "is not exported to this cluster by any other"
	}
	return ""
}

func (s *ServicePort) hasRemote() bool { return s.remote }
