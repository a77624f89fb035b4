package policy

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// Gateway is the set of listeners at which an ingress accepts clients from outside the federation. Its spec follows Gateway API's Gateway. It starts no
// proxies: it configures those that run with --ingress, in every cluster that has no Gateway object of the same name.
type Gateway struct {
	Name   string      `json:"name"`
	Labels Labels      `json:"labels,omitempty"`
	Spec   GatewaySpec `json:"spec"`
}

// GatewaySpec is the spec of a Gateway.
type GatewaySpec struct {
	Namespace        string            `json:"namespace" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"shop" doc:"The Gateway's namespace"`
	Name             string            `json:"name,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" example:"public" doc:"The name that routes and proxies refer to. Defaults to the document's name"`
	GatewayClassName string            `json:"gatewayClassName,omitempty" maxLength:"253" doc:"Has no effect in a document"`
	Listeners        []GatewayListener `json:"listeners" minItems:"1" maxItems:"64" unit:"listeners" doc:"The ports and host names to accept"`
	Clients          *GatewayClients   `json:"clients,omitempty" doc:"How to find a client's address behind a load balancer. By default it is the connection's source address"`
	Requests         *GatewayRequests  `json:"requests,omitempty" doc:"How requests are changed before they are routed"`
}

// GatewayRequests holds the settings for all HTTP and HTTPS listeners of a Gateway.
type GatewayRequests struct {
	MergeSlashes             bool `json:"mergeSlashes,omitempty" doc:"Replaces adjacent slashes in the path with one, for policies, routes and backends"`
	ForwardClientCertificate bool `json:"forwardClientCertificate,omitempty" doc:"Passes a required client certificate on in the headers ssl-client-cert, ssl-client-subject-dn, ssl-client-issuer-dn and ssl-client-verify, and removes the client's own ssl-client-* headers"`
}

// GatewayClients describes the load balancers in front of an ingress.
type GatewayClients struct {
	TrustedAddresses []string `json:"trustedAddresses" minItems:"1" maxItems:"256" maxLength:"64" example:"10.0.0.0/8" doc:"IP addresses or CIDR ranges of the load balancers. Only these can state a client's address and scheme"`
	ProxyProtocol    bool     `json:"proxyProtocol,omitempty" doc:"Takes the client's address from an optional PROXY protocol header instead of X-Forwarded-For"`
}

// The protocols of a listener, and its TLS modes.
const (
	ListenerHTTP  = "HTTP"
	ListenerHTTPS = "HTTPS"
	ListenerTLS   = "TLS"
	ListenerTCP   = "TCP"

	TLSTerminate   = "Terminate"
	TLSPassthrough = "Passthrough"
)

// GatewayListener is a port of a Gateway, for all host names or some.
type GatewayListener struct {
	Name          string              `json:"name" maxLength:"253" pattern:"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$" example:"http" doc:"The listener's name, for a route's sectionName"`
	Hostname      string              `json:"hostname,omitempty" maxLength:"253" unset:"every host" doc:"A host name, or a wildcard such as *.example.org. Default: all hosts that no other listener on the port matches"`
	Port          int32               `json:"port" minimum:"1" maximum:"65535" example:"80" invalid:": {value} is not a port: specify {min} to {max}" doc:"Port number"`
	Protocol      string              `json:"protocol" enum:"HTTP,HTTPS,TLS,TCP" doc:"HTTP and HTTPS take HTTPRoutes and GRPCRoutes, TLS takes TLSRoutes, and TCP takes a TCPRoute"`
	TLS           *GatewayListenerTLS `json:"tls,omitempty" doc:"Required for HTTPS and TLS"`
	AllowedRoutes *AllowedRoutes      `json:"allowedRoutes,omitempty" doc:"Limits the routes that can attach"`
}

// GatewayListenerTLS holds a listener's TLS settings.
type GatewayListenerTLS struct {
	Mode            string                 `json:"mode,omitempty" enum:"Terminate,Passthrough" doc:"Default Terminate. Passthrough requires protocol TLS"`
	CertificateRefs []CertificateReference `json:"certificateRefs,omitempty" maxItems:"64" doc:"The certificates for Terminate, each in NAMESPACE/NAME/tls.crt and tls.key of the proxy's --tls-dir"`
	ClientCA        string                 `json:"clientCA,omitempty" maxLength:"262144" unset:"that clients need no certificate" doc:"PEM-encoded CA certificates. If set, clients must present a certificate that one of them has issued"`

	MinVersion   string   `json:"minVersion,omitempty" enum:"TLSv1.0,TLSv1.1,TLSv1.2,TLSv1.3" doc:"The lowest TLS version to accept. Default TLSv1.2"`
	MaxVersion   string   `json:"maxVersion,omitempty" enum:"TLSv1.2,TLSv1.3" doc:"The highest TLS version to accept. Default TLSv1.3"`
	CipherSuites []string `json:"cipherSuites,omitempty" maxItems:"16" maxLength:"64" example:"ECDHE-ECDSA-AES256-GCM-SHA384" omitted:"the default cipher suites" doc:"The cipher suites for TLS 1.2 and lower, by their names in OpenSSL, the preferred one first. Default: those with ECDHE and either AES-GCM or ChaCha20"`
}

