package snapshot

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// RouteStatus is the outcome of a route object, with an entry for each of its parents.
type RouteStatus struct {
	Object  *policy.RouteObject
	Parents []ParentStatus
}

// ParentStatus is the outcome of a route object for one parent.
type ParentStatus struct {
	// Detached is the reason why the route applies to no port of the parent; empty if it does apply.
	Detached string
	// Rejection is the reason of Gateway API's condition Accepted for a detached route; empty for NoMatchingParent.
	Rejection string
	// Unresolved describes the first backend that does not resolve, and Reason classifies it.
	Unresolved string
	Reason     UnresolvedReason
	// Notes name shadowed rules, escaped policies and rollouts.
	Notes []string
}

// UnresolvedReason is a reason of Gateway API's condition ResolvedRefs.
type UnresolvedReason string

const (
	invalidKind         UnresolvedReason = "InvalidKind"
	refNotPermitted     UnresolvedReason = "RefNotPermitted"
	backendNotFound     UnresolvedReason = "BackendNotFound"
	unsupportedProtocol UnresolvedReason = "UnsupportedProtocol"
)

// attachment is a route object at one of its parents.
type attachment struct {
	object *policy.RouteObject
	parent policy.RouteParent
	status *ParentStatus
	// portName selects the port of the backend that is being resolved, in place of a number.
	portName string
}

// note adds a note once. It does nothing for a document, whose attachment is nil.
func (a *attachment) note(text string) {
	if a != nil && !slices.Contains(a.status.Notes, text) {
		a.status.Notes = append(a.status.Notes, text)
	}
}

// ClientNamespace returns the namespace whose consumer routes a proxy follows. The cluster's shared egress gateways follow none.
func ClientNamespace(w *model.Workload) string {
	if w.Egress != nil {
		return w.Egress.Namespace
	}
	return w.Namespace
}

// From returns the port as the clients in a namespace get it.
func (s *ServicePort) From(namespace string) *ServicePort {
	if s == nil || len(s.Consumers) == 0 {
		return s
	}
	out := *s
	if rules, own := s.Consumers[namespace]; own {
		out.Rules, out.Routed = rules, true
	}
	out.Consumers = nil
	return &out
}

func originOf(o *policy.RouteObject) origin {
	return origin{kind: o.Kind, name: o.Path(), since: uint64(max(0, o.Created.Unix()))}
}

// object adds the rules of a route object for the services among its parents.
func (r *router) object(o *policy.RouteObject, coverage *policy.Coverage) RouteStatus {
	r.origin = originOf(o)
	out, done := RouteStatus{o, make([]ParentStatus, len(o.Parents))}, map[string]*ParentStatus{}
	for i, p := range o.Parents {
		if p.IsGateway() {
			continue
		}
		status := &out.Parents[i]
		r.attachment = &attachment{object: o, parent: p, status: status}
		ports := r.selectedByObject(p)
		if status.Detached = r.detached(p, ports); status.Detached != "" {
			r.problem(p.Service(), "%s", status.Detached)
			r.resolveOnly(o)
			continue
		}
		for _, sp := range ports {
			if first := done[sp.SNI]; first != nil {
				status.Unresolved, status.Reason = first.Unresolved, first.Reason
				continue
			}
			done[sp.SNI] = status
			for at, rule := range o.Rules {
				r.rule(at, rule.HTTPRouteRule, sp)
			}
		}
		r.warnings(o, p, coverage)
	}
	return out
}

// resolveOnly resolves the backends of a route that is not attached, for its status.
func (r *router) resolveOnly(o *policy.RouteObject) {
	for _, b := range o.Backends() {
		if _, reason, text := r.objectPort(b, uint16(r.attachment.parent.Port)); reason != "" {
			r.attachment.status.Unresolved, r.attachment.status.Reason = text, reason
			return
		}
	}
}

// warnings reports what the author of an attached route should know.
func (r *router) warnings(o *policy.RouteObject, p policy.RouteParent, coverage *policy.Coverage) {
	r.invalidRules(o, p)
	if p.Kind == policy.RefService && !r.sidecars {
		r.warn(p.Service(), "a Service parent applies only to clients with an injected sidecar, and this cluster has none: enable injection, or use a ServiceImport parent")
	}
	for _, text := range coverage.ObjectEscapes(o, p) {
		r.attachment.note(text)
		r.report(model.ProblemPolicyEscaped, p.Service(), text)
	}
}

