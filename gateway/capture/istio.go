package capture

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
)

// Istio's settings of a pod that injection honors, so that a namespace can move without a change of its workloads.
const (
	IstioInject         = "sidecar.istio.io/inject"
	IstioInboundPorts   = "traffic.sidecar.istio.io/excludeInboundPorts"
	IstioOutboundPorts  = "traffic.sidecar.istio.io/excludeOutboundPorts"
	IstioOutboundRanges = "traffic.sidecar.istio.io/excludeOutboundIPRanges"
)

// OptsOutOfIstio reports whether a pod has turned Istio's sidecar off, and has no LabelMesh to override that.
func OptsOutOfIstio(labels, annotations map[string]string) bool {
	return labels[LabelMesh] == "" && DisablesIstioSidecar(labels[IstioInject], annotations[IstioInject])
}

// DisablesIstioSidecar evaluates a pod's label and annotation IstioInject. As in Istio, the label takes precedence.
func DisablesIstioSidecar(label, annotation string) bool { return cmp.Or(label, annotation) == "false" }

// WithIstioExclusions returns a pod's annotations with the equivalents of Istio's excluded ports and ranges. An
// annotation of Hanse that the pod has already takes precedence, even if it is empty.
func WithIstioExclusions(annotations map[string]string) (map[string]string, error) {
	out := maps.Clone(annotations)
	if _, own := annotations[AnnotationPlainPorts]; !own && annotations[IstioInboundPorts] != "" {
		if _, err := ParsePorts(annotations[IstioInboundPorts]); err != nil {
			return nil, fmt.Errorf("annotation %s: %w", IstioInboundPorts, err)
		}
		out[AnnotationPlainPorts] = annotations[IstioInboundPorts]
	}
	outbound := strings.Join(entries(annotations[IstioOutboundPorts]+","+annotations[IstioOutboundRanges]), ",")
	if _, own := annotations[AnnotationExclude]; !own && outbound != "" {
		if err := new(Scope).AddExcluded(outbound); err != nil {
			return nil, fmt.Errorf("annotation %s or %s: %w", IstioOutboundPorts, IstioOutboundRanges, err)
		}
		out[AnnotationExclude] = outbound
	}
	return out, nil
}
