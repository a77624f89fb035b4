package inject

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/validate/content"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/internal/fixture"
	"github.com/hanse-mesh/hanse/internal/process/processtest"
)

func config() Config {
	return Config{Settings: Settings{Image: "proxy:1", Capture: CaptureInit, User: new(int64(65532))}, Version: "v1", Namespace: "shop"}
}

func podOf(text []byte) *corev1.Pod {
	var pod corev1.Pod
	fixture.Must(0, yaml.Unmarshal(text, &pod))
	return &pod
}

// injected returns a pod in YAML or JSON after its patch, as JSON.
func injected(t rapid.TB, text []byte, c Config) []byte {
	t.Helper()
	result, err := Pod(podOf(text), c)
	if err != nil || result.Skipped != "" {
		t.Fatalf("skipped %q, error %v", result.Skipped, err)
	}
	return fixture.Must(apply(result.Patch, fixture.Must(yaml.YAMLToJSON(text))))
}

func names(containers []corev1.Container) (out []string) {
	for _, c := range containers {
		out = append(out, c.Name)
	}
	return out
}

func TestGolden(t *testing.T) {
	c := config()
	c.ServiceCIDRs, c.Args = []string{"34.118.224.0/20"}, []string{"--log-format=json"}
	got := fixture.Must(yaml.JSONToYAML(injected(t, fixture.Must(os.ReadFile("testdata/pod.yaml")), c)))
	processtest.Golden(t, "injected.yaml", got)
}

// Between two invocations other webhooks add containers anywhere. Each probe must still lead to its original port.
func TestReinvocation(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		pod, ports, c := podOf([]byte("{metadata: {name: web}, spec: {containers: [{name: web}]}}")), map[string]uint16{}, config()
		for i := range rapid.IntRange(1, 4).Draw(t, "invocations") {
			name := fmt.Sprint("added-", i)
			ports[name] = rapid.Uint16Range(1, 7000).Draw(t, "port")
			added := podOf(fmt.Appendf(nil, "spec: {containers: [{name: %s, livenessProbe: {tcpSocket: {port: %d}}, lifecycle: {preStop: {httpGet: {port: %[2]d}}}}]}", name, ports[name]))
			list := rapid.SampledFrom([]*[]corev1.Container{&pod.Spec.InitContainers, &pod.Spec.Containers}).Draw(t, "list")
			*list = slices.Insert(*list, rapid.IntRange(0, len(*list)).Draw(t, "index"), added.Spec.Containers[0])
			c.Replace = rapid.Bool().Draw(t, "replace")
			pod = podOf(injected(t, fixture.Must(json.Marshal(pod)), c))
		}
		if got := names(pod.Spec.InitContainers[:2]); !slices.Equal(got, []string{ProxyContainer, capture.InitContainer}) || len(pod.Spec.Volumes) != 2 {
			t.Fatalf("first init containers %q, %d volumes", got, len(pod.Spec.Volumes))
		}
		var probes capture.Probes
		fixture.Must(0, json.Unmarshal([]byte(strings.TrimPrefix(pod.Spec.InitContainers[0].Args[len(pod.Spec.InitContainers[0].Args)-1], probesFlag)), &probes))
		for _, c := range slices.Concat(pod.Spec.InitContainers[2:], pod.Spec.Containers) {
			if c.Name == "web" {
				continue
			}
			for _, get := range []*corev1.HTTPGetAction{c.LivenessProbe.HTTPGet, c.Lifecycle.PreStop.HTTPGet} {
				if got := probes[strings.TrimPrefix(get.Path, capture.ProbePrefix)]; got.Port != ports[c.Name] || get.Port.IntValue() != capture.HealthPort {
					t.Fatalf("%s: %+v leads to %+v", c.Name, get, got)
				}
			}
		}
		if again := fixture.Must(Pod(pod, c)); len(again.Patch) > 0 {
			t.Fatalf("another invocation changes %+v", again.Patch)
		}
	})
}

func TestChangesOfOtherWebhooksAreKept(t *testing.T) {
	pod := podOf(injected(t, []byte("{metadata: {}, spec: {containers: [{name: web}]}}"), config()))
	pod.Spec.InitContainers[0].Image = "mirror/proxy:1"
	for want, change := range map[string]func(*Config){
		"mirror/proxy:1": func(*Config) {},
		"proxy:1":        func(c *Config) { c.Replace = true },
		"proxy:2":        func(c *Config) { c.Version, c.Image = "v2", "proxy:2" },
	} {
		c := config()
		change(&c)
		if got := podOf(injected(t, fixture.Must(json.Marshal(pod)), c)).Spec.InitContainers; len(got) != 2 || got[0].Image != want {
			t.Errorf("got %+v, want the image %s", got, want)
		}
	}
}

