//go:build e2ekube

package kube

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// deploy starts a server with and one without a sidecar in each cluster, an ingress, and the clients.
func (p *controlPlane) deploy() {
	t := p.t
	p.tenant = p.another(t, "tenant", "")
	p.installGatewayAPI(t)
	must(t, world.lab.Federation.Join(p.ctx, p.first.Cluster, lab.HanseImage,
		"--ingress", "--egress-namespace", p.tenant.namespace))
	p.label(t, capture.ModeEnabled)
	p.expectInjection(t)
	var hosts []string
	for _, m := range p.members {
		hosts = append(hosts, p.serve(m, "injected-"+m.Name, ""), p.serve(m, "plain-"+m.Name, withoutSidecar))
	}
	guarded := p.serve(p.second, "guarded", withoutSidecar) + ":80"
	must(t, p.applyDocuments(fmt.Sprintf("{kind: AuthorizationPolicy, name: %s, spec: {action: Allow, "+
		"target: {namespaces: [%[1]s], services: [guarded]}, rules: [{from: [{namespaces: [%s]}]}]}}",
		p.namespace, p.tenant.namespace)))
	p.run(t, gatewayManifest("Gateway", "public",
		"gatewayClassName: hanse, listeners: [{name: http, port: 80, protocol: HTTP}]")+
		gatewayManifest("HTTPRoute", "public", `parentRefs: [{name: public}], rules: [
  {matches: [{path: {value: /near}}], backendRefs: [{name: injected-c1, port: 80}]},
  {matches: [{path: {value: /far}}], backendRefs: [{IMPORT, name: injected-c2, port: 80}]}]`))
	ingress, local := p.publicAddress(t)+":80", "injected-c1."+p.namespace+".svc.cluster.local."
	public := slices.Concat(posts(ingress, "/near"), posts(ingress, "/far"))
	p.clients = []podClient{
		{name: "meshed", in: p.first, calls: postsAndLines(slices.Concat(hosts, []string{local})...)},
		{name: "plain", in: p.first, calls: postsAndLines(hosts...)},
		{name: "tenant", in: p.first, calls: append(postsAndLines(hosts...), posts(guarded, "/")...), guarded: guarded},
		{name: "far", in: p.second, calls: append(postsAndLines(hosts[:2]...), public...)},
	}
	p.clients[0].ip = p.startCaller(t, p.first, "meshed", "")
	p.clients[1].ip = p.startCaller(t, p.first, "plain", withoutSidecar)
	p.clients[2].ip = p.tenant.startCaller(t, p.first, "tenant", "")
	p.clients[3].ip = p.startCaller(t, p.second, "far", withoutSidecar)
	must(t, p.awaitRollouts(p.first))
	p.recoverFrom(nil)
}

// serve starts and exports a server of HTTP and lines, and returns its name for all clusters.
func (p *controlPlane) serve(m *member, name, labels string) string {
	server := app{
		name: name, labels: labels, script: serveHTTP + " --tcp=:8081",
		container: "readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 5, timeoutSeconds: 20}",
	}
	service := manifest("v1", "Service", name, "spec: {selector: {app: "+name+"}, "+
		"ports: [{name: http, port: 80, targetPort: 8080}, {name: tcp, port: 81, targetPort: 8081}]}")
	must(p.t, p.apply(m, server.pod()+service), p.exportNamed(m, name))
	return name + "." + p.namespace + ".svc.clusterset.local."
}

// startCaller starts a pod that makes the calls that it is sent, and returns its IPv4 address.
func (s *stage) startCaller(t *testing.T, m *member, name, labels string) string {
	pod := app{name: name, labels: labels, script: "exec /sample caller --listen=:8090"}.pod()
	must(t, s.apply(m, pod), s.awaitReady(m, name))
	return s.addressesOf(t, m, name)[0]
}

// proxyPods returns a cluster's pods with a proxy, by names that are the same in every run.
func (p *controlPlane) proxyPods(m *member) map[string]corev1.Pod {
	pods, counts := map[string]corev1.Pod{}, map[string]int{}
	for _, namespace := range []string{systemNamespace, p.namespace} {
		for _, pod := range fixture.Must(m.Kube.CoreV1().Pods(namespace).List(p.ctx, metav1.ListOptions{})).Items {
			proxied := slices.ContainsFunc(slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers),
				func(c corev1.Container) bool { return slices.Contains(slices.Concat(c.Command, c.Args), "proxy") })
			if !proxied || pod.DeletionTimestamp != nil {
				continue
			}
			kind := strings.Replace(pod.Spec.ServiceAccountName, "egress-"+p.tenant.namespace, "tenant-egress", 1)
			counts[kind]++
			pods[fmt.Sprint(kind, "-", counts[kind])] = pod
		}
	}
	return pods
}

// proxyLinks returns the links between a cluster's agent and each of its proxies.
func (p *controlPlane) proxyLinks(m *member) (links []link) {
	pods := p.proxyPods(m)
	for _, name := range slices.Sorted(maps.Keys(pods)) {
		l := linkTo(name)
		for _, address := range pods[name].Status.PodIPs {
			l.peers = append(l.peers, address.IP)
		}
		links = append(links, l)
	}
	return links
}
