//go:build e2ekube

package kube

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"github.com/hanse-mesh/hanse/e2e/kube/lab"
	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// scrapeAgents is a configuration of Prometheus with the interval of the chart's PodMonitor. The targets are static,
// because Debian's Prometheus cannot discover pods.
const scrapeAgents = "scrape_configs: [{job_name: hanse, scrape_interval: 30s, static_configs: [{targets: %s}]}]"

// sixTimesFaster shortens the intervals of Prometheus and of the guide's Canary, and keeps their proportions.
var sixTimesFaster = strings.NewReplacer(
	"interval: 30s", "interval: 5s", "interval: 1m", "interval: 10s", "interval: 2m", "interval: 20s")

// flaggerShop is the guide's Deployment web, which Flagger manages in the first cluster.
type flaggerShop struct {
	*stage
	flagger lab.AddOn
	// clients has one client for each parent of Flagger's route.
	clients []calling
}

// A real Flagger takes over a Deployment, promotes a good version and rolls back bad ones, as its guide says.
func TestFlagger(t *testing.T) {
	s := optionalStage(t, "HANSE_FLAGGER", "e2e-flagger", 40*time.Minute)
	s.installIngress(t)
	f := &flaggerShop{stage: s.another(t, "shop", capture.LabelMesh+": enabled")}
	f.startFlagger(t, os.Getenv("HANSE_FLAGGER"))
	f.deploy(t)
	if !t.Run("takeover", f.takeover) || !t.Run("promotion", f.promotion) {
		return
	}
	t.Run("slow version", f.slowVersion)
	// Until here, no other cluster could hide a request that found no pod.
	f.deployRemote(t)
	t.Run("failing version", f.failingVersion)
	t.Run("failover", f.failover)
}

// agentTargets returns the addresses of the agents' metrics.
func (f *flaggerShop) agentTargets(t *testing.T) (targets []string) {
	agents, err := f.first.Kube.CoreV1().Pods(systemNamespace).
		List(f.ctx, metav1.ListOptions{LabelSelector: "app.kubernetes.io/component=agent"})
	must(t, err)
	for _, agent := range agents.Items {
		for _, port := range agent.Spec.Containers[0].Ports {
			if port.Name == "health" {
				targets = append(targets, fmt.Sprint(agent.Status.PodIP, ":", port.ContainerPort))
			}
		}
	}
	return targets
}

func (f *flaggerShop) startFlagger(t *testing.T, dir string) {
	const prometheus = "127.0.0.1:9090"
	config := sixTimesFaster.Replace(fmt.Sprintf(scrapeAgents, brief(f.agentTargets(t))))
	f.startAddOn(t, "prometheus", installedProgram(t, "prometheus"), "--web.listen-address="+prometheus,
		"--config.file="+addOnFile(t, config), "--storage.tsdb.path="+t.TempDir())
	f.curlOnNode(t, prometheus+"/-/ready")
	templates, err := os.ReadFile("../../deploy/flagger/metrics.yaml")
	must(t, err, f.first.ApplyCRDs(f.ctx, dir))
	adapt := strings.NewReplacer(
		"prometheus.monitoring:9090", prometheus, "metadata: {", "metadata: {namespace: shop, ")
	must(t, f.first.ApplyWhenServed(f.ctx, adapt.Replace(string(templates))))
	f.flagger = f.startAddOn(t, "flagger", filepath.Join(dir, "flagger"), "-kubeconfig="+f.first.KubeconfigFile(),
		"-log-level=info", "-mesh-provider=gatewayapi:v1", "-metrics-server=http://"+prometheus)
}

// webVersion returns pods that report a version as their instance.
func webVersion(version, flags string) app {
	return app{
		name: "web", grace: 30, script: "exec /sample app --http=:8080 --drain=5s --instance=" + version + " " + flags,
		container: "readinessProbe: {httpGet: {path: /healthz, port: 8080}, periodSeconds: 2, timeoutSeconds: 5}",
	}
}

// deploy starts the application and its clients, without a Canary.
func (f *flaggerShop) deploy(t *testing.T) {
	f.expectInjection(t)
	f.run(t, webVersion("v1", "").controller("Deployment", "")+httpService("web", "web")+publicGateway("web", 80))
	f.run(t, guideExample(t, "canary-rollouts.md", "kind: ServiceExport"))
	f.run(t, app{name: "probe", labels: withoutSidecar}.pod(), "probe")
	imported, public := "web.shop.svc.clusterset.local:80", f.publicAddress(t)+":80"
	must(t, f.awaitRollouts(f.first))
	for _, address := range []string{imported, public} {
		f.pod("probe").awaitResponse(t, `"instance":"v1"`, address)
	}
	f.clients = []calling{
		f.startCounting(t, app{name: "sidecar"}, "web:80"),
		f.startCounting(t, app{name: "plain", labels: withoutSidecar}, imported),
		f.startCounting(t, app{name: "visitor", labels: withoutSidecar}, public),
	}
}

