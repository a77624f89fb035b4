//go:build e2ekube

package kube

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// labelEvent is a change to an application whose Services select the pod blue. The pod green is ready, and not selected.
type labelEvent struct {
	name string
	do   func(*side, *testing.T)
	// ready are the endpoints afterwards, and lasts tells whether open connections continue without the label.
	ready string
	lasts bool
}

var labelEvents = []labelEvent{
	{"scale", func(s *side, t *testing.T) { s.selectPod(t, "green", "yes") }, "blue green", true},
	{"relabel", (*side).relabel, "green", true},
	{"deselect", func(s *side, t *testing.T) { s.selectPod(t, "blue", "no") }, "", true},
	{"new-service", func(s *side, t *testing.T) {
		s.run(t, httpService("a-version", "blue"))
		s.pod("client").awaitServed(t, "a-version:80")
	}, "blue", true},
	{"roll", func(s *side, t *testing.T) { s.run(t, s.colour("red", "yes"), "red"); s.pod("blue").delete(t) }, "red", false},
	{"evict", (*side).evict, "green", false},
	{"crash", func(s *side, t *testing.T) { s.kill(t, "app") }, "blue", false},
	{"crash-loop", func(s *side, t *testing.T) { s.pod("blue").sh(t, ": >/state/broken"); s.kill(t, "app") }, "", false},
	// The control has no sidecar: for clients, its end must be no worse than that of the application.
	{"sidecar-killed", func(s *side, t *testing.T) {
		s.kill(t, map[bool]string{true: inject.ProxyContainer, false: "app"}[s.labelled])
	}, "blue", false},
	// With cgroup v1, the OOM killer ends only the container's largest process.
	{"envoy-killed", (*side).killEnvoy, "blue", false},
	{"slow-client", (*side).relabelWithSlowClient, "green", true},
}

// servicesPerEvent is the number of generated Services, whose selectors overlap. Each Service under each event is a scenario.
const servicesPerEvent = 12

// Clients see the same outcomes in a strict namespace as in one without the label.
func TestLabelDoesNoHarm(t *testing.T) {
	base := labStage(t, 30*time.Minute)
	for seed, e := range labelEvents {
		t.Run(e.name, func(t *testing.T) {
			application, services := generate(uint64(seed))
			control, labelled := &side{stage: base.another(t, "plain-"+e.name, "")}, &side{stage: base.another(t, "strict-"+e.name, capture.LabelMesh+": strict"), labelled: true}
			labelled.expectInjection(t)
			sides := []*side{control, labelled}
			for _, s := range sides {
				s.application = application
				s.run(t, services+s.colour("blue", "yes")+s.colour("green", "no")+app{name: "client", spec: onFirstNode}.pod())
			}
			before := sameOutcomes(t, control, labelled, "blue", "blue", "green", "client")
			for _, address := range control.pod("green").addresses(t) {
				// The first connection to a server outside the mesh fails in connect(), so that a client tries its next host.
				if _, err := labelled.client.open(target{address: net.JoinHostPort(address, "5432")}, time.Minute); !errors.Is(err, syscall.ECONNREFUSED) {
					t.Errorf("a closed port of %s: %v", address, err)
				}
			}
			if e.lasts && e.ready != "" {
				labelled.expectNoFailure(t)
			}
			for _, s := range sides {
				s.holdAll(t, before)
				e.do(s, t)
			}
			after := sameOutcomes(t, control, labelled, e.ready)
			for _, s := range sides {
				s.expectHeld(t, e.lasts)
			}
			labelled.expectFindings(t, e.name == "crash-loop", e.lasts && !slices.Contains(slices.Collect(maps.Values(after)), failure))
			t.Logf("%d Services, %d addresses, %d held connections", servicesPerEvent, len(after), len(labelled.held))
		})
	}
}

// colour returns a pod of the application. Blue is on the client's node, and the others are on the last one.
func (s *side) colour(name, selected string) string {
	node := onFirstNode
	if name != "blue" && cmp.Or(os.Getenv("NODES"), "1") != "1" {
		node = onSecondNode
	}
	a := s.application
	a.name, a.labels, a.spec = name, "selected: '"+selected+"'", node+"volumes: [{name: state, emptyDir: {}}]"
	return a.pod()
}

