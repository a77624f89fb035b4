//go:build e2ekube

package kube

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// defaultDeny allows a namespace's pods to reach only each other and the cluster's DNS.
var defaultDeny = manifest("networking.k8s.io/v1", "NetworkPolicy", "default-deny", `spec: {podSelector: {},
  policyTypes: [Ingress, Egress], ingress: [{from: [{podSelector: {}}]}],
  egress: [{to: [{podSelector: {}}]}, {ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]}]}`)

// configure sets the chart values of the first clusters.
func (s *stage) configure(t *testing.T, values ...string) {
	t.Helper()
	byCluster := map[*lab.Cluster]string{}
	for i, text := range values {
		byCluster[s.members[i].Cluster] = text
	}
	must(t, world.lab.Configure(s.ctx, byCluster, os.Stderr))
}

// labelWarnings returns the API server's warnings for a dry run of labelling the namespace in the first cluster.
func (s *stage) labelWarnings(t *testing.T) (texts []string) {
	patch := fmt.Appendf(nil, `{"metadata":{"labels":{%q:%q}}}`, capture.LabelMesh, capture.ModeEnabled)
	result := s.first.Kube.CoreV1().RESTClient().Patch(types.MergePatchType).Resource("namespaces").Name(s.namespace).
		Param("dryRun", metav1.DryRunAll).Body(patch).Do(s.ctx)
	must(t, result.Error())
	for _, w := range result.Warnings() {
		texts = append(texts, w.Text)
	}
	return texts
}

// awaitNoFinding waits until `hanse check` no longer prints a text.
func (s *stage) awaitNoFinding(t *testing.T, text string) {
	t.Helper()
	s.await(t, func() error {
		out, _ := world.lab.Federation.CLI(s.ctx, "check", "-o", "json") // It fails if it has findings.
		gone := suite.Expect(!strings.Contains(string(out), text), "want no %q in:\n%s", text, out)
		return cmp.Or(containing(string(out), `"findings"`), gone)
	})
}

// Before an outage, `hanse check` names each end at which a failover would be denied. During one, requests fail for as
// long as either finding lasts.
func TestNetworkPoliciesThatDenyFailover(t *testing.T) {
	const outbound, inbound = "requests of client in namespace isolated", "other clusters cannot fail over to web"
	s := optionalStage(t, "HANSE_KUBE_ROUTER", "e2e-networkpolicies", 15*time.Minute).
		another(t, "isolated", capture.LabelMesh+": enabled")
	s.enforcePolicies(t)
	toAgent := manifest("networking.k8s.io/v1", "NetworkPolicy", "agent",
		"spec: {podSelector: {}, policyTypes: [Egress], egress: [{ports: [{port: 7710}]}]}")
	for _, m := range s.members {
		must(t, s.apply(m, defaultDeny+toAgent+app{name: "web"}.pod()+httpService("web", "web")))
		must(t, s.exportNamed(m, "web"), s.awaitReady(m, "web"))
	}
	s.run(t, app{name: "client"}.pod(), "client")
	client := s.pod("client")
	client.awaitServed(t, "web:80")
	s.awaitFinding(t, outbound, inbound, "namespace/c2/isolated")

	const allowed, denied = "networkPolicy: {enabled: true, namespaces: [isolated]}", "networkPolicy: {enabled: false}"
	t.Cleanup(func() { s.configure(t, denied, denied) })
	s.pod("web").delete(t)
	client.awaitRefused(t, "web:80")
	for _, step := range []struct{ first, second, cleared string }{
		{first: denied, second: allowed, cleared: "namespace/c2/isolated"},
		{first: allowed, second: denied, cleared: outbound},
	} {
		// The server's cluster changes first, so that both ends are never open at once.
		s.configure(t, denied, step.second)
		s.configure(t, step.first)
		s.awaitNoFinding(t, step.cleared)
		s.awaitFinding(t, "failover-denied")
		must(t, suite.Expect(client.try(t, "web:80")[0].Err != "", "a request succeeds despite the finding: %+v", step))
	}
	s.configure(t, allowed, allowed)
	s.awaitNoFinding(t, "failover-denied")
	client.awaitServed(t, "--times=20", "web:80")
}

// On two nodes, agents in the host's network inject and configure sidecars under default deny, also after a rollout.
func TestMeshWithAgentsInTheHostNetwork(t *testing.T) {
	s := meshStage(t, 15*time.Minute).another(t, "host-network", capture.LabelMesh+": enabled")
	s.enforcePolicies(t)
	s.configure(t, "{agent: {hostNetwork: true}, networkPolicy: {enabled: true, namespaces: [host-network]}}")
	t.Cleanup(func() { s.configure(t, "{agent: {hostNetwork: false}, networkPolicy: {enabled: false}}") })
	for _, p := range s.rollOut(t, "agent") {
		must(t, equal("address of "+p.Name, p.Status.PodIP, p.Status.HostIP))
	}
	s.expectInjection(t)
	var manifests string
	for i, name := range []string{"client", "web"} {
		manifests += app{name: name, spec: "nodeName: " + s.first.Nodes[i].Name}.pod()
	}
	s.run(t, defaultDeny+manifests+httpService("web", "web"), "client", "web")
	s.pod("client").awaitServed(t, "web:80")
	s.pod("client").getByMTLS(t, "--times=20", "web:80")
}

// Replicas end a rollout on different nodes, also if those have no zone and one of them is much busier.
func TestMeshReplicasStaySpread(t *testing.T) {
	s := meshStage(t, 15*time.Minute)
	nodes := s.first.Kube.CoreV1().Nodes()
	setZone := func(value string) {
		patch := fmt.Appendf(nil, `{"metadata":{"labels":{%q:%s}}}`, corev1.LabelTopologyZone, value)
		for _, n := range s.first.Nodes {
			_, err := nodes.Patch(s.ctx, n.Name, types.MergePatchType, patch, metav1.PatchOptions{})
			must(t, err)
		}
	}
	setZone("null")
	t.Cleanup(func() { setZone(brief(s.first.Region + "-a")) })
	busy, err := nodes.Get(s.ctx, s.first.Nodes[1].Name, metav1.GetOptions{})
	must(t, err)
	half := fmt.Sprintf("resources: {requests: {memory: %d}}", busy.Status.Allocatable.Memory().Value()/2)
	s.run(t, app{name: "ballast", spec: "nodeName: " + busy.Name, container: half}.pod(), "ballast")
	for _, component := range []string{"dns", "egress"} {
		if pods := s.rollOut(t, component); pods[0].Spec.NodeName == pods[1].Spec.NodeName {
			t.Errorf("both %s pods are on %s", component, pods[0].Spec.NodeName)
		}
	}
}

// rollOut restarts one of Hanse's Deployments in the first cluster, and returns its new pods.
func (s *stage) rollOut(t *testing.T, component string) []corev1.Pod {
	must(t, s.first.restart(s.ctx, systemNamespace, "hanse-"+component))
	must(t, (&stage{ctx: s.ctx, namespace: systemNamespace}).awaitRollouts(s.first))
	selector := metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=" + component}
	pods, err := s.first.Kube.CoreV1().Pods(systemNamespace).List(s.ctx, selector)
	must(t, err)
	return pods.Items
}