// deployRemote exports a version named remote from the second cluster, under all of Flagger's names.
func (f *flaggerShop) deployRemote(t *testing.T) {
	must(t, f.apply(f.second, webVersion("remote", "").pod()))
	for _, name := range []string{"web", "web-primary", "web-canary"} {
		must(t, f.apply(f.second, httpService(name, "web")), f.exportNamed(f.second, name))
	}
	f.pod("probe").awaitResponse(t, `"instance":"remote"`, "web-canary.shop.svc.clusterset.local")
}

// awaitPhase waits for a phase of the Canary, and fails at once if it reaches another one instead.
func (f *flaggerShop) awaitPhase(t *testing.T, want, instead string) {
	t.Helper()
	canaries := schema.GroupVersionResource{Group: "flagger.app", Version: "v1beta1", Resource: "canaries"}
	must(t, suite.Within(f.ctx, 3*suite.Timeout, func(ctx context.Context) error {
		canary, err := f.first.Dynamic.Resource(canaries).Namespace(f.namespace).Get(ctx, "web", metav1.GetOptions{})
		if err != nil {
			return err
		}
		phase, found, err := unstructured.NestedString(canary.Object, "status", "phase")
		if found && phase == instead {
			return fmt.Errorf("%w: the Canary's status is %s", suite.ErrFinal, brief(canary.Object["status"]))
		}
		return cmp.Or(err, equal("the Canary's phase", phase, want))
	}))
}

// release changes the Deployment, and waits until Flagger has noticed it.
func (f *flaggerShop) release(t *testing.T, version, flags string) {
	f.run(t, webVersion(version, flags).controller("Deployment", ""))
	f.awaitPhase(t, "Progressing", "")
}

// expectOnly checks that one version serves all requests, once the other pods are gone.
func (f *flaggerShop) expectOnly(t *testing.T, version string) {
	t.Helper()
	must(t, f.awaitRollouts(f.first))
	start := time.Now()
	for _, c := range f.clients {
		if counted := c.countSince(t, start); counted.Instances[version] != counted.Calls {
			t.Errorf("%s: want only %s, got %v of %d requests", c.pod, version, counted.Instances, counted.Calls)
		}
	}
}

// expectNoFailure checks that each client has reached a version since a time, and that no request has failed.
func (f *flaggerShop) expectNoFailure(t *testing.T, start time.Time, version string) {
	t.Helper()
	for _, c := range f.clients {
		counted := c.countSince(t, start)
		t.Logf("%s: %d of %d requests failed; served by %v", c.pod, counted.Failed, counted.Calls, counted.Instances)
		if counted.Failed > 0 || counted.Instances[version] == 0 {
			t.Errorf("%s: want responses of %s and no failure, got %q", c.pod, version, counted.Sample)
		}
	}
}

// expectRollback checks that Flagger rejects the release for a metric's value. It would also do so without any value.
func (f *flaggerShop) expectRollback(t *testing.T, metric string) {
	t.Helper()
	f.awaitPhase(t, "Failed", "Succeeded")
	log, err := f.flagger.Log()
	must(t, err, containing(log, "Halt web.shop advancement "+metric))
	f.expectOnly(t, "v2")
}

func (f *flaggerShop) takeover(t *testing.T) {
	start := time.Now()
	f.run(t, sixTimesFaster.Replace(guideExample(t, "canary-rollouts.md", "kind: Canary")))
	f.awaitPhase(t, "Initialized", "Failed")
	f.expectOnly(t, "v1")
	f.expectNoFailure(t, start, "v1")
}

func (f *flaggerShop) promotion(t *testing.T) {
	start := time.Now()
	f.release(t, "v2", "")
	f.awaitPhase(t, "Succeeded", "Failed")
	f.expectOnly(t, "v2")
	f.expectNoFailure(t, start, "v2")
	must(t, suite.Wait(f.ctx, noFindings))
}

func (f *flaggerShop) slowVersion(t *testing.T) {
	start := time.Now()
	f.release(t, "slow", "--delay=2s")
	f.expectRollback(t, "latency")
	f.expectNoFailure(t, start, "slow")
}

// failingVersion also exports the canary. The other cluster's healthy one must not hide its failures.
func (f *flaggerShop) failingVersion(t *testing.T) {
	must(t, f.exportNamed(f.first, "web-canary"))
	start := time.Now()
	f.release(t, "failing", "--failing=100")
	f.expectRollback(t, "success-rate")
	for _, c := range f.clients {
		counted := c.countSince(t, start)
		t.Logf("%s: %d of %d requests failed; served by %v", c.pod, counted.Failed, counted.Calls, counted.Instances)
		if counted.Failed == 0 || counted.Failed > counted.Calls/5 || counted.Instances["remote"] > 0 {
			t.Errorf("%s: want failures within the first step's 20%%, and no failover", c.pod)
		}
	}
}

func (f *flaggerShop) failover(t *testing.T) {
	start := time.Now()
	_, err := f.first.Kube.AppsV1().Deployments(f.namespace).
		Patch(f.ctx, "web-primary", types.MergePatchType, []byte(`{"spec":{"replicas":0}}`), metav1.PatchOptions{})
	must(t, err)
	f.expectOnly(t, "remote")
	f.expectNoFailure(t, start, "remote")
}
