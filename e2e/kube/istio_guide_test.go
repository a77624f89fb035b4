//go:build e2ekube

package kube

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// istioGuide is the variable that selects this test, and with it a lab of one cluster.
const istioGuide = "HANSE_ISTIO_GUIDE"

// movingNamespaces each have a service of their name.
var movingNamespaces = []string{"web", "shop", "bank"}

// istioMove is a cluster on its way between the meshes. Its stage is a namespace outside both.
type istioMove struct {
	*stage
	istio *imitatedIstio
	// work is the directory in which the guide's commands run.
	work string
	// open are the namespaces that accept plain text.
	open []string
	// visitor is the counting client, and counted the number of requests of its predecessors.
	visitor calling
	counted int
}

// The commands of the guide move three namespaces and a gateway from an imitated Istio to Hanse and back. No request
// fails, and only the namespaces that are open accept plain text.
func TestMoveFromIstio(t *testing.T) {
	m := newIstioMove(t)
	m.visit(t, "istio-ingressgateway")
	m.follow(t, "Convert Istio configuration")
	m.setOpen(t, "shop", "bank")
	m.follow(t, "Move a namespace")
	m.expectCarriedOver(t)
	m.follow(t, "Move a namespace", "shop", "bank")
	m.setOpen(t, "web", "shop")
	m.follow(t, "Move a namespace", "shop", "web")
	m.setOpen(t, "web")
	m.follow(t, "Move the gateway")
	m.visit(t, publicProxies)
	m.setOpen(t)
	m.podOf(t, "web").awaitResponse(t, "403 Forbidden", "bank.bank")

	// The way back has another order, so that Hanse's gateway also serves a backend in Istio.
	m.setOpen(t, "web", "shop")
	m.follow(t, "Move it back", "shop", "web")
	m.visit(t, "istio-ingressgateway")
	m.setOpen(t, "shop", "bank")
	m.follow(t, "Move it back", "shop", "bank")
	m.follow(t, "Move it back")
	m.setOpen(t)
	m.shell(t, "hanse delete -f policies.yaml; kubectl delete -f objects.yaml")
	m.verify(t, "the end")
}