// CertificateReference is the name of a certificate with its key. Only proxies have the content.
type CertificateReference struct {
	Group     string `json:"group,omitempty" maxLength:"253" pattern:"^(core)?$" doc:"The API group of kind. Optional"`
	Kind      string `json:"kind,omitempty" enum:"Secret" doc:"Optional"`
	Namespace string `json:"namespace,omitempty" maxLength:"63" pattern:"^([a-z0-9]([-a-z0-9]*[a-z0-9])?)?$" doc:"Defaults to the Gateway's namespace"`
	Name      string `json:"name" maxLength:"253" pattern:"^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$" example:"shop-tls" doc:"The certificate's name"`
}

// AllowedRoutes limits the routes of a listener.
type AllowedRoutes struct {
	Namespaces *RouteNamespaces `json:"namespaces,omitempty" doc:"Has no effect in a document: attaching a route document requires write access to the Gateway's namespace"`
	Kinds      []RouteGroupKind `json:"kinds,omitempty" maxItems:"8" unset:"every kind of route" doc:"Default: all kinds that the protocol takes"`
}

// RouteNamespaces is Gateway API's selection of namespaces, which documents accept so that manifests apply unchanged.
type RouteNamespaces struct {
	From string `json:"from,omitempty" enum:"Same,All" doc:"Same or All"`
}

// RouteGroupKind is a kind of route.
type RouteGroupKind struct {
	Group string `json:"group,omitempty" maxLength:"253" pattern:"^(gateway[.]networking[.]k8s[.]io)?$" doc:"The API group of kind. Optional"`
	Kind  string `json:"kind" enum:"HTTPRoute,GRPCRoute,TLSRoute,TCPRoute" doc:"The kind of route"`
}

// Validate checks the Gateway.
func (p Gateway) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

// Key returns the namespace and name by which routes and proxies refer to the Gateway.
func (p Gateway) Key() model.ServiceKey {
	return model.ServiceKey{Namespace: p.Spec.Namespace, Name: cmp.Or(p.Spec.Name, p.Name)}
}

// Affects returns the namespaces of the Gateway and its certificates.
func (s GatewaySpec) Affects() []string {
	out := []string{s.Namespace}
	for _, l := range s.Listeners {
		for _, ref := range l.certificateRefs() {
			out = append(out, cmp.Or(ref.Namespace, s.Namespace))
		}
	}
	return distinct(out)
}

func (s GatewaySpec) check(c *checker) {
	for i, l := range s.Listeners {
		for _, o := range s.Listeners[:i] {
			c.failIf(l.Name == o.Name, ".listeners[%d].name: %q is used twice", i, l.Name)
			c.failIf(l.Conflict(o) != "", ".listeners[%d].port: listener %s uses port %d too: give them compatible protocols and different host names", i, o.Name, l.Port)
		}
	}
}

func (g GatewayClients) check(c *checker) { checkAddresses(c, "trustedAddresses", g.TrustedAddresses) }

func (l GatewayListener) check(c *checker) {
	c.failIf(l.Hostname != "" && !validHostname(l.Hostname), ".hostname: %q "+notHostname, l.Hostname)
	c.failIf(l.Protocol == ListenerTCP && l.Hostname != "", ".hostname: TCP connections have no host name: remove it, or use protocol TLS")
	c.failIf(l.TLS != nil && !l.Encrypted(), ".tls requires protocol HTTPS or TLS")
	c.failIf(l.Protocol == ListenerHTTPS && !l.Terminates(), ".tls.mode: Passthrough requires protocol TLS")
	c.failIf(l.Terminates() && len(l.certificateRefs()) == 0, ".tls.certificateRefs is missing: name the listener's certificate")
	c.failIf(l.clientCA() != "" && !l.Terminates(), ".tls.clientCA requires mode Terminate")
	c.roots(".tls.clientCA", l.clientCA())
	_, invalid := l.RouteKinds()
	c.failIf(invalid, ".allowedRoutes.kinds has a kind that protocol %s does not take", l.Protocol)
}

