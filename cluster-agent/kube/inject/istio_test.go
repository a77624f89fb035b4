package inject

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

func istioPod(labels, annotations string) []byte {
	const form = "{metadata: {labels: {%s}, annotations: {%s}}, spec: {containers: [{name: web}]}}"
	return fmt.Appendf(nil, form, labels, annotations)
}

func istioConfig() Config {
	c := config()
	c.IstioSettings = true
	return c
}

func TestIstioSettingsNeedTheLabel(t *testing.T) {
	for _, annotation := range []string{capture.IstioInject + `: "false"`, capture.IstioInboundPorts + `: "9090"`} {
		pod := istioPod("", annotation)
		got := podOf(injected(t, pod, config()))
		if !hasSidecar(got) || got.Annotations[capture.AnnotationPlainPorts] != "" {
			t.Errorf("%s takes effect", annotation)
		}
		pods := []corev1.Pod{*podOf(pod)}
		without, with := Forecast(pods, nil, config()), Forecast(pods, nil, istioConfig())
		if !strings.Contains(fmt.Sprint(without), LabelIstioSettings) || len(with) > 0 {
			t.Errorf("%s gets the warnings %q, and with the label %q", annotation, without, with)
		}
	}
}

func TestIstioOptOuts(t *testing.T) {
	const off, on = capture.IstioInject + `: "false"`, capture.IstioInject + `: "true"`
	for metadata, skipped := range map[[2]string]bool{
		{off, ""}: true, {"", off}: true, {on, off}: false, {off + ", hanse.dev/mesh: enabled", ""}: false,
	} {
		result, err := Pod(podOf(istioPod(metadata[0], metadata[1])), istioConfig())
		if err != nil || (result.Skipped != "") != skipped {
			t.Errorf("%q: skipped %q, error %v", metadata, result.Skipped, err)
		}
	}
}

func TestIstioExclusions(t *testing.T) {
	const istio = capture.IstioInboundPorts + `: "9090", ` + capture.IstioOutboundPorts + `: "5432, 6379", ` +
		capture.IstioOutboundRanges + ": 10.1.0.0/16, "
	for own, want := range map[string][2]string{
		"": {"9090", `"--exclude=10.1.0.0/16,5432,6379"`},
		`hanse.dev/plain-ports: "", hanse.dev/capture-exclude: "25"`: {"", `"--exclude=25"`},
	} {
		got := injected(t, istioPod("", istio+own), istioConfig())
		if podOf(got).Annotations[capture.AnnotationPlainPorts] != want[0] || !strings.Contains(string(got), want[1]) {
			t.Errorf("want %q in %s", want, got)
		}
	}
	for _, key := range []string{capture.IstioInboundPorts, capture.IstioOutboundPorts} {
		if _, err := Pod(podOf(istioPod("", key+": http")), istioConfig()); !strings.Contains(fmt.Sprint(err), key) {
			t.Errorf("an invalid %s: %v", key, err)
		}
	}
}
