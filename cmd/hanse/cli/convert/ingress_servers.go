package convert

import (
	"cmp"
	"fmt"
	"path"
	"reflect"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
)

// server is one host of a server of an Istio Gateway.
type server struct {
	*node
	// namespace is that of the VirtualServices that may bind to it, or *.
	namespace, host string
	port            int32
	// listener is the name of its listener. HTTP servers share one for each port, and their routes have the host names.
	listener  string
	protocol  string
	redirects bool
}

var listenerProtocols = map[string]string{
	"HTTP": policy.ListenerHTTP, "HTTP2": policy.ListenerHTTP, "GRPC": policy.ListenerHTTP, "GRPC-WEB": policy.ListenerHTTP,
	"HTTPS": policy.ListenerHTTPS, "TLS": policy.ListenerTLS, "TCP": policy.ListenerTCP, "MONGO": policy.ListenerTCP,
}

func (in *ingress) addServer(n *node) {
	l := policy.GatewayListener{Port: n.get("port", "number").port(), Protocol: listenerProtocols[strings.ToUpper(n.get("port", "protocol").text())]}
	n.get("name").text()
	n.get("port", "name").text()
	// The pods' own port is not part of the Gateway's address.
	n.get("port", "targetPort").text()
	redirects := n.get("tls", "httpsRedirect").truth() && l.Protocol == policy.ListenerHTTP
	if l.Protocol == "" || l.Encrypted() && !in.secure(&l, n.get("tls")) || !l.Encrypted() && n.get("tls", "mode").given() {
		n.drop(Omitted, "its protocol or TLS mode has no equivalent")
		return
	}
	for _, host := range n.get("hosts").items() {
		s := server{node: n, namespace: policy.Any, host: strings.ToLower(host.text()), port: l.Port, protocol: l.Protocol, redirects: redirects}
		if namespace, name, limited := strings.Cut(s.host, "/"); limited {
			s.namespace, s.host = strings.Replace(namespace, ".", n.of.namespace, 1), name
		}
		if l.Name, l.Hostname = fmt.Sprint(strings.ToLower(l.Protocol), "-", l.Port), ""; l.Encrypted() && s.host != policy.Any {
			l.Name, l.Hostname = l.Name+"-"+asName(strings.Replace(s.host, policy.Any, "any", 1)), s.host
		}
		if err := in.addListener(l); err != nil {
			host.drop(Omitted, "%v", err)
			continue
		}
		s.listener = l.Name
		in.servers = append(in.servers, s)
	}
}

// addListener adds a listener unless the ingress has it. Like Istio, it keeps the first of two that conflict.
func (in *ingress) addListener(l policy.GatewayListener) error {
	if slices.ContainsFunc(in.listeners, func(o policy.GatewayListener) bool { return reflect.DeepEqual(o, l) }) {
		return nil
	}
	all := append(slices.Clone(in.listeners), l)
	err := invalid(policy.Gateway{Name: "trial", Spec: policy.GatewaySpec{Namespace: in.Namespace, Listeners: all}})
	if err == nil {
		in.listeners = all
	}
	return err
}

// secure completes a listener that clients connect to with TLS; false if its mode cannot be converted.
func (in *ingress) secure(l *policy.GatewayListener, tls *node) bool {
	// Passthrough is the zero value in Istio's API.
	mode, credential := cmp.Or(tls.get("mode").text(), "PASSTHROUGH"), tls.get("credentialName")
	switch mode {
	case "PASSTHROUGH":
		l.Protocol, l.TLS = policy.ListenerTLS, &policy.GatewayListenerTLS{Mode: policy.TLSPassthrough}
		return true
	case "SIMPLE":
	case "MUTUAL":
		if first := in.clientCAs[l.Port]; first != nil && first.text() != credential.text() {
			credential.note(Looser, "the port also accepts the clients of %s, because it has one list of CAs", first.text())
		}
		in.clientCAs[l.Port] = cmp.Or(in.clientCAs[l.Port], credential)
		tls.get("mode").note(Stricter, "connections are closed until the ConfigMap %s/%s-cacert has the clients' CA in ca.crt", in.Namespace, in.clientCAs[l.Port].text())
	default:
		return false
	}
	names := filter(append(tls.get("credentialNames").texts(), credential.text()), func(name string) bool { return name != "" })
	if file := tls.get("serverCertificate"); len(names) == 0 && file.given() {
		names = []string{"istio-" + asName(path.Base(path.Dir(file.text())))}
		tls.get("privateKey").text()
		file.note(Differs, "files are not mounted: the listener uses the Secret %s/%s", in.Namespace, names[0])
	}
	l.TLS = &policy.GatewayListenerTLS{CertificateRefs: mapped(names, func(name string) policy.CertificateReference { return policy.CertificateReference{Name: name} })}
	// Hanse accepts TLS 1.2 and 1.3.
	if least := tls.get("minProtocolVersion"); !slices.Contains([]string{"", "TLS_AUTO", "TLSV1_2"}, least.text()) {
		least.note(map[bool]Effect{true: Looser, false: Differs}[least.text() == "TLSV1_3"], "the listener accepts TLS 1.2 and 1.3")
	}
	tls.dropRest(Looser)
	return true
}