// generate returns an application, and Services for it.
func generate(seed uint64) (a app, services string) {
	random := rand.New(rand.NewPCG(seed, 0)) //nolint:gosec // It must repeat.
	pick := func(options ...string) string { return options[random.IntN(len(options))] }
	for i := range servicesPerEvent {
		kind := pick("type: ClusterIP", "clusterIP: None", "type: NodePort", "type: LoadBalancer", "type: NodePort, externalTrafficPolicy: Local")
		services += manifest("v1", "Service", fmt.Sprint("s", i), fmt.Sprintf(
			"spec: {selector: {selected: 'yes'}, %s, sessionAffinity: %s, internalTrafficPolicy: %s, ports: [{%s, port: %s, targetPort: %s}, {name: %s, port: 7000}]}",
			kind, pick("None", "None", "ClientIP"), pick("Cluster", "Cluster", "Cluster", "Local"), pick("name: http", "name: web", "name: api, appProtocol: http"),
			pick("80", "8080"), pick("8080", "main"), pick("tcp", "lines")))
	}
	host := pick("", "[$POD_IP]")
	a.script = fmt.Sprintf("set -f; [ ! -e /state/broken ] && %s --http=%s:8080 --tcp=%[2]s:7000", serveHTTP, host)
	a.container = fmt.Sprintf("volumeMounts: [{name: state, mountPath: /state}], ports: [{name: main, containerPort: 8080}], "+
		"env: [{name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}], readinessProbe: {%s, periodSeconds: 1, timeoutSeconds: 10}, %s",
		pick("httpGet: {path: /healthz, port: 8080}", "httpGet: {path: /healthz, port: main}", "tcpSocket: {port: 7000}"),
		pick("", "lifecycle: {preStop: {httpGet: {path: /healthz, port: 8080}}}", "startupProbe: {tcpSocket: {port: main}, periodSeconds: 1, failureThreshold: 300}"))
	return a, services
}

// side is one of the two namespaces.
type side struct {
	*stage
	labelled    bool
	application app
	client      visitor
	targets     map[string]target
	held        map[string]*visit
}

