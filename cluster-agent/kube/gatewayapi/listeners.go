package gatewayapi

import (
	"cmp"
	"fmt"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/policy"
)

// healthPort is the port of --health-listen in the chart's ingress pods.
const healthPort = 7720

// listenerFaults are the first faults of a listener's conditions Accepted and ResolvedRefs that follow from the objects alone.
type listenerFaults struct{ rejected, unresolved Fault }

// listenerDraft is a listener of a Gateway or ListenerSet, its owner, while it is being resolved.
type listenerDraft struct {
	policy.ListenerObject
	listenerFaults
	owner reference
}

func (o Objects) addListener(g *Gateway, owner reference, source gatewayv1.Listener) {
	l := listenerDraft{owner: owner}
	l.GatewayListener = policy.GatewayListener{Name: string(source.Name), Hostname: string(ptr.Deref(source.Hostname, "")), Port: source.Port, Protocol: string(source.Protocol)}
	if owner.kind == policy.RefListenerSet {
		l.Set = owner.ServiceKey
	}
	if !l.Supported() {
		l.rejected = fault(gatewayv1.ListenerReasonUnsupportedProtocol, "Protocol %s is not supported: use HTTP, HTTPS, TLS or TCP", l.Protocol)
	} else if l.Port == healthPort {
		// Without a protocol, neither Envoy nor the Service gets the port.
		l.Protocol, l.rejected = "", fault(gatewayv1.ListenerReasonPortUnavailable,
			"Port %d serves kubelet probes and metrics: use another", l.Port)
	}
	// A filter may be what protects the listener.
	if source.Filters != nil && len(source.Filters.Requests) > 0 {
		closed := fault(gatewayv1.ListenerReasonUnsupportedValue, "Connections are closed: filters are not supported")
		l.rejected = cmp.Or(l.rejected, closed)
	}
	o.allowRoutes(&l, ptr.Deref(source.AllowedRoutes, gatewayv1.AllowedRoutes{}))
	tls := ptr.Deref(source.TLS, gatewayv1.ListenerTLSConfig{})
	if l.Encrypted() {
		l.TLS = &policy.GatewayListenerTLS{Mode: string(ptr.Deref(tls.Mode, ""))}
	}
	if l.Terminates() {
		l.readOptions(tls)
		o.validateClients(&l, g)
		o.terminate(&l, tls.CertificateRefs)
	}
	l.Invalid = cmp.Or(l.rejected.Message, l.Invalid)
	g.Object.Listeners, g.faults = append(g.Object.Listeners, l.ListenerObject), append(g.faults, l.listenerFaults)
}

// readOptions sets the TLS versions and cipher suites. If they are invalid, the listener is rejected, and those that
// Ingresses derive from it accept only the newest version.
func (l *listenerDraft) readOptions(tls gatewayv1.ListenerTLSConfig) {
	options := map[string]string{}
	for key, value := range tls.Options {
		options[string(key)] = string(value)
	}
	if err := l.TLS.SetOptions(options); err != nil {
		l.TLS = &policy.GatewayListenerTLS{MinVersion: "TLSv1.3"}
		l.rejected = fault(gatewayv1.ListenerReasonUnsupportedValue, "Connections are closed: %v", err)
	}
}

// splitGroups keeps the listeners of Ingresses that inherit different tls.options from sharing connections.
func splitGroups(listeners []policy.ListenerObject) {
	for i, l := range listeners {
		if l.Group != "" && l.Base != nil && len(l.Base.TLS.Options()) > 0 {
			listeners[i].Group += fmt.Sprint("|", l.Base.TLS.Options())
		}
	}
}

func (o Objects) allowRoutes(l *listenerDraft, allowed gatewayv1.AllowedRoutes) {
	l.AllowedRoutes = &policy.AllowedRoutes{}
	for _, k := range allowed.Kinds {
		l.AllowedRoutes.Kinds = append(l.AllowedRoutes.Kinds, policy.RouteGroupKind{Group: string(cmp.Or(ptr.Deref(k.Group, gatewayv1.GroupName), "core")), Kind: string(k.Kind)})
	}
	if _, invalid := l.RouteKinds(); invalid {
		l.unresolved = fault(gatewayv1.ListenerReasonInvalidRouteKinds, "allowedRoutes.kinds has a kind that protocol %s does not take", l.Protocol)
	}
	var err error
	namespaces := ptr.Deref(allowed.Namespaces, gatewayv1.RouteNamespaces{})
	if l.Namespaces, err = o.selected(ptr.Deref(namespaces.From, gatewayv1.NamespacesFromSame), namespaces.Selector, l.owner.Namespace); err != nil {
		l.rejected = cmp.Or(l.rejected, fault(gatewayv1.ListenerReasonUnsupportedValue, "allowedRoutes.namespaces.selector: %v", err))
	}
}

// selected returns the sorted namespaces that an object of the namespace own selects, or policy.Any.
func (o Objects) selected(from gatewayv1.FromNamespaces, selector *metav1.LabelSelector, own string) (out []string, err error) {
	switch from {
	case gatewayv1.NamespacesFromAll:
		out = []string{policy.Any}
	case gatewayv1.NamespacesFromSame:
		out = []string{own}
	case gatewayv1.NamespacesFromSelector:
		s, err := metav1.LabelSelectorAsSelector(selector)
		if err != nil {
			return nil, err
		}
		for name, set := range o.Namespaces {
			if s.Matches(set) {
				out = append(out, name)
			}
		}
		slices.Sort(out)
	case gatewayv1.NamespacesFromNone:
	}
	return out, nil
}

func (o Objects) terminate(l *listenerDraft, refs []gatewayv1.SecretObjectReference) {
	for _, ref := range refs {
		secret, f := o.secret(l.owner, ref, string(gatewayv1.ListenerReasonInvalidCertificateRef))
		if l.unresolved = cmp.Or(l.unresolved, f); !secret.IsZero() {
			l.TLS.CertificateRefs = append(l.TLS.CertificateRefs, policy.CertificateReference{Namespace: secret.Namespace, Name: secret.Name})
		}
	}
	if len(l.TLS.CertificateRefs) == 0 {
		l.unresolved = cmp.Or(l.unresolved, fault(gatewayv1.ListenerReasonInvalidCertificateRef, "tls.certificateRefs is missing"))
		l.Invalid = "The listener has no certificate"
	}
}

// validateClients applies the Gateway's spec.tls.frontend, which also covers the listeners of its ListenerSets.
func (o Objects) validateClients(l *listenerDraft, g *Gateway) {
	tls := g.Source.Spec.TLS
	if tls == nil || tls.Frontend == nil {
		return
	}
	v := tls.Frontend.Default.Validation
	if i := slices.IndexFunc(tls.Frontend.PerPort, func(p gatewayv1.TLSPortConfig) bool { return p.Port == l.Port }); i >= 0 {
		v = tls.Frontend.PerPort[i].TLS.Validation
	}
	if v == nil {
		return
	}
	roots, f := o.roots(g.referrer(), v.CACertificateRefs, string(gatewayv1.ListenerReasonInvalidCACertificateKind))
	l.ClientCA, l.ClientOptional, l.unresolved = roots, v.Mode == gatewayv1.AllowInsecureFallback, cmp.Or(l.unresolved, f)
	if roots == "" {
		l.rejected = cmp.Or(l.rejected, fault(gatewayv1.ListenerReasonNoValidCACertificate, "Client certificates cannot be validated, so connections are closed: %s", f.Message))
	}
}
