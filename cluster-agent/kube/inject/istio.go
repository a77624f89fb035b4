package inject

import (
	"maps"

	corev1 "k8s.io/api/core/v1"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

// LabelIstioSettings, if "true" on a namespace, makes injection honor Istio's opt-outs and exclusions. That needs a
// label, because a pod may have left Istio by these settings, and would lose its mTLS and policies with its sidecar.
const LabelIstioSettings = "hanse.dev/istio-settings"

// ignoresIstio reports whether a pod has settings of Istio that would take effect with IstioSettings.
func (c Config) ignoresIstio(pod *corev1.Pod) bool {
	if c.IstioSettings {
		return false
	}
	translated, err := capture.WithIstioExclusions(pod.Annotations)
	return err != nil || !maps.Equal(translated, pod.Annotations) || capture.OptsOutOfIstio(pod.Labels, pod.Annotations)
}

// annotationsOf returns a copy of the annotations that apply to a pod.
func (c Config) annotationsOf(pod *corev1.Pod) (map[string]string, error) {
	own := with(pod.Annotations, capture.AnnotationSkipped, "")
	if c.IstioSettings {
		return capture.WithIstioExclusions(own)
	}
	return own, nil
}