// A manifest from 'hanse inject' may meet a webhook that leaves the rules to the DaemonSet.
func TestSomethingAlwaysHoldsTheApplicationBack(t *testing.T) {
	pod, c := []byte("{metadata: {}, spec: {containers: [{name: web}]}}"), config()
	for _, c.Capture = range []Capture{CaptureInit, CaptureNode, CaptureInit} {
		pod = injected(t, pod, c)
		got := podOf(pod).Spec.InitContainers
		if waits, probes := slices.Contains(got[len(got)-1].Args, "--wait"), got[0].StartupProbe != nil; waits != (c.Capture == CaptureInit) || waits == probes {
			t.Errorf("with %s, an init container waits: %t, and the sidecar has a startup probe: %t", c.Capture, waits, probes)
		}
	}
}

func TestWhoWritesTheRules(t *testing.T) {
	for _, c := range []struct {
		capture    Capture
		level      string
		containers int
	}{{CaptureInit, "", 2}, {CaptureInit, "privileged", 2}, {CaptureAuto, "", 2}, {CaptureAuto, "baseline", 1}, {CaptureAuto, "restricted", 1}, {CaptureNode, "", 1}} {
		given := config()
		given.Capture, given.PodSecurity = c.capture, c.level
		if got := names(podOf(injected(t, []byte("{metadata: {}, spec: {}}"), given)).Spec.InitContainers); len(got) != c.containers {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

func TestPodsThatNeedOtherSettings(t *testing.T) {
	c := config()
	c.Agent = "10.96.0.7:7710"
	proxy := podOf(injected(t, []byte("{metadata: {}, spec: {dnsPolicy: Default, resources: {limits: {memory: 200Mi}}}}"), c)).Spec.InitContainers[0]
	if !slices.Contains(proxy.Args, "--agent=10.96.0.7:7710") || len(proxy.Resources.Limits)+len(proxy.Resources.Requests) > 0 {
		t.Errorf("got %q, %+v", proxy.Args, proxy.Resources)
	}
}

func TestSkips(t *testing.T) {
	for pod, want := range map[string]string{
		"metadata: {labels: {hanse.dev/mesh: disabled}}":                                        "hanse.dev/mesh=disabled",
		"metadata: {namespace: kube-system}":                                                    "kube-system is a system namespace",
		"metadata: {namespace: hanse-system}":                                                   "hanse-system is a system namespace",
		"metadata: {annotations: {kubernetes.io/config.mirror: x}}":                             "static pod",
		"spec: {hostNetwork: true, containers: [{ports: [{containerPort: 7720}]}]}":             "hostNetwork",
		"spec: {os: {name: windows}}":                                                           "Windows",
		"spec: {nodeSelector: {kubernetes.io/os: windows}}":                                     "Windows",
		"spec: {volumes: [{projected: {sources: [{serviceAccountToken: {audience: hanse}}]}}]}": "its own proxy",
	} {
		given, c := podOf([]byte(pod)), config()
		c.Namespace = given.Namespace
		if got, err := Pod(given, c); err != nil || len(got.Patch) > 0 || !strings.Contains(got.Skipped, want) {
			t.Errorf("%s: got %+v, %v, want %q", pod, got, err, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	for pod, want := range map[string]string{
		"metadata: {labels: {hanse.dev/mesh: 'true'}}":                                  `label hanse.dev/mesh: "true" is not known`,
		"metadata: {annotations: {hanse.dev/plain-ports: http}}":                        `annotation hanse.dev/plain-ports: "http" is not a port`,
		"metadata: {annotations: {hanse.dev/capture: everything}}":                      "annotation hanse.dev/capture:",
		"metadata: {annotations: {hanse.dev/proxy-resources: 'limit: {cpu: 1}'}}":       "annotation hanse.dev/proxy-resources:",
		"metadata: {annotations: {hanse.dev/proxy-resources: 'requests: {cpu: 2}'}}":    "cpu request 2 exceeds its limit 1",
		"spec: {securityContext: {runAsGroup: 57721}, containers: [{name: web}]}":       "container web has the proxy's group ID",
		"spec: {initContainers: [{name: setup, securityContext: {runAsGroup: 57721}}]}": "container setup has the proxy's group ID",
		"spec: {containers: [{name: web, ports: [{containerPort: 7725}]}]}":             "container web uses port 7725",
		"spec: {initContainers: [{name: hanse-capture}]}":                               "has a name that the sidecar needs",
		"spec: {volumes: [{name: hanse-data}]}":                                         "volume name hanse-data",
		"spec: {containers: [{name: istio-proxy}]}":                                     "another mesh",
		"metadata: {annotations: {hanse.dev/client-certificates: ../token}}":            "is not the name of a Secret",
		"spec: {dnsPolicy: None}":                                                       "with dnsPolicy None",
		"metadata: {namespace: bank}":                                                   "set the chart value injection.capture to auto",
	} {
		given, c := podOf([]byte(pod)), config()
		if given.Namespace != "" {
			c.PodSecurity = "baseline"
		}
		if _, err := Pod(given, c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", pod, err, want)
		}
	}
}

func TestEveryVersionIsALabelValue(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		value := LabelValue("v1" + rapid.StringN(0, 100, -1).Draw(t, "suffix"))
		if wrong := content.IsLabelValue(value); len(wrong) > 0 || value == "" {
			t.Fatalf("%q: %v", value, wrong)
		}
	})
}
