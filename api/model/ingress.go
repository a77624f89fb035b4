package model

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
)

// IngressControllerAccount is the service account, in SystemNamespace, from which ingress pods accept their keys.
const IngressControllerAccount = "ingress-controller"

// WorkloadIngress holds the settings of a proxy that serves a Gateway of its own namespace.
type WorkloadIngress struct {
	// Gateway is the Gateway's name.
	Gateway string `json:"gateway"`
	// Bind is the IP address of all listeners; "::" accepts both families.
	Bind string `json:"bind"`
	// Advertise is the IP address or host name at which clients reach the proxy. It is empty in Kubernetes, where the Gateway's Service has the addresses.
	Advertise string `json:"advertise,omitempty"`
}

// IngressGateway returns the Gateway that the workload serves; zero if it is no ingress.
func (w Workload) IngressGateway() ServiceKey {
	if w.Ingress == nil {
		return ServiceKey{}
	}
	return ServiceKey{Namespace: w.Namespace, Name: w.Ingress.Gateway}
}

// IngressAccount returns the service account of a Gateway's proxies. In Kubernetes, it also names their Deployment and Service.
// Where GATEWAY-hanse is not a valid Service name, the result ends in a hash, and so differs from that of every ordinary name.
func IngressAccount(gateway string) string {
	if name := gateway + "-hanse"; ValidateLabel("name", name) == nil && name[0] >= 'a' {
		return name
	}
	sum := sha256.Sum256([]byte(gateway))
	stem := cmp.Or(strings.TrimLeft(strings.ReplaceAll(gateway, ".", "-"), "-0123456789"), "gateway")
	return fmt.Sprintf("%.40s-hanse-%x", stem, sum[:8])
}

// IngressCaller returns the name of a Gateway's proxies as a client in request counts: NAMESPACE/ingress/NAME.
func IngressCaller(gateway ServiceKey) string { return gateway.Namespace + "/ingress/" + gateway.Name }

// IsIngressCaller reports whether a name is a result of IngressCaller.
func IsIngressCaller(name string) bool { return strings.Contains(name, "/ingress/") }

var gatewayName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9.]{0,251}[a-z0-9])?$`)

// ParseGateway parses NAMESPACE/NAME of a Gateway. As in Kubernetes, the name may have dots and up to 253 characters.
func ParseGateway(text string) (ServiceKey, error) {
	namespace, name, _ := strings.Cut(text, "/")
	if ValidateLabel("namespace", namespace) != nil || !gatewayName.MatchString(name) {
		return ServiceKey{}, fmt.Errorf("%.80q does not name a Gateway: specify NAMESPACE/NAME in lower case, for example shop/public", text)
	}
	return ServiceKey{Namespace: namespace, Name: name}, nil
}
