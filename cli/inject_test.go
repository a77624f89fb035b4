package cli

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/internal/process/processtest"
)

func runInject(stdin string, args ...string) (stdout, stderr string, err error) {
	var out, errs strings.Builder
	cmd := NewInjectCommand()
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.SetIn(strings.NewReader(stdin))
	cmd.SetOut(&out)
	cmd.SetErr(&errs)
	cmd.SetArgs(append([]string{"-f", "-"}, args...))
	err = cmd.Execute()
	return out.String(), errs.String(), err
}

const (
	podTemplate = "{spec: {activeDeadlineSeconds: 9007199254740993, containers: [{name: web, readinessProbe: {tcpSocket: {port: 80}}}], " +
		"volumes: [{name: key, secret: {defaultMode: 0440}}]}}"
	otherDocuments = "---\n# Kept as it is.\nkind: ConfigMap\napiVersion: v1\ndata:\n  z: |+\n    text\n\n" +
		"---\n{apiVersion: example.org/v1, kind: Job, spec: {template: " + podTemplate + "}}\n"
)

func TestInjectChangesWorkloadsOnly(t *testing.T) {
	input := "{apiVersion: v1, kind: Pod, spec: {containers: [{name: web}]}}\n" + otherDocuments
	for _, kind := range []string{"Deployment", "StatefulSet", "DaemonSet"} {
		input += "---\n{apiVersion: apps/v1, kind: " + kind + ", spec: {template: " + podTemplate + "}}\n"
	}
	input += "---\n{apiVersion: v1, kind: List, items: [{apiVersion: batch/v1, kind: Job, spec: {template: " + podTemplate + "}},\n" +
		"  {apiVersion: batch/v1, kind: CronJob, spec: {jobTemplate: {spec: {template: " + podTemplate + "}}}},\n" +
		"  {apiVersion: v1, kind: Pod, metadata: {name: node}, spec: {hostNetwork: true}}]}"
	first, warnings, err := runInject(input, "--proxy-image", "example.org/proxy:1")
	if err != nil || !strings.Contains(first, otherDocuments) || !strings.HasPrefix(warnings, "warning: Pod node gets no sidecar: it uses hostNetwork") {
		t.Fatalf("%v\n%s\n%s", err, warnings, first)
	}
	for text, want := range map[string]int{"name: hanse-proxy\n": 6, "image: example.org/proxy:1\n": 12, "defaultMode: 288\n": 5, ": 9007199254740993\n": 5, "--probes=": 5} {
		if got := strings.Count(first, text); got != want {
			t.Errorf("%q occurs %d times, want %d", text, got, want)
		}
	}
	second, _, err := runInject(first, "--proxy-image", "example.org/proxy:2")
	if want := strings.ReplaceAll(first, "proxy:1", "proxy:2"); err != nil || second != want {
		t.Errorf("a second run must change only the image: %v\n%s", err, second)
	}
	windows := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(strings.ReplaceAll(input, "\n", "\r\n"))) {
		windows = append(windows, byte(unit), byte(unit>>8))
	}
	if got, _, err := runInject(string(windows), "--proxy-image", "example.org/proxy:1"); err != nil || got != first {
		t.Errorf("as PowerShell saves it: %v\n%s", err, got)
	}
}

func TestInjectKeepsJSONAndTakesTheChartsValues(t *testing.T) {
	values := processtest.WriteFile(t, "values.yaml", "injection: {enabled: false, capture: node, resources: {limits: {memory: 1Gi}}}")
	out, _, err := runInject(`{"apiVersion": "v1", "kind": "Pod", "spec": {"containers": []}}`, "--values", values)
	if err != nil || !json.Valid([]byte(out)) || strings.Contains(out, "NET_ADMIN") || !strings.Contains(out, `"memory": "1Gi"`) {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestInjectPrintsNothingAfterAnError(t *testing.T) {
	const good = "{apiVersion: v1, kind: Pod, spec: {}}\n---\n"
	for want, c := range map[string]struct {
		input string
		args  []string
	}{
		"standard input: line 3: Pod web: container app uses port 7721": {
			input: "{apiVersion: v1, kind: Pod, metadata: {name: web}, spec: {containers: [{name: app, ports: [{containerPort: 7721}]}]}}",
		},
		"Deployment web has no spec.template.spec": {input: "{apiVersion: apps/v1, kind: Deployment, metadata: {name: web}}"},
		"spec.containers":                          {input: "{apiVersion: v1, kind: Pod, spec: {containers: web}}"},
		"line 4: is neither valid YAML nor JSON":   {input: "a:\n\tb: c"},
		"specify --capture init":                   {args: []string{"--capture", "auto"}},
		"--service-cidr":                           {args: []string{"--service-cidr", "10.0.0.0/33"}},
		"is not IP:port":                           {args: []string{"--agent", "agent"}},
	} {
		out, _, err := runInject(good+c.input, c.args...)
		if out != "" || process.CodeOf(err) != process.ExitUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v and %q, want %q", err, out, want)
		}
	}
}

func TestInjectNamesTheItemThatFails(t *testing.T) {
	const (
		good = "{apiVersion: v1, kind: Pod, spec: {containers: [{name: web}]}}"
		bad  = "{apiVersion: v1, kind: Pod}"
		list = "apiVersion: v1\nkind: List\nitems:\n"
	)
	for name, c := range map[string]struct{ input, want string }{
		"a List":           {list + "- " + good + "\n- " + bad + "\n- " + bad, "line 5: items[1]: Pod"},
		"a later document": {good + "\n---\n" + list + "- " + bad, "line 6: items[0]: Pod"},
		"items without a kind": {
			"apiVersion: v1\nkind: PodList\nitems:\n- spec: {}\n- metadata: {name: web}",
			"line 5: items[1]: Pod web has no spec",
		},
		"a List in a List": {
			list + "- kind: List\n  items:\n  - " + good + "\n  - " + bad, "line 7: items[0].items[1]: Pod",
		},
		"a JSON array":          {"[\n{},\n" + `{"apiVersion": "v1", "kind": "Pod"}]`, "line 3: [1]: Pod"},
		"a workload with items": {"apiVersion: v1\nkind: Pod\nitems:\n- " + bad, "line 1: Pod"},
	} {
		out, _, err := runInject(c.input)
		if out != "" || err == nil || !strings.Contains(err.Error(), "standard input: "+c.want) {
			t.Errorf("%s: got %v and %q, want %q", name, err, out, c.want)
		}
	}
}