func (s *side) selectPod(t *testing.T, name, value string) {
	_, err := s.first.Kube.CoreV1().Pods(s.namespace).Patch(s.ctx, name, types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"labels":{"selected":%q}}}`, value), metav1.PatchOptions{})
	must(t, err)
}

func (s *side) relabel(t *testing.T) {
	s.selectPod(t, "green", "yes")
	s.selectPod(t, "blue", "no")
}

// relabelWithSlowClient keeps green's identity from the client's Envoy for longer than green needs to get ready.
func (s *side) relabelWithSlowClient(t *testing.T) {
	if s.labelled {
		defer s.stallProxy(t, "client")()
	}
	s.relabel(t)
}

// evict does to blue what a node drain does.
func (s *side) evict(t *testing.T) {
	must(t, s.first.Kube.CoreV1().Pods(s.namespace).EvictV1(s.ctx, &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Name: "blue", Namespace: s.namespace}}))
	s.selectPod(t, "green", "yes")
}

// kill ends a container of blue as the OOM killer does.
func (s *side) kill(t *testing.T, container string) {
	pids, err := s.first.Processes(s.ctx, s.namespace, "blue", container)
	must(t, err)
	for _, pid := range pids {
		_ = syscall.Kill(pid, syscall.SIGKILL)
	}
}

// killEnvoy ends the Envoy of blue, or the application in the control.
func (s *side) killEnvoy(t *testing.T) {
	if !s.labelled {
		s.kill(t, "app")
		return
	}
	pids, err := s.first.Processes(s.ctx, s.namespace, "blue", inject.ProxyContainer)
	must(t, err)
	for _, pid := range pids {
		if isEnvoy(pid) {
			must(t, syscall.Kill(pid, syscall.SIGKILL))
			return
		}
	}
	t.Fatal("the sidecar has no Envoy")
}

func isEnvoy(pid int) bool {
	name, _ := os.ReadFile(fmt.Sprint("/proc/", pid, "/comm"))
	return string(name) == "envoy\n"
}

// findTargets lists the addresses of all Services, once they have the ready pods as their endpoints.
func (s *side) findTargets(t *testing.T, ready string) (err error) {
	s.targets = map[string]target{}
	node := s.pod("client").object(t).Status.HostIP
	services, err := s.first.Kube.CoreV1().Services(s.namespace).List(s.ctx, metav1.ListOptions{})
	must(t, err)
	for _, service := range services.Items {
		pods, spec := s.endpoints(t, service.Name), service.Spec
		err = cmp.Or(err, equal("endpoints of "+service.Name, strings.Join(slices.Sorted(maps.Keys(pods)), " "), ready),
			equal("load balancer of "+service.Name, len(service.Status.LoadBalancer.Ingress) > 0, spec.Type == corev1.ServiceTypeLoadBalancer))
		for _, p := range spec.Ports {
			own := map[bool]int32{true: 7000, false: 8080}[p.Port == 7000]
			add := func(kind, host string, port int32) {
				name := fmt.Sprintf("%s:%s by %s (affinity %s, internal %s, external %s)", service.Name, p.Name, kind, spec.SessionAffinity, *spec.InternalTrafficPolicy, spec.ExternalTrafficPolicy)
				s.targets[name] = target{net.JoinHostPort(host, fmt.Sprint(port)), own == 8080}
			}
			if spec.ClusterIP == corev1.ClusterIPNone {
				for name, address := range pods {
					add(name, address, own)
				}
				continue
			}
			if add("cluster IP", spec.ClusterIP, p.Port); p.NodePort != 0 {
				add("node port", node, p.NodePort)
			}
			for _, balancer := range service.Status.LoadBalancer.Ingress {
				add("load balancer", balancer.IP, p.Port)
			}
		}
	}
	return err
}

// endpoints returns the addresses of a Service's ready pods, by name.
func (s *side) endpoints(t *testing.T, service string) map[string]string {
	list, err := s.first.Kube.DiscoveryV1().EndpointSlices(s.namespace).List(s.ctx, metav1.ListOptions{LabelSelector: "kubernetes.io/service-name=" + service})
	must(t, err)
	out := map[string]string{}
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			if *e.Conditions.Ready {
				out[e.TargetRef.Name] = e.Addresses[0]
			}
		}
	}
	return out
}

func (s *side) outcomes() map[string]string {
	var mu sync.Mutex
	var all sync.WaitGroup
	out := map[string]string{}
	for name, w := range s.targets {
		all.Go(func() {
			got := s.client.servers(w)
			mu.Lock()
			defer mu.Unlock()
			out[name] = got
		})
	}
	all.Wait()
	return out
}

// sameOutcomes waits for some pods, until the control reaches just the ready ones, and until the labelled side does the same at every address.
func sameOutcomes(t *testing.T, control, labelled *side, ready string, pods ...string) (want map[string]string) {
	for _, s := range []*side{control, labelled} {
		s.run(t, "", pods...)
		s.client = s.pod("client").visitor(t)
		s.await(t, func() error { return s.findTargets(t, ready) })
	}
	control.await(t, func() (err error) {
		var reached []string
		want = control.outcomes()
		for name, got := range labelled.outcomes() {
			if err = errors.Join(err, equal(name, got, want[name])); want[name] != failure || !strings.Contains(name, "Local") {
				reached = append(reached, strings.Fields(want[name])...)
			}
		}
		slices.Sort(reached)
		return errors.Join(err, equal("pods of the control", strings.Join(slices.Compact(reached), " "), cmp.Or(ready, failure)))
	})
	return want
}

// expectNoFailure connects to the Services whose pods the sidecar picks, until the test ends.
func (s *side) expectNoFailure(t *testing.T) {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	client := s.client
	for name, w := range s.targets {
		if !strings.Contains(name, "cluster IP (affinity None, internal Cluster") {
			continue
		}
		running.Go(func() {
			for clock.Sleep(t.Context(), clock.Real{}, 100*time.Millisecond) == nil {
				if _, err := client.reach(w, time.Minute); err != nil {
					t.Errorf("%s fails at %s: %v", name, time.Now().Format(time.StampMilli), err)
				}
			}
		})
	}
}

func (s *side) holdAll(t *testing.T, outcomes map[string]string) {
	s.held = map[string]*visit{}
	for name, w := range s.targets {
		if outcomes[name] != failure {
			s.held[name] = s.client.hold(t, w)
		}
	}
}

// expectHeld checks the held connections. Envoy closes those of a replaced filter chain only at the end of its drain.
func (s *side) expectHeld(t *testing.T, last bool) {
	if s.labelled && last {
		for _, name := range []string{"client", "blue"} {
			s.await(t, func() error {
				return containing(s.pod(name).envoyAdmin(t, "/stats?filter=_draining"), "total_filter_chains_draining: 0", "total_listeners_draining: 0")
			})
		}
	}
	for name, c := range s.held {
		if !last {
			s.await(t, func() error { return suite.Expect(!c.lasts(), "%s: %s stays open", s.namespace, name) })
		} else if !c.lasts() {
			t.Errorf("%s: %s is cut", s.namespace, name)
		}
	}
}

// expectFindings holds hanse check against the clients: it names an application that is down, has no finding if no client has seen a failure, and
// reports no rejected connection.
func (s *side) expectFindings(t *testing.T, down, flawless bool) {
	var found []string
	s.await(t, func() error {
		if down {
			s.outcomes() // A finding needs more failures than the comparison has caused.
		}
		found = slices.DeleteFunc(strings.Split(fmt.Sprint(noFindings(s.ctx)), "\n"), func(line string) bool {
			return !strings.Contains(line, s.namespace+"/") || strings.HasPrefix(line, "port-opaque")
		})
		return errors.Join(suite.Expect(!down || len(found) > 0, "all requests fail, and check has no finding"),
			suite.Expect(!flawless || len(found) == 0, "no request fails, and check has %q", found))
	})
	for _, line := range found {
		if code, _, _ := strings.Cut(line, " "); slices.Contains([]string{"strict-rejected", "wrong-protocol", "mark-lost", "config-omitted"}, code) {
			t.Error(line)
		}
	}
	t.Logf("%d findings: %.300s", len(found), strings.Join(found, "; "))
}
