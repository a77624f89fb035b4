package policy

import (
	"regexp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/pemtext"
)

// AnnotationRouteDocuments is the annotation that lets route documents attach to a Gateway object, if it is "true".
const AnnotationRouteDocuments = "hanse.dev/route-documents"

var toolAnnotation = regexp.MustCompile(`^(kubectl[.]kubernetes[.]io|meta[.]helm[.]sh|external-dns[.][^/]*|([^/]*[.])?(argoproj[.]io|fluxcd[.]io|istio[.]io|k14s[.]io|hanse[.]dev))/`)

// AboutItsObject reports whether an annotation must not be copied to a Gateway's Service, because its tool would then claim that too.
func AboutItsObject(annotation string) bool { return toolAnnotation.MatchString(annotation) }

// GatewayObject is a Gateway of a Kubernetes cluster, with its references resolved. Gateway documents are translated to this form too.
type GatewayObject struct {
	Key        model.ServiceKey
	Generation int64
	// Listeners are the Gateway's own, followed by those of its permitted ListenerSets in their order of precedence.
	Listeners []ListenerObject
	Clients   GatewayClients
	Requests  GatewayRequests
	// VerbatimPaths turns the normalization of paths off, for backends that verify a signature of the path.
	VerbatimPaths bool
	// Addresses are the IP addresses or host names at which clients reach the Gateway's Service.
	Addresses []string
	// Documents is set if route documents may attach.
	Documents bool
	// BackendCertificate is NAMESPACE/NAME of the client certificate for backends with a BackendTLS, or empty.
	BackendCertificate string
}

// ListenerObject is a listener of a GatewayObject. Its CertificateRefs are only the permitted ones, each with its namespace.
type ListenerObject struct {
	GatewayListener
	// Set is the ListenerSet that it belongs to; zero for the Gateway's own.
	Set model.ServiceKey
	// Namespaces are those whose route objects may attach, or Any.
	Namespaces []string
	// ClientCA holds the PEM roots for client certificates; empty if none is requested. With ClientOptional, clients without a valid one are served too.
	ClientCA       string
	ClientOptional bool
	// Invalid is the reason why the listener cannot be served. Routes still attach to it.
	Invalid string
	// Base is the listener that would serve the host if an Ingress had not added this one for its certificate.
	// The routes of Base attach to both.
	Base *ListenerObject
	// Group is the same for the listeners of single hosts that have their certificate from one wildcard in spec.tls,
	// and equal TLS settings. A connection to one of them serves all. It begins with that wildcard, or is empty.
	Group string
}

// Admits reports whether route objects of a namespace may attach.
func (l ListenerObject) Admits(namespace string) bool { return matches(l.Namespaces, namespace) }

// Object returns the document in the form of an object, to which only route documents attach.
func (p Gateway) Object() *GatewayObject {
	out := &GatewayObject{Key: p.Key(), Documents: true}
	if p.Spec.Clients != nil {
		out.Clients = *p.Spec.Clients
	}
	if p.Spec.Requests != nil {
		out.Requests = *p.Spec.Requests
	}
	for _, l := range p.Spec.Listeners {
		out.Listeners = append(out.Listeners, ListenerObject{GatewayListener: l, ClientCA: pemtext.Usable(l.clientCA())})
	}
	return out
}

// BackendTLS is the BackendTLSPolicy that is in effect for a Service or one of its ports.
type BackendTLS struct {
	Service model.ServiceKey
	// Port is a port's name; empty for all ports without an entry of their own.
	Port string
	// Hostname is the SNI. The server's certificate must have it too, unless DNSNames or URIs are set.
	Hostname       string
	DNSNames, URIs []string
	// CA holds PEM roots; empty for the system's.
	CA string
	// Unverified accepts any certificate.
	Unverified bool
	// Invalid is the reason why the policy cannot be applied. Requests to the port then fail.
	Invalid string
}

// TLSFor returns the BackendTLS for a port of a Service, or nil.
func (o *RouteObjects) TLSFor(service model.ServiceKey, port string) *BackendTLS {
	if o == nil {
		return nil
	}
	for _, name := range []string{port, ""} {
		if i := slices.IndexFunc(o.BackendTLS, func(t BackendTLS) bool { return t.Service == service && t.Port == name }); i >= 0 {
			return &o.BackendTLS[i]
		}
	}
	return nil
}
