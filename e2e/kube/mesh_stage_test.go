//go:build e2ekube

package kube

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/inject"
	"github.com/hanse-mesh/hanse/e2e/kube/caller"
	"github.com/hanse-mesh/hanse/e2e/kube/images"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// serveHTTP is the script of the sample application at port 8080.
const serveHTTP = "exec /sample app --instance=$HOSTNAME --region=CLUSTER --show-client --http=:8080"

// app describes pods with their own service account and one container, named app. Its other fields are additions in YAML's flow style.
type app struct {
	name string
	// script is run by sh. The default is serveHTTP, with a readiness probe.
	script string
	// grace is the termination grace period in seconds.
	grace                                int
	labels, annotations, spec, container string
}

// restrictedApp is valid under the Pod Security level restricted.
func restrictedApp(name string) app {
	return app{
		name:      name,
		spec:      "securityContext: {runAsNonRoot: true, runAsUser: 1000, seccompProfile: {type: RuntimeDefault}}",
		container: "securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}",
	}
}

// template returns the fields of a pod or pod template.
func (a app) template(metadata string) string {
	if a.script == "" {
		a.container = "readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 2, timeoutSeconds: 5}, " + a.container
	}
	return fmt.Sprintf(`metadata: {labels: {app: %[1]s, %[2]s}, annotations: {%[3]s}, %[4]s},
  spec: {serviceAccountName: %[1]s, terminationGracePeriodSeconds: %[5]d, enableServiceLinks: false,
  containers: [{name: app, image: %[6]q, command: [sh, -c, %[7]s], %[8]s}], %[9]s}`,
		a.name, a.labels, a.annotations, metadata, max(a.grace, 1), images.Client, brief(cmp.Or(a.script, serveHTTP)), a.container, a.spec)
}

func (a app) account() string { return manifest("v1", "ServiceAccount", a.name, "") }

func (a app) pod() string {
	return a.account() + fmt.Sprintf("---\n{apiVersion: v1, kind: Pod, %s}\n", a.template("name: "+a.name+", namespace: NAMESPACE"))
}

// controller returns a Deployment or StatefulSet with further fields in its spec.
func (a app) controller(kind, spec string) string {
	return a.account() + manifest("apps/v1", kind, a.name, fmt.Sprintf("spec: {selector: {matchLabels: {app: %s}}, template: {%s}, %s}", a.name, a.template(""), spec))
}

func manifest(version, kind, name, fields string) string {
	return fmt.Sprintf("---\n{apiVersion: %s, kind: %s, metadata: {name: %s, namespace: NAMESPACE}, %s}\n", version, kind, name, fields)
}

// httpService returns a Service whose port 80 leads to serveHTTP in the pods of an app.
func httpService(name, selected string) string {
	return manifest("v1", "Service", name, "spec: {selector: {app: "+selected+"}, ipFamilyPolicy: PreferDualStack, ports: [{name: http, port: 80, targetPort: 8080}]}")
}

// httpServices returns many such Services, and their addresses.
func httpServices(prefix, selected string, count int) (manifests string, addresses []string) {
	for i := range count {
		name := fmt.Sprint(prefix, "-", i)
		manifests, addresses = manifests+httpService(name, selected), append(addresses, name+":80")
	}
	return manifests, addresses
}

var must = suite.Must

func needLab(t *testing.T) {
	if world.lab == nil {
		t.Skip("the clusters are not of this suite's making")
	}
}

// needVariable skips a test unless a variable is set, which a make target does.
func needVariable(t *testing.T, variable, target string) {
	if os.Getenv(variable) == "" {
		t.Skipf("'make %s' runs this test", target)
	}
}

// optionalStage is labStage after needVariable.
func optionalStage(t *testing.T, variable, target string, limit time.Duration) *stage {
	needVariable(t, variable, target)
	return labStage(t, limit)
}

// labStage returns a stage of two clusters that ends with the test.
func labStage(t *testing.T, limit time.Duration) *stage {
	needLab(t)
	ctx, cancel := context.WithTimeout(world.ctx, limit)
	t.Cleanup(cancel)
	s, err := newStage(ctx, world.members[:2])
	t.Cleanup(s.close)
	must(t, err)
	return s
}

func meshStage(t *testing.T, limit time.Duration) *stage {
	return optionalStage(t, "HANSE_KUBE_ROUTER", "e2e-mesh", limit)
}

// enforcePolicies enforces NetworkPolicies until the test ends. No longer, because kube-router rewrites all its rules whenever a pod changes.
func (s *stage) enforcePolicies(t *testing.T) {
	compile := exec.CommandContext(s.ctx, "../../deploy/scripts/kube-router.sh")
	compile.Stderr = os.Stderr
	program, err := compile.Output()
	must(t, err)
	for _, m := range s.members {
		must(t, m.EnforcePolicies(strings.TrimSpace(string(program))))
		t.Cleanup(func() { must(t, m.IgnorePolicies(world.ctx)) })
	}
}