func (r *router) invalidRules(o *policy.RouteObject, p policy.RouteParent) {
	for i, rule := range o.Rules {
		if rule.Invalid != "" {
			r.problem(p.Service(), "its rule %d is invalid, so requests that match %s fail: %s", i+1, rule.MatchText(), rule.Invalid)
		}
	}
}

// named returns the ports of a Service or of a ServiceImport.
func (r *router) named(kind string, service model.ServiceKey) []*ServicePort {
	return slices.DeleteFunc(slices.Clone(r.callable(service)), func(sp *ServicePort) bool { return sp.Local != (kind == policy.RefService) })
}

func (r *router) selectedByObject(p policy.RouteParent) []*ServicePort {
	return slices.DeleteFunc(r.selected(p.ParentReference), func(sp *ServicePort) bool { return sp.Local != (p.Kind == policy.RefService) })
}

// detached returns why a route cannot apply to a parent, of which it selects some ports.
func (r *router) detached(p policy.RouteParent, selected []*ServicePort) string {
	all, local := r.named(p.Kind, p.Service()), r.services.At(p.Service().Path())
	subject := fmt.Sprintf("parent %s %s", p.Kind, p.ParentReference)
	switch {
	case len(all) == 0:
		return subject + r.absent(p.Kind)
	case p.Kind == policy.RefService && (!local.ClusterIP.IsValid() || local.NodeLocal):
		return subject + " is headless or has internalTrafficPolicy Local, so sidecars do not route its traffic"
	case len(selected) == 0:
		return fmt.Sprintf("%s matches no %s port: the service has %s; a port's appProtocol or name declares its protocol", subject, r.protocols(), portNames(portsOf(all)))
	}
	return ""
}

func (r *router) absent(kind string) string {
	if kind == policy.RefService {
		return fmt.Sprintf(" does not exist in cluster %s, has no TCP port, or is of type ExternalName", r.cluster)
	}
	return fmt.Sprintf(" is not exported to cluster %s", r.cluster)
}

// objectBackend is backend for a route object.
func (r *router) objectBackend(ref policy.BackendReference, parent *ServicePort, otherwise string) Backend {
	sp, reason, text := r.objectPort(ref, parent.Port.Number)
	if sp == nil {
		s := r.attachment.status
		s.Unresolved, s.Reason = cmp.Or(s.Unresolved, text), cmp.Or(s.Reason, reason)
		r.problem(ref.Service(), "%s, so %s", text, otherwise)
		return Backend{}
	}
	if r.optsOut(parent) || r.escapedLimit(parent, sp) != "" {
		return r.keptLocal(Backend{SNI: sp.SNI}, parent)
	}
	return Backend{SNI: sp.SNI}
}

// objectPort returns the port that a backend of a route object names, or why there is none. The grant is checked first, so that a status does not reveal
// the Services of other namespaces.
func (r *router) objectPort(ref policy.BackendReference, fallback uint16) (*ServicePort, UnresolvedReason, string) {
	subject := fmt.Sprintf("backend %s %s", ref.Kind, ref.Service())
	ports, number := r.served(r.named(ref.Kind, ref.Service())), cmp.Or(uint16(ref.Port), fallback)
	i := slices.IndexFunc(ports, func(sp *ServicePort) bool {
		return (number == 0 || sp.Port.Number == number) && cmp.Or(r.attachment.portName, sp.Port.Name) == sp.Port.Name && !isUDP(sp.Port)
	})
	switch a := r.attachment; {
	case ref.Kind != policy.RefService && ref.Kind != policy.RefServiceImport:
		return nil, invalidKind, subject + " is neither a Service nor a ServiceImport of group multicluster.x-k8s.io"
	case !a.object.Permits(a.parent, ref):
		return nil, refNotPermitted, subject + " needs a ReferenceGrant in namespace " + ref.Namespace
	case len(ports) == 0 && len(r.served(r.named(policy.RefServiceImport, ref.Service()))) > 0:
		return nil, backendNotFound, subject + r.absent(ref.Kind) + ", but the federation has it: use kind ServiceImport of group multicluster.x-k8s.io"
	case len(ports) == 0:
		return nil, backendNotFound, subject + r.absent(ref.Kind)
	case i < 0:
		return nil, backendNotFound, fmt.Sprintf("%s has no port %s", subject, cmp.Or(a.portName, fmt.Sprint(number)))
	case !r.carries(ports[i].Port):
		return nil, unsupportedProtocol, fmt.Sprintf("%s does not declare port %d as %s by its appProtocol or name", subject, number, r.protocols())
	}
	return ports[i], "", ""
}
