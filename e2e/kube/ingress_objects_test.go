//go:build e2ekube

package kube

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"
)

const ingressClass = `---
{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: hanse}, spec: {controller: hanse.dev/ingress,
  parameters: {apiGroup: gateway.networking.k8s.io, kind: Gateway, name: public, scope: Namespace, namespace: NAMESPACE}}}
`

// ingressManifest returns an Ingress. Each rule is "HOST TYPE PATH SERVICE".
func ingressManifest(name, annotations, spec string, rules ...string) string {
	for i, r := range rules {
		f := strings.Fields(r)
		rules[i] = fmt.Sprintf("{host: '%s', http: {paths: [{pathType: %s, path: %s, backend: {service: {name: %s, port: {name: http}}}}]}}", f[0], f[1], f[2], f[3])
	}
	return fmt.Sprintf("---\n{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {name: %s, namespace: NAMESPACE, annotations: {%s}}, spec: {rules: [%s], %s}}\n",
		name, annotations, strings.Join(rules, ", "), spec)
}

// Ingress objects are served by the path and host rules of Kubernetes' specification, with their certificates, statuses and Events.
func TestIngressObjects(t *testing.T) {
	s := ingressStage(t, 10*time.Minute)
	must(t, s.apply(s.second, app{name: "visitor", labels: withoutSidecar}.pod()))
	chain, key, err := cert.GenerateSelfSignedCertKey("secure.test", nil, nil)
	must(t, err)
	const own = "ingressClassName: hanse"
	s.run(t, app{name: "a", labels: withoutSidecar}.pod()+httpService("a", "a")+app{name: "b", labels: withoutSidecar}.pod()+httpService("b", "b")+
		gatewayManifest("Gateway", "public", "gatewayClassName: hanse, listeners: [{name: http, port: 80, protocol: HTTP}]")+ingressClass+
		manifest("v1", "Secret", "secure", fmt.Sprintf("type: kubernetes.io/tls, stringData: {tls.crt: %q, tls.key: %q}", chain, key))+
		ingressManifest("paths", "", own, "exact.test Exact /foo a", "slash.test Exact /foo/ a", "prefix.test Prefix /aaa/bbb/ a", "prefix.test Prefix /aaa b",
			"mixed.test Prefix /foo b", "mixed.test Exact /foo a", "*.wild.test Prefix / a")+
		ingressManifest("secure", "kubernetes.io/ingress.class: hanse", "tls: [{hosts: [secure.test], secretName: secure}]", "secure.test Prefix / b")+
		ingressManifest("snippet", "nginx.ingress.kubernetes.io/configuration-snippet: 'deny all;'", own, "prefix.test Prefix /aaa/closed a")+
		ingressManifest("other", "", "ingressClassName: other", "other.test Prefix / a")+ingressManifest("none", "", "", "none.test Prefix / a"))
	t.Cleanup(func() {
		must(t, s.first.Kube.NetworkingV1().IngressClasses().Delete(world.ctx, "hanse", metav1.DeleteOptions{}))
	})
	address, visitor := s.publicAddress(t), (&stage{ctx: s.ctx, namespace: s.namespace, first: s.second}).pod("visitor")
	const a, b, none = `"instance":"a"`, `"instance":"b"`, "404 Not Found"
	for _, c := range [][3]string{
		{"exact.test", "/foo", a}, {"exact.test", "/foo/", none}, {"exact.test", "/FOO", none}, {"slash.test", "/foo/", a}, {"slash.test", "/foo", none},
		{"prefix.test", "/aaa/bbb", a}, {"prefix.test", "/aaa/bbb/ccc", a}, {"prefix.test", "/aaa/bbbxyz", b}, {"prefix.test", "/aaaccc", none},
		{"mixed.test", "/foo", a}, {"mixed.test", "/foo/", b}, {"bar.wild.test", "/", a}, {"baz.bar.wild.test", "/", none}, {"wild.test", "/", none},
		{"prefix.test", "/aaa/closed", "500 Internal"}, {"other.test", "/", none}, {"none.test", "/", none}, {"secure.test", "/", "308"},
	} {
		visitor.awaitResponse(t, c[2], "-H", "Host: "+c[0], address+c[1])
	}
	visitor.sh(t, "echo '"+string(chain)+"' >/tmp/roots")
	visitor.awaitResponse(t, b, "--cacert", "/tmp/roots", "--resolve", "secure.test:443:"+address, "https://secure.test/")
	s.await(t, func() error {
		list, err := s.first.Kube.NetworkingV1().Ingresses(s.namespace).List(s.ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		return equal("Ingresses with the address", strings.Count(fmt.Sprint(list.Items), address), 3)
	})
	s.await(t, func() error {
		list, err := s.first.Kube.CoreV1().Events(s.namespace).List(s.ctx, metav1.ListOptions{FieldSelector: "involvedObject.name=snippet"})
		if err != nil {
			return err
		}
		return containing(fmt.Sprint(list.Items), `configuration-snippet has the directive "deny"`)
	})
	s.run(t, ingressManifest("default", "", own+", defaultBackend: {service: {name: b, port: {number: 80}}}"))
	visitor.awaitResponse(t, b, "-H", "Host: exact.test", address+"/other")
}