// another returns a stage for another namespace, without pods, that ends with the test.
func (s *stage) another(t *testing.T, namespace, labels string) *stage {
	other := &stage{ctx: s.ctx, namespace: namespace, members: s.members, first: s.first, second: s.second}
	t.Cleanup(other.close)
	must(t, other.each(func(m *member) error {
		return other.apply(m, "---\n{apiVersion: v1, kind: Namespace, metadata: {name: NAMESPACE, labels: {"+labels+"}}}")
	}))
	return other
}

// label sets the mode of the namespace in all clusters, or removes the label for an empty mode.
func (s *stage) label(t *testing.T, mode capture.Mode) {
	value := "null"
	if mode != "" {
		value = brief(mode)
	}
	patch := fmt.Appendf(nil, `{"metadata":{"labels":{%q:%s}}}`, capture.LabelMesh, value)
	must(t, s.each(func(m *member) error {
		_, err := m.Kube.CoreV1().Namespaces().Patch(s.ctx, s.namespace, types.MergePatchType, patch, metav1.PatchOptions{})
		return err
	}))
}

// expectInjection waits until new pods of the labelled namespace get a sidecar in all clusters. Only caches lie in between, so a broken webhook fails early.
func (s *stage) expectInjection(t *testing.T) {
	must(t, s.each(func(m *member) error {
		return suite.Within(s.ctx, suite.Timeout/4, func(context.Context) error {
			pod, err := (&stage{ctx: s.ctx, namespace: s.namespace, first: m}).dryRun(restrictedApp("default"))
			return cmp.Or(err, suite.Expect(pod.Labels[capture.LabelSidecar] != "", "the webhook of %s injects no sidecar", m.Name))
		})
	}))
}

// crashing returns a final error if a container of a pod keeps exiting.
func crashing(pods ...corev1.Pod) error {
	for _, pod := range pods {
		for _, c := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if c.RestartCount >= 2 && !c.Ready {
				return fmt.Errorf("%w: container %s of pod %s keeps exiting: %s", suite.ErrFinal, c.Name, pod.Name, brief(c.LastTerminationState))
			}
		}
	}
	return nil
}

// await retries a check for as long as a slow machine needs.
func (s *stage) await(t *testing.T, check func() error) {
	t.Helper()
	must(t, suite.Wait(s.ctx, func(context.Context) error { return check() }))
}

// restartAll restarts all Deployments of the namespace in a cluster.
func (s *stage) restartAll(m *member) error {
	list, err := m.Kube.AppsV1().Deployments(s.namespace).List(s.ctx, metav1.ListOptions{})
	if err != nil {
		return err
	}
	for _, d := range list.Items {
		if err := m.restart(s.ctx, s.namespace, d.Name); err != nil {
			return err
		}
	}
	return nil
}

// awaitRollouts waits until all Deployments of the namespace in a cluster are available, and their old pods are gone.
func (s *stage) awaitRollouts(m *member) error {
	return suite.Wait(s.ctx, func(ctx context.Context) error {
		list, err := m.Kube.AppsV1().Deployments(s.namespace).List(ctx, metav1.ListOptions{})
		if err != nil {
			return err
		}
		pods, err := m.Kube.CoreV1().Pods(s.namespace).List(ctx, metav1.ListOptions{LabelSelector: "pod-template-hash"})
		if err := cmp.Or(err, crashing(pods.Items...)); err != nil {
			return err
		}
		want := 0
		for _, d := range list.Items {
			if n := *d.Spec.Replicas; d.Status.ObservedGeneration < d.Generation || d.Status.UpdatedReplicas != n || d.Status.AvailableReplicas != n {
				return fmt.Errorf("deployment %s in %s: %s", d.Name, m.Name, brief(d.Status))
			}
			want += int(*d.Spec.Replicas)
		}
		return equal("pods in "+m.Name, len(pods.Items), want)
	})
}

// run applies manifests to the first cluster and waits for some pods.
func (s *stage) run(t *testing.T, manifests string, pods ...string) {
	t.Helper()
	must(t, s.apply(s.first, manifests))
	for _, name := range pods {
		must(t, s.awaitReady(s.first, name))
	}
}

func (s *stage) addressesOf(t *testing.T, m *member, name string) (addresses []string) {
	pod, err := m.Kube.CoreV1().Pods(s.namespace).Get(s.ctx, name, metav1.GetOptions{})
	must(t, err)
	for _, ip := range pod.Status.PodIPs {
		addresses = append(addresses, ip.IP)
	}
	return addresses
}

// pod is a pod of the first cluster with a container named app.
type pod struct {
	stage *stage
	name  string
}

func (s *stage) pod(name string) pod { return pod{s, name} }

func (p pod) object(t *testing.T) *corev1.Pod {
	t.Helper()
	o, err := p.stage.first.Kube.CoreV1().Pods(p.stage.namespace).Get(p.stage.ctx, p.name, metav1.GetOptions{})
	must(t, err)
	return o
}

func (p pod) addresses(t *testing.T) []string { return p.stage.addressesOf(t, p.stage.first, p.name) }

func (p pod) identity(t *testing.T) string {
	return fmt.Sprintf("spiffe://%s/ns/%s/sa/%s", p.stage.first.TrustDomain(), p.stage.namespace, p.object(t).Spec.ServiceAccountName)
}