// Encrypted reports whether clients connect with TLS.
func (l GatewayListener) Encrypted() bool {
	return l.Protocol == ListenerHTTPS || l.Protocol == ListenerTLS
}

// Terminates reports whether the ingress terminates TLS.
func (l GatewayListener) Terminates() bool {
	return l.Encrypted() && (l.TLS == nil || l.TLS.Mode != TLSPassthrough)
}

// IsHTTP reports whether the ingress routes the listener's requests, as opposed to its connections.
func (l GatewayListener) IsHTTP() bool {
	return l.Protocol == ListenerHTTP || l.Protocol == ListenerHTTPS
}

// TargetPort returns the listener's port as a Target selects it.
func (l GatewayListener) TargetPort() model.Port {
	if l.IsHTTP() {
		return model.Port{Number: uint16(l.Port), Protocol: model.ProtocolHTTP}
	}
	return model.Port{Number: uint16(l.Port), Protocol: model.ProtocolTCP}
}

func (l GatewayListener) clientCA() string {
	if l.TLS == nil {
		return ""
	}
	return l.TLS.ClientCA
}

func (l GatewayListener) certificateRefs() []CertificateReference {
	if l.TLS == nil || !l.Terminates() {
		return nil
	}
	return l.TLS.CertificateRefs
}

// Certificates returns the listener's certificates as NAMESPACE/NAME, given its own namespace.
func (l GatewayListener) Certificates(namespace string) []string {
	return mapped(l.certificateRefs(), func(r CertificateReference) string { return cmp.Or(r.Namespace, namespace) + "/" + r.Name })
}

var listenerKinds = map[string][]Kind{
	ListenerHTTP: {KindHTTPRoute, KindGRPCRoute}, ListenerHTTPS: {KindHTTPRoute, KindGRPCRoute}, ListenerTLS: {KindTLSRoute}, ListenerTCP: {KindTCPRoute},
}

// Supported reports whether an ingress can serve the protocol.
func (l GatewayListener) Supported() bool { return listenerKinds[l.Protocol] != nil }

// RouteKinds returns the kinds of route that can attach, and whether the listener also names others.
func (l GatewayListener) RouteKinds() (kinds []Kind, invalid bool) {
	if l.AllowedRoutes == nil || len(l.AllowedRoutes.Kinds) == 0 {
		return listenerKinds[l.Protocol], false
	}
	for _, k := range l.AllowedRoutes.Kinds {
		if cmp.Or(k.Group, routeGroup) == routeGroup && slices.Contains(listenerKinds[l.Protocol], Kind(k.Kind)) {
			kinds = append(kinds, Kind(k.Kind))
		}
	}
	return kinds, len(kinds) < len(l.AllowedRoutes.Kinds)
}

// Conflict returns the reason of Gateway API's condition Conflicted if traffic cannot be assigned to one of two listeners; empty if it can.
func (l GatewayListener) Conflict(o GatewayListener) string {
	switch {
	case l.Port != o.Port || !l.Supported() || !o.Supported():
	case l.Protocol != o.Protocol && (!l.Encrypted() || !o.Encrypted()), l.Protocol == ListenerTCP:
		return "ProtocolConflict"
	case l.Hostname == o.Hostname:
		return "HostnameConflict"
	}
	return ""
}

const notHostname = "is not a host name: use a lower-case DNS name without a port, or a wildcard such as *.example.org"

func validHostname(name string) bool {
	_, err := netip.ParseAddr(name)
	return err != nil && hostPattern.MatchString(strings.TrimPrefix(name, "*."))
}

// AddressRange parses an IP address or a CIDR range. The result is invalid if the text is neither.
func AddressRange(text string) netip.Prefix {
	if a, err := netip.ParseAddr(text); err == nil && a.Zone() == "" {
		return netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen())
	}
	p, _ := netip.ParsePrefix(text)
	return p.Masked()
}

// AddressRanges returns the valid results of AddressRange, sorted, each once.
func AddressRanges(list []string) []netip.Prefix {
	out := slices.DeleteFunc(mapped(list, AddressRange), func(p netip.Prefix) bool { return !p.IsValid() })
	slices.SortFunc(out, netip.Prefix.Compare)
	return slices.Compact(out)
}

func checkAddresses(c *checker, field string, list []string) {
	for i, text := range list {
		p := AddressRange(text)
		c.failIf(!p.IsValid() || p.Addr().Is4In6(), ".%s[%d]: %q is not an IP address or a CIDR range, such as 192.0.2.0/24", field, i, text)
	}
}
