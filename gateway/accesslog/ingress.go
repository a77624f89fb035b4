package accesslog

import (
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// orGateway separates a route's backend from the name under which an ingress reports requests that have none, such as redirects and 404s.
const orGateway = "~"

// CalledAtIngress is the Listener.Called of an ingress's HTTP listener. own is the SNI of the service GATEWAY-hanse.
func CalledAtIngress(own string) string { return "%ROUTE_NAME%" + orGateway + own }

// Format returns Envoy's expression for the text that Parse reads.
func Format() string { return formatWith(nil) }

// IngressFormat is Format at an ingress. It has the client's address as trusted load balancers state it, without a port. It lacks the SNI and the client's
// certificate, by which a visitor could pose as a workload. service is CalledAtIngress, or empty for TCP.
func IngressFormat(service string) string {
	return formatWith(map[string]string{address: "%DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT%", sni: "", caller: "", called: service})
}

func formatWith(replaced map[string]string) string {
	formats := make([]string, len(Operators))
	for i, o := range Operators {
		var ok bool
		if formats[i], ok = replaced[o.Name]; !ok {
			formats[i] = o.Format
		}
	}
	return strings.Join(formats, Separator)
}

func (s Said) atIngress() bool { return strings.Contains(s[called], orGateway) }

// destination returns the SNI that the listener or route names, and whether that is an ingress's own. The agents' probes, OPTIONS *, have none.
func (s Said) destination() (name string, own bool) {
	name, gateway, ingress := strings.Cut(s.text(called), orGateway)
	if _, _, routed := model.ServedAs(name); routed || !ingress || s[details] == "absolute_path_rejected" {
		return name, false
	}
	return gateway, true
}

// stoppedAtIngress reports whether an ingress has responded without a backend. Envoy counts an external authorizer's denials at the route's cluster.
func (s Said) stoppedAtIngress() bool {
	return s.atIngress() && number(s, status) != 0 && (s.text(cluster) == "" || strings.HasPrefix(s[details], "rbac_") || strings.HasPrefix(s[details], "jwt_authn_"))
}
