//go:build e2ekube

package kube

import (
	"cmp"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject"
	"github.com/hanse-mesh/hanse/e2e/kube/caller"
	"github.com/hanse-mesh/hanse/e2e/kube/images"
	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// clusterSituations change the whole cluster or need its processors, and run one at a time.
var clusterSituations = []situation{
	{"a NetworkPolicy admits one port", mesh.networkPolicy},
	{"a new Service selects a pod with a slow sidecar", mesh.slowSidecar},
	{"1000 simultaneous first connections", mesh.firstConnections},
	{"the label changes 100 times", mesh.flappingLabel},
	{"all agents are killed", mesh.agentsKilled},
	{"ten services migrate under load", mesh.migration},
	{"a restricted pod waits for the DaemonSet", mesh.restricted},
	{"a network that rewrites TTLs needs inbound dedicated", mesh.dedicated},
	{"a scraper of 5000 addresses", mesh.scraper},
}

func (m mesh) networkPolicy(t *testing.T) {
	m.run(t, manifest("networking.k8s.io/v1", "NetworkPolicy", "server", "spec: {podSelector: {matchLabels: {app: server}}, ingress: [{ports: [{port: 8080}]}]}"))
	m.enforcePolicies(t)
	for _, address := range m.server.addresses(t) {
		for _, from := range []pod{m.plain, m.client} {
			m.await(t, func() error {
				return equal("greeting at a blocked port", from.greeting(net.JoinHostPort(address, "3306")), "")
			})
		}
		// A request for the Service may use a connection from before the policy.
		m.client.getByMTLS(t, net.JoinHostPort(address, "8080"))
		m.plain.get(t, net.JoinHostPort(address, "8080"))
	}
	m.client.getByMTLS(t, "server:80")
}

// slowSidecar pauses the server's proxy, but not its Envoy, so that the client learns of a new Service first.
func (m mesh) slowSidecar(t *testing.T) {
	m.run(t, app{name: "slow"}.pod(), "slow")
	awaitResumed := m.stallProxy(t, "slow")
	m.run(t, httpService("slow", "slow"))
	m.plain.awaitServed(t, "slow:80")
	m.client.getByMTLS(t, "--timeout=1m", "slow:80")
	awaitResumed()
	m.pod("slow").delete(t)
}

// stallProxy stops a pod's proxy for four seconds. Its Envoy keeps running, without new configuration.
func (s *stage) stallProxy(t *testing.T, pod string) (awaitResumed func()) {
	pids, err := s.first.Processes(s.ctx, s.namespace, pod, inject.ProxyContainer)
	must(t, err)
	// Process IDs wrap around, so the lowest need not be the parent.
	proxy := slices.DeleteFunc(pids, isEnvoy)[0]
	must(t, syscall.Kill(proxy, syscall.SIGSTOP))
	resumed := make(chan error, 1)
	time.AfterFunc(4*time.Second, func() { resumed <- syscall.Kill(proxy, syscall.SIGCONT) })
	return func() { must(t, <-resumed) }
}

func (m mesh) firstConnections(t *testing.T) {
	for _, count := range []int{1, 50} {
		manifests, addresses := httpServices(fmt.Sprint("first-of-", count), "server", count)
		m.run(t, manifests)
		m.plain.awaitServed(t, addresses...)
		results := m.client.getByMTLS(t, append([]string{fmt.Sprint("--times=", 1000/count), "--concurrency=1000", "--timeout=1m"}, addresses...)...)
		t.Logf("%d connections to %d Services: p50 %v, p99 %v", len(results), count, latency(results, 50), latency(results, 99))
	}
}

func (m mesh) flappingLabel(t *testing.T) {
	t.Run("under load", func(t *testing.T) {
		t.Run("client", func(t *testing.T) {
			t.Parallel()
			m.client.getByMTLS(t, "--times=200", "--interval=50ms", "server:80")
		})
		t.Run("label", func(t *testing.T) {
			t.Parallel()
			for range 100 {
				m.label(t, "")
				m.label(t, capture.ModeEnabled)
				m.label(t, capture.ModeStrict)
			}
		})
	})
	m.plain.awaitRefused(t, "server:80")
	m.label(t, capture.ModeEnabled)
	m.plain.awaitServed(t, "server:80")
}

// killAgents ends the first cluster's agents by SIGKILL, and keeps Kubernetes from replacing them.
func (m mesh) killAgents(t *testing.T) {
	agents, err := m.first.Kube.CoreV1().Pods(systemNamespace).List(m.ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=agent"})
	must(t, err)
	for _, agent := range agents.Items {
		pids, err := m.first.Processes(m.ctx, systemNamespace, agent.Name, "agent")
		must(t, err)
		// A stopped agent does not get to handle the SIGTERM.
		must(t, syscall.Kill(pids[0], syscall.SIGSTOP))
		defer func() { must(t, syscall.Kill(pids[0], syscall.SIGKILL)) }()
	}
	must(t, scaleAgents(m.ctx, 0))
}

func (m mesh) agentsKilled(t *testing.T) {
	m.run(t, app{name: "gated", spec: "schedulingGates: [{name: example.com/gate}]"}.pod())
	m.client.getByMTLS(t, "server:80")
	t.Cleanup(func() { must(t, scaleAgents(m.ctx, 2)) })
	m.killAgents(t)
	m.client.getByMTLS(t, "server:80", "unvisited:80")

	_, err := m.dryRun(app{name: "client"})
	must(t, containing(fmt.Sprint(err), "sidecar.hanse.dev"))
	_, err = m.dryRun(app{name: "client", labels: withoutSidecar})
	must(t, err)
	unlabelled := m.another(t, m.namespace+"-unlabelled", "")
	unlabelled.run(t, app{name: "bystander"}.pod(), "bystander")
	unlabelled.pod("bystander").get(t, "server."+m.namespace+":80")

	// This pod was admitted before, and starts now.
	gated := m.pod("gated")
	_, err = m.first.Kube.CoreV1().Pods(m.namespace).Patch(m.ctx, gated.name, types.MergePatchType, []byte(`{"spec":{"schedulingGates":null}}`), metav1.PatchOptions{})
	must(t, err)
	gated.awaitLog(t, "the application waits for its sidecar")
	must(t, scaleAgents(m.ctx, 2))
	m.run(t, "", "gated")
	gated.getByMTLS(t, "server:80")
	gated.delete(t)
}

// install applies the chart to the first cluster with values, which replaces the agents. A session between two pods must outlast that.
func (m mesh) install(t *testing.T, values string) {
	session := func() { must(t, containing(m.call(t, t.Name(), caller.TCP, "tcp:9003"), string(caller.Answered))) }
	file := filepath.Join(t.TempDir(), "values.yaml")
	must(t, os.WriteFile(file, []byte(values), 0o600))
	session()
	must(t, world.lab.Federation.Join(m.ctx, m.first.Cluster, lab.HanseImage, "--values", file))
	session()
}

// awaitFinding waits until `hanse check` prints some texts.
func (s *stage) awaitFinding(t *testing.T, texts ...string) {
	t.Helper()
	s.await(t, func() error {
		out, _ := world.lab.Federation.CLI(s.ctx, "check", "-o", "json") // It fails if it has findings.
		return containing(string(out), texts...)
	})
}

func (m mesh) restricted(t *testing.T) {
	s := m.another(t, m.namespace+"-restricted", capture.LabelMesh+": strict, pod-security.kubernetes.io/enforce: restricted")
	locked := restrictedApp("locked")
	m.await(t, func() error { return containing(fmt.Sprint(s.apply(s.first, locked.pod())), "injection.capture") })
	m.install(t, "injection: {capture: auto}")
	schedule := func(selector string) {
		daemons := m.first.Kube.AppsV1().DaemonSets("hanse-capture")
		_, err := daemons.Patch(m.ctx, "hanse-capture", types.MergePatchType, []byte(`{"spec":{"template":{"spec":{"nodeSelector":{"absent":`+selector+`}}}}}`), metav1.PatchOptions{})
		must(t, err)
	}
	schedule(`"true"`)
	m.await(t, func() error {
		daemons, err := m.first.Kube.CoreV1().Pods("hanse-capture").List(m.ctx, metav1.ListOptions{})
		return cmp.Or(err, equal("pods of the DaemonSet", len(daemons.Items), 0))
	})
	m.await(t, func() error { return s.apply(s.first, locked.pod()+httpService("locked", "locked")) })
	s.pod("locked").awaitLog(t, "DaemonSet")
	schedule("null")
	s.run(t, "", "locked")
	s.pod("locked").getByMTLS(t, "server."+m.namespace+":80")
	m.client.awaitServed(t, "locked."+s.namespace+":80")
	if failures(m.plain.try(t, "locked."+s.namespace+":80")) == nil {
		t.Error("plain text reached the strict pod")
	}
}

// addRules adds an nftables chain to a node until the test ends.
func (m mesh) addRules(t *testing.T, n *lab.Node, chain string) {
	_, err := n.Run(m.ctx, "nft 'table inet test { chain rules { "+chain+"; }; }'")
	must(t, err)
	t.Cleanup(func() {
		_, err := n.Run(world.ctx, "nft delete table inet test")
		must(t, err)
	})
}

func (m mesh) dedicated(t *testing.T) {
	t.Cleanup(func() { must(t, world.lab.Federation.Join(m.ctx, m.first.Cluster, lab.HanseImage)) })
	// The session that install checks must begin while the mark still arrives.
	must(t, containing(m.call(t, t.Name(), caller.TCP, "tcp:9003"), string(caller.Answered)))
	for _, n := range m.first.Nodes {
		m.addRules(t, n, `type filter hook forward priority 0; oifname "overlay" ip ttl set 64; oifname "overlay" ip6 hoplimit set 64`)
	}
	t.Run("hanse check names the cause", func(t *testing.T) {
		m.client.awaitRefused(t, m.server.addresses(t)[0]+":8080")
		m.awaitFinding(t, "mark-lost", "inbound: dedicated")
	})
	m.install(t, "inbound: dedicated")
	m.client.awaitServed(t, "--times=10", "server:80")
	packets, err := m.first.Nodes[0].Capture(m.ctx, fmt.Sprintf("src %s and tcp dst port %d", m.client.addresses(t)[0], capture.TLSPort), func() {
		m.client.getByMTLS(t, "server:80", m.server.addresses(t)[0]+":8080")
	})
	must(t, err)
	if len(packets) < 100 {
		t.Errorf("the client sent nothing to port %d", capture.TLSPort)
	}
	m.client.get(t, m.peer(0)+":9091", m.peer(1)+":9091")
	m.plain.get(t, "server:80")
	if m.client.greeting("tcp:3306") == "" {
		t.Error("no greeting from a server that speaks first")
	}
}

// The scraped pods exist only in the API server. Their addresses lead to one real pod with the same identity, which accepts only mTLS.
func (m mesh) scraper(t *testing.T) {
	const pods, limit = 2500, 48 // Two addresses each; MiB.
	s := m.another(t, m.namespace+"-fleet", "")
	s.run(t, app{name: "target", labels: capture.LabelMesh + ": strict", spec: onSecondNode}.pod())
	m.run(t, app{name: "scraper", spec: onFirstNode}.pod(), "scraper")
	s.run(t, "", "target")
	scraper, target := m.pod("scraper"), s.pod("target").addresses(t)
	v4, v6 := netip.MustParseAddr("10.101.128.0"), netip.MustParseAddr("fd00:101:0:80::")
	m.addRules(t, m.first.Nodes[0], fmt.Sprintf("type nat hook prerouting priority dstnat; ip daddr %s/18 dnat ip to %s; ip6 daddr %s/64 dnat ip6 to %s", v4, target[0], v6, target[1]))
	var addresses []string
	var writers errgroup.Group
	writers.SetLimit(16)
	for range pods {
		v4, v6 = v4.Next(), v6.Next()
		status := corev1.PodStatus{Phase: corev1.PodRunning, PodIP: v4.String(), PodIPs: []corev1.PodIP{{IP: v4.String()}, {IP: v6.String()}}}
		addresses = append(addresses, netip.AddrPortFrom(v4, 8080).String(), netip.AddrPortFrom(v6, 8080).String())
		writers.Go(func() error { return s.simulatePod("target", status) })
	}
	must(t, writers.Wait())
	_, before := scraper.cost(t, inject.ProxyContainer)
	for round := range 2 {
		begin := time.Now()
		scraper.get(t, append([]string{"--concurrency=32", "--timeout=30s"}, addresses...)...)
		_, after := scraper.cost(t, inject.ProxyContainer)
		t.Logf("round %d took %.0f s; the sidecar has %.1f MiB, and had %.1f MiB before the first", round+1, time.Since(begin).Seconds(), after, before)
		if after > before+limit {
			t.Errorf("the sidecar grew by over %d MiB", limit)
		}
	}
}

// simulatePod creates a captured pod that no node runs.
func (s *stage) simulatePod(account string, status corev1.PodStatus) error {
	pods := s.first.Kube.CoreV1().Pods(s.namespace)
	created, err := pods.Create(s.ctx, &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "at-" + status.PodIP, Labels: map[string]string{capture.LabelSidecar: "simulated"}},
		Spec: corev1.PodSpec{
			SchedulerName: "none", ServiceAccountName: account, AutomountServiceAccountToken: new(false), Containers: []corev1.Container{{Name: "app", Image: images.Pause}},
		},
	}, metav1.CreateOptions{})
	if err != nil {
		return err
	}
	created.Status = status
	_, err = pods.UpdateStatus(s.ctx, created, metav1.UpdateOptions{})
	return err
}
