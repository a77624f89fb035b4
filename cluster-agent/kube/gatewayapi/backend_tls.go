package gatewayapi

import (
	"cmp"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// BackendPolicy is a BackendTLSPolicy.
type BackendPolicy struct {
	gatewayv1.BackendTLSPolicy
	ancestors sharedList
}

// ReadBackendPolicy is Read for a BackendTLSPolicy.
func ReadBackendPolicy(u *unstructured.Unstructured) (*BackendPolicy, bool) {
	return &BackendPolicy{recode[gatewayv1.BackendTLSPolicy](u.Object), readShared(items(u, "status", "ancestors"))}, true
}

// resolvedPolicy is a BackendPolicy with the faults of its conditions.
type resolvedPolicy struct {
	*BackendPolicy
	rejected, unresolved Fault
	targets              []policyTarget
}

// policyTarget is a backend, or its port of a name.
type policyTarget struct {
	reference
	port string
}

// backendTLS resolves the policies. Of several for one target the oldest applies, even if it is invalid.
func (o Objects) backendTLS(policies []*BackendPolicy) (resolved []resolvedPolicy, out []policy.BackendTLS) {
	winners := map[policyTarget]string{}
	for _, source := range oldestFirst(policies) {
		p, self := resolvedPolicy{BackendPolicy: source}, reference{"BackendTLSPolicy", keyOf(source)}
		tls := o.validation(&p, self)
		for _, ref := range p.Spec.TargetRefs {
			t := policyTarget{self.target(gatewayv1.ObjectReference{Group: ref.Group, Kind: ref.Kind, Name: ref.Name}), string(ptr.Deref(ref.SectionName, ""))}
			switch p.targets = append(p.targets, t); {
			case t.kind != policy.RefService:
				p.rejected = cmp.Or(p.rejected, fault(gatewayv1.PolicyReasonInvalid, "The policy has no effect on %s: only Services can be targets", t.reference))
			case winners[t] != "":
				p.rejected = cmp.Or(p.rejected, fault(gatewayv1.PolicyReasonConflicted, "The older policy %s applies to %s", winners[t], t.reference))
			default:
				tls.Service, tls.Port = t.ServiceKey, t.port
				winners[t], out = p.Name, append(out, tls)
			}
		}
		resolved = append(resolved, p)
	}
	return resolved, out
}

func (o Objects) validation(p *resolvedPolicy, self reference) policy.BackendTLS {
	v := p.Spec.Validation
	out := policy.BackendTLS{Hostname: string(v.Hostname)}
	out.Unverified = p.Spec.Options[policy.OptionSkipVerify] == "true"
	for _, name := range v.SubjectAltNames {
		if name.Type == gatewayv1.URISubjectAltNameType {
			out.URIs = append(out.URIs, string(name.URI))
		} else {
			out.DNSNames = append(out.DNSNames, string(name.Hostname))
		}
	}
	var refs []gatewayv1.ObjectReference
	for _, ref := range v.CACertificateRefs {
		refs = append(refs, gatewayv1.ObjectReference{Group: ref.Group, Kind: ref.Kind, Name: ref.Name})
	}
	switch out.CA, p.unresolved = o.roots(self, refs, string(gatewayv1.BackendTLSPolicyReasonInvalidKind)); {
	case refs != nil && out.CA == "":
		p.rejected = fault(gatewayv1.BackendTLSPolicyReasonNoValidCACertificate, "Requests fail, because %s", p.unresolved.Message)
	case refs == nil && ptr.Deref(v.WellKnownCACertificates, "") != gatewayv1.WellKnownCACertificatesSystem:
		p.rejected = fault(gatewayv1.PolicyReasonInvalid, "Requests fail, because wellKnownCACertificates is not System")
	}
	out.Invalid = p.rejected.Message
	return out
}

// maxAncestors is the limit of status.ancestors.
const maxAncestors = 16

// policyUpdates gives each policy an entry for each Gateway with a route to one of its targets.
func (p pass) policyUpdates() (out []update) {
	if len(p.Ingress.policies) == 0 {
		return nil
	}
	users := p.backendUsers()
	for _, r := range p.Ingress.policies {
		gateways := map[model.ServiceKey]bool{}
		for _, t := range r.targets {
			if maps.Copy(gateways, users[t.reference]); users[t.reference] != nil && !p.exists(t) {
				r.rejected = cmp.Or(r.rejected, fault(gatewayv1.PolicyReasonTargetNotFound, "%s does not exist, or has no port with the sectionName", t.reference))
			}
		}
		var entries []entry
		for _, g := range slices.SortedFunc(maps.Keys(gateways), model.ServiceKey.Compare) {
			e := entry{ControllerName: IngressController, AncestorRef: gatewayv1.ParentReference{
				Group: new(gatewayv1.Group(gatewayv1.GroupName)), Kind: new(gatewayv1.Kind(policy.RefGateway)), Namespace: new(gatewayv1.Namespace(g.Namespace)), Name: gatewayv1.ObjectName(g.Name),
			}}
			e.Conditions = append(e.Conditions, unless(r.rejected, accepted, "The policy is accepted"), unless(r.unresolved, resolvedRefs, allResolved))
			if len(entries)+len(r.ancestors.foreign) < maxAncestors {
				entries = append(entries, r.ancestors.updated(e, r.Generation, p.now))
			}
		}
		if !r.ancestors.has(entries) {
			out = append(out, update{BackendTLSKind.identify(r), map[string]any{"ancestors": r.ancestors.with(entries)}})
		}
	}
	return out
}

// backendUsers returns the Gateways that route to each backend.
func (p pass) backendUsers() map[reference]map[model.ServiceKey]bool {
	out := map[reference]map[model.ServiceKey]bool{}
	for _, r := range p.snapshot.Routes {
		for i, parent := range r.Object.Parents {
			gateway := p.Ingress.parents[reference{parent.Kind, parent.Service()}]
			for _, b := range r.Object.Backends() {
				if to := (reference{b.Kind, b.Service()}); !gateway.IsZero() && r.Parents[i].Detached == "" && r.Object.Permits(parent, b) {
					if out[to] == nil {
						out[to] = map[model.ServiceKey]bool{}
					}
					out[to][gateway] = true
				}
			}
		}
	}
	return out
}

func (p pass) exists(t policyTarget) bool {
	return slices.ContainsFunc(p.snapshot.Services, func(sp *snapshot.ServicePort) bool {
		return sp.Local && sp.Service == t.ServiceKey && (t.port == "" || t.port == sp.Port.Name)
	})
}