func (p pod) delete(t *testing.T) {
	must(t, p.stage.first.Kube.CoreV1().Pods(p.stage.namespace).Delete(p.stage.ctx, p.name, metav1.DeleteOptions{}))
}

func (p pod) exec(argv ...string) (string, error) {
	out, err := p.stage.first.ExecIn(p.stage.ctx, p.stage.namespace, p.name, "app", argv...)
	return strings.TrimSpace(out), err
}

func (p pod) sh(t *testing.T, script string) string {
	t.Helper()
	out, err := p.exec("sh", "-ec", script)
	must(t, err)
	return out
}

// try runs `sample get`. The results go through a file, because the runtime may cut off long output when a command ends.
func (p pod) try(t *testing.T, args ...string) (results []caller.Result) {
	t.Helper()
	file := "/tmp/results-" + rand.Text()
	_, err := p.exec(append([]string{"sh", "-c", `exec /sample get "$@" >` + file, "sh"}, args...)...)
	must(t, err)
	pids, err := p.stage.first.Processes(p.stage.ctx, p.stage.namespace, p.name, "app")
	must(t, err)
	// Some of the processes may have ended by now.
	for _, pid := range pids {
		if out, failed := os.ReadFile(fmt.Sprint("/proc/", pid, "/root", file)); failed == nil {
			must(t, json.Unmarshal(out, &results))
			return results
		}
	}
	t.Fatalf("pod %s has no file %s", p.name, file)
	return nil
}

// get is try for requests that must all succeed.
func (p pod) get(t *testing.T, args ...string) []caller.Result {
	t.Helper()
	results := p.try(t, args...)
	must(t, failures(results))
	return results
}

// getByMTLS is get for requests whose server must see the pod's identity.
func (p pod) getByMTLS(t *testing.T, args ...string) []caller.Result {
	t.Helper()
	results, identity := p.get(t, args...), p.identity(t)
	for _, r := range results {
		if r.Peer != identity {
			t.Fatalf("%s saw the identity %q, want %s", r.Address, r.Peer, identity)
		}
	}
	return results
}

// awaitServed waits until requests succeed.
func (p pod) awaitServed(t *testing.T, args ...string) {
	t.Helper()
	p.stage.await(t, func() error { return failures(p.try(t, args...)) })
}

// awaitResponse waits until the output of curl, with the response's headers, has a text.
func (p pod) awaitResponse(t *testing.T, want string, args ...string) {
	t.Helper()
	p.stage.await(t, func() error { return responds(p, want, append(args, "-i")...) })
}

// awaitRefused waits until a request fails.
func (p pod) awaitRefused(t *testing.T, address string) {
	t.Helper()
	p.stage.await(t, func() error { return equal(address+" serves "+p.name, p.try(t, address)[0].Err == "", false) })
}

func failures(results []caller.Result) error {
	count, first := 0, ""
	for _, r := range results {
		if r.Err != "" {
			count, first = count+1, cmp.Or(first, r.Address+": "+r.Err)
		}
	}
	if count > 0 {
		return fmt.Errorf("%d of %d requests failed, first %s", count, len(results), first)
	}
	return nil
}

// awaitLog waits until the pod's sidecar has logged a text.
func (p pod) awaitLog(t *testing.T, text string) {
	t.Helper()
	p.stage.await(t, func() error {
		log, err := p.stage.first.Kube.CoreV1().Pods(p.stage.namespace).GetLogs(p.name, &corev1.PodLogOptions{Container: inject.ProxyContainer}).DoRaw(p.stage.ctx)
		return cmp.Or(err, containing(string(log), text))
	})
}

func containing(text string, wanted ...string) error {
	for _, w := range wanted {
		if !strings.Contains(text, w) {
			return fmt.Errorf("want %q in:\n%s", w, text)
		}
	}
	return nil
}

func equal[T comparable](what string, got, want T) error {
	if got != want {
		return fmt.Errorf("%s: got %v, want %v", what, got, want)
	}
	return nil
}

// dataDirOf returns a sidecar's data directory as the machine sees it.
func dataDirOf(pid int) string { return fmt.Sprintf("/proc/%d/root/var/lib/hanse/proxy/", pid) }

// cost returns the CPU time of a container's processes, and the memory in MiB that it shares with no other pod. That includes the files of a sidecar,
// whose volume is in memory.
func (p pod) cost(t *testing.T, container string) (cpu time.Duration, memory float64) {
	pids, err := p.stage.first.Processes(p.stage.ctx, p.stage.namespace, p.name, container)
	must(t, err)
	var bytes int64
	for _, pid := range pids {
		c, err := fleet.CostOf(pid)
		must(t, err)
		cpu, bytes = cpu+c.CPU, bytes+c.Anonymous
	}
	if container == inject.ProxyContainer {
		must(t, filepath.Walk(dataDirOf(pids[0]), func(_ string, info fs.FileInfo, err error) error {
			if err == nil { // Otherwise it was a temporary file.
				bytes += info.Size()
			}
			return nil
		}))
	}
	return cpu, float64(bytes) / (1 << 20)
}
