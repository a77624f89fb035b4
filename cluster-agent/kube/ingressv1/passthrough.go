package ingressv1

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/policy"
)

// addPassthrough adds a TLS listener and a TLSRoute for each host of an Ingress with ssl-passthrough, or closes it.
func (t *Translation) addPassthrough(s *Served) {
	if !s.passthrough || s.Closed() != "" {
		return
	}
	for _, host := range s.hosts {
		l := t.newListener(host)
		all := t.serverAt(s, host, listeners{l})
		root := all.winner("/")
		switch obstacle := t.passthroughObstacle(s, l, all); {
		case obstacle != "":
			s.closeHost(host, "ssl-passthrough "+obstacle)
		case root == nil || root.backend.Service == nil || !root.of.passthrough:
			s.closeHost(host, "ssl-passthrough needs the path / with a Service")
		case root.of == s:
			l.Protocol = policy.ListenerTLS
			l.TLS.Mode = policy.TLSPassthrough
			l.AllowedRoutes = nil
			l.Base = nil
			t.Listeners = append(t.Listeners, *l)
			s.Routes = append(s.Routes, t.passthroughRoute(root))
		}
	}
}

// passthroughObstacle returns why the result of newListener must not pass connections on; empty if it may.
func (t *Translation) passthroughObstacle(s *Served, l *policy.ListenerObject, all server) string {
	conflicts := func(other *policy.ListenerObject) bool { return l.Conflict(other.GatewayListener) != "" }
	guarded := func(at *location) bool {
		return at.of.Closed() != "" || at.of.settings.Guards() || at.of.hasLogin() || !at.of.clientCA.IsZero()
	}
	switch {
	case isWildcard(l.Hostname):
		return "needs a host without a wildcard"
	case !s.allowedBy(l) || slices.ContainsFunc(t.Declared, conflicts):
		return "conflicts with the Gateway's listener on port 443"
	case l.ClientCA != "" || l.Invalid != "" || slices.ContainsFunc(all, guarded):
		return "would bypass the access restrictions of the host"
	case slices.ContainsFunc(all, func(at *location) bool { return at.of.Namespace != s.Namespace }):
		return "would take the requests of another namespace"
	}
	return ""
}

func (t *Translation) passthroughRoute(root *location) *policy.RouteObject {
	service := root.backend.Service
	backend := policy.HTTPBackendRef{
		Kind: policy.RefService, Namespace: root.of.Namespace, Name: service.Name, Port: service.Port.Number,
	}
	o := t.route(root.of, root.host)
	o.Kind = policy.KindTLSRoute
	o.Parents = []policy.RouteParent{t.addedListeners()}
	o.Rules = []policy.RouteObjectRule{
		{HTTPRouteRule: policy.HTTPRouteRule{BackendRefs: []policy.HTTPBackendRef{backend}}},
	}
	o.Ingress = &policy.IngressSettings{Rules: []policy.IngressRule{{PortName: service.Port.Name}}}
	return o
}