func newIstioMove(t *testing.T) *istioMove {
	if os.Getenv(istioGuide) == "" {
		t.Skip("'make e2e-istio' runs this test")
	}
	needLab(t)
	ctx, cancel := context.WithTimeout(world.ctx, 40*time.Minute)
	t.Cleanup(cancel)
	s := (&stage{ctx: ctx, members: world.members[:1], first: world.members[0]}).another(t, "outside", "")
	m := &istioMove{stage: s, istio: s.imitateIstio(t), work: t.TempDir()}
	s.installIngress(t)
	stages := []*stage{s.another(t, istioRoot, "")}
	stages[0].run(t, m.istio.gateway())
	for _, name := range movingNamespaces {
		a := app{name: name, grace: 40, script: serveHTTP + " --drain=8s"}
		// The imitation rewrites no probes, so this one stays within the pod.
		a.container = `startupProbe: {exec: {command: [nc, -z, 127.0.0.1, "8080"]}, periodSeconds: 1, timeoutSeconds: 9,
  failureThreshold: 60}, resources: {requests: {cpu: 25m}}`
		if next := istioCalls[name]; next != "" {
			a.script += " --next=http://" + next + "." + next + ".svc.cluster.local."
		}
		own := s.another(t, name, "istio-injection: enabled")
		own.run(t, a.controller("Deployment", "minReadySeconds: 3")+manifest("v1", "Service", name,
			"spec: {selector: {app: "+name+"}, ports: [{name: http, port: 80, targetPort: 8080}]}"))
		stages = append(stages, own)
	}
	objects, err := os.ReadFile("testdata/istio/objects.yaml")
	must(t, err, s.first.ApplyWhenServed(ctx, string(objects)))
	s.run(t, app{name: "stranger"}.pod(), "stranger")
	for _, own := range stages {
		must(t, own.awaitRollouts(s.first))
	}
	return m
}

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// commands returns those of a section of the guide, with pairs of texts replaced.
func (m *istioMove) commands(t *testing.T, heading string, replacements ...string) (script string) {
	page, err := os.ReadFile("../../docs/get-started/migrating.md")
	must(t, err)
	_, section, _ := strings.Cut(string(page), "# "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n##")
	for _, block := range shellBlock.FindAllStringSubmatch(section, -1) {
		script += block[1]
	}
	must(t, suite.Expect(script != "", "the guide has no commands under %q", heading))
	return strings.NewReplacer(append(replacements, "eu.example.org", m.first.TrustDomain())...).Replace(script)
}

func (m *istioMove) shell(t *testing.T, script string) {
	cmd := exec.CommandContext(m.ctx, "bash", "-exc", script)
	cmd.Dir = m.work
	cmd.Env = append(world.lab.Federation.Environment(), "KUBECONFIG="+m.first.KubeconfigFile(),
		"PATH="+filepath.Dir(os.Getenv("HANSE_BINARY"))+":"+os.Getenv("PATH"))
	// A user confirms the steps that open a namespace, or empty the set.
	cmd.Env = append(cmd.Env, "HANSE_YES=true")
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	// The push stands for the wait for 'istioctl proxy-status'.
	must(t, err, m.istio.push(m.ctx))
}

func (m *istioMove) follow(t *testing.T, heading string, replacements ...string) {
	m.shell(t, m.commands(t, heading, replacements...))
	m.verify(t, heading)
}

// setOpen opens some namespaces, and closes the others.
func (m *istioMove) setOpen(t *testing.T, open ...string) {
	m.shell(t, m.commands(t, "Open namespaces", "shop,bank", strings.Join(open, ",")))
	for _, name := range m.open {
		if !slices.Contains(open, name) {
			m.shell(t, m.commands(t, "Close namespaces", "shop", name))
		}
	}
	m.open = open
	m.verify(t, fmt.Sprint("opening only ", open))
}

// verify checks who accepts plain text after a step, and that the visitor has gone on without a failure.
func (m *istioMove) verify(t *testing.T, step string) {
	for _, name := range movingNamespaces {
		if address := name + "." + name + ":80"; slices.Contains(m.open, name) {
			m.pod("stranger").awaitServed(t, address)
		} else {
			m.pod("stranger").awaitRefused(t, address)
		}
	}
	t.Logf("after %s: %d requests, and none has failed", step, m.count(t))
}

// count waits for further requests of the visitor, and returns the number of all. It ends the test if one has failed.
func (m *istioMove) count(t *testing.T) (total int) {
	since := time.Now()
	m.await(t, func() error {
		record, err := m.visitor.soFar(m.ctx)
		if err != nil {
			return err
		}
		for _, o := range record.Troubled(m.visitor.began) {
			if o.Err != "" {
				t.Fatalf("at %s: %s; %v", o.Due.Format(time.StampMilli), o.Err, record.Between(m.visitor.began, 0, nil))
			}
		}
		total = m.counted + record.Between(m.visitor.began, 0, nil).Calls
		return suite.Expect(record.Between(since, 0, nil).Calls >= 40, "the visitor sends no requests")
	})
	return total
}

// visit points the visitor at the Service of a gateway, as a change of DNS would. It retries no request.
func (m *istioMove) visit(t *testing.T, gateway string) {
	address := gateway + "." + istioRoot + ".svc.cluster.local.:80"
	m.pod("stranger").awaitServed(t, address)
	next := calling{stage: m.stage, from: m.first, pod: fmt.Sprint("visitor-", m.loads.Add(1)), began: time.Now()}
	script := "exec /sample load --rate=20 --timeout=30s --for=40m --address=" + address
	m.run(t, app{name: next.pod, script: script, container: "resources: {requests: {cpu: 25m}}"}.pod(), next.pod)
	if m.visitor.pod != "" {
		m.counted = m.count(t)
		m.visitor.end()
	}
	m.visitor = next
}

// podOf returns the pod of a namespace's service.
func (m *istioMove) podOf(t *testing.T, namespace string) pod {
	list, err := m.first.Kube.CoreV1().Pods(namespace).List(m.ctx, metav1.ListOptions{})
	must(t, cmp.Or(err, equal("pods", len(list.Items), 1)))
	return (&stage{ctx: m.ctx, namespace: namespace, first: m.first}).pod(list.Items[0].Name)
}

// expectCarriedOver checks that shop, which has moved alone, keeps the routes to bank and its pods' opt-outs.
func (m *istioMove) expectCarriedOver(t *testing.T) {
	shop := m.podOf(t, "shop")
	shop.awaitResponse(t, "nine to five", "bank.bank/hours")
	job, err := shop.stage.dryRun(app{name: "shop", labels: capture.IstioInject + `: "false"`})
	must(t, err)
	must(t, equal("sidecars of a pod that opts out", len(job.Spec.InitContainers), 0))
}
