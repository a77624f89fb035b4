package snapshot

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// ingressRule resolves a rule of the present route at a Gateway, and returns it once for each of its matches.
func (r *router) ingressRule(at int, rule policy.HTTPRouteRule, gateway model.ServiceKey) []rankedRule {
	parent := &ServicePort{Service: gateway}
	one := r.resolveAtIngress(at, rule, parent)
	if i := slices.IndexFunc(one.Backends, func(b Backend) bool { return b.SNI != "" }); i >= 0 {
		one.Primary = one.Backends[i].SNI
	}
	r.splitBackends(&one)
	for _, list := range [][]Backend{one.Backends, one.Mirrors} {
		for i := range list {
			r.adapt(&list[i])
			if s := one.Ingress; s != nil && s.TLS && list[i].TLS == nil {
				list[i].TLS = &policy.BackendTLS{Unverified: true}
			}
			r.keepTLSLocal(&list[i], parent)
		}
	}
	return r.ranked(one, parent)
}

// originatesTLS reports whether an ingress has a BackendTLS for a port of the cluster's own Service; 0 is any port.
// A route document then refers to that Service, because the federation's of the same name would get plain text.
func (r *router) originatesTLS(service model.ServiceKey, number uint16) bool {
	return r.atIngress && slices.ContainsFunc(r.callable(service), func(sp *ServicePort) bool {
		return sp.Local && (number == 0 || number == sp.Port.Number) && r.objects.TLSFor(service, sp.Port.Name) != nil
	})
}

// keepTLSLocal confines a backend with the application's own TLS to this cluster, because others require mTLS.
func (r *router) keepTLSLocal(to *Backend, parent *ServicePort) {
	if to.TLS != nil {
		*to = r.keptLocal(*to, parent)
	}
}

// resolveAtIngress is resolve, with the named ports and the login proxy of a Kubernetes Ingress.
func (r *router) resolveAtIngress(at int, rule policy.HTTPRouteRule, parent *ServicePort) CallRule {
	a := r.attachment
	if a == nil || a.object.Ingress == nil {
		return r.resolve(at, rule, parent)
	}
	s := a.object.Ingress
	a.portName = s.Rules[at].PortName
	primary := rule
	primary.BackendRefs = rule.BackendRefs[:min(1, len(rule.BackendRefs))]
	one := r.resolve(at, primary, parent)
	one.Rule = rule
	one.Ingress = s
	if len(rule.BackendRefs) > 1 {
		a.portName = s.Rules[at].CanaryPortName
		canary := r.share(rule.BackendRefs[1], parent)
		canary.Canary = true
		one.Backends = append(one.Backends, canary)
	}
	if s.Login != nil && s.Login.Passwords == "" && len(rule.BackendRefs) > 0 {
		kind := r.kind
		// A login proxy speaks HTTP, also in front of gRPC.
		a.portName, r.kind = s.Login.PortName, policy.KindHTTPRoute
		one.Login = r.backend(s.Login.Backend, parent, "no client can log in")
		r.adapt(&one.Login)
		r.keepTLSLocal(&one.Login, parent)
		r.kind = kind
	}
	return one
}

// splitBackends replaces each backend that has a rollout with its two versions. An ingress ignores the other routes of a backend.
func (r *router) splitBackends(rule *CallRule) {
	rolling := func(b Backend) bool { return r.splits[b.SNI].Route != "" }
	if !slices.ContainsFunc(rule.Backends, rolling) {
		return
	}
	var refs []policy.HTTPBackendRef
	var backends []Backend
	for i, ref := range rule.Rule.BackendRefs {
		own, share := rule.Backends[i], ref.Share()
		if !rolling(own) {
			ref.Weight = new(int32(100 * share))
			refs, backends = append(refs, ref), append(backends, own)
			continue
		}
		split := r.splits[own.SNI]
		for v, to := range split.Backends {
			ref.Namespace, ref.Name = split.version(v).Namespace, split.version(v).Name
			if ref.Weight = new(int32(share * split.Rule.BackendRefs[v].Share())); len(to.Clusters) == 0 {
				to.Clusters = own.Clusters
			}
			refs, backends = append(refs, ref), append(backends, to)
		}
		rule.Rollout, rule.Rule.SessionPersistence = string(split.kind)+" "+split.name, cmp.Or(rule.Rule.SessionPersistence, split.Rule.SessionPersistence)
		r.attachment.note("the rollout of " + rule.Rollout + " splits the requests for " + split.called.String())
	}
	rule.Rule.BackendRefs, rule.Backends = refs, backends
}

// adapt sets how an ingress connects to a backend, where that differs from other clients.
func (r *router) adapt(to *Backend) {
	service, _, _ := to.Port()
	for _, sp := range r.callable(service) {
		if sp.SNI != to.SNI || sp.External != nil {
			continue
		}
		to.Sticky = r.ingress() != nil && r.ingress().Traffic.Session != nil
		if sp.Local {
			to.TLS = r.objects.TLSFor(service, sp.Port.Name)
		}
		switch {
		case sp.Port.Protocol.IsHTTP() || r.kind.RoutesConnections():
		case r.kind == policy.KindGRPCRoute:
			to.Protocol = model.ProtocolGRPC
		default:
			to.Protocol = model.ProtocolHTTP
		}
	}
}
