package convert

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/gateway/capture"
)

const strictMode = "STRICT"

// peerAuthentication labels namespaces, which are Hanse's only unit for requiring mTLS.
func (c *converter) peerAuthentication(o *object) {
	modes := mapped(append(o.spec.get("portLevelMtls").fields(), o.spec.get("mtls")), func(n *node) *node { return n.get("mode") })
	for _, n := range modes {
		switch mode, strict := mtlsMode(n), c.isStrict(o.namespace); {
		case mode == "":
		case mode == strictMode && !strict:
			n.note(Looser, "mTLS can be required only for a whole namespace: make that strict, or allow only named clients with an AuthorizationPolicy")
		case mode != strictMode && strict:
			n.note(Stricter, "the namespace requires mTLS: list these pods' ports in their annotation %s", capture.AnnotationPlainPorts)
		case mode == "DISABLE":
			n.note(Differs, "plain text is accepted, but sidecars always use mTLS with each other")
		}
	}
	if namespaceMode(o) != strictMode {
		return
	}
	mtls := o.spec.get("mtls")
	namespaces := filter(c.namespaces, func(ns *object) bool { return ns.name == o.namespace })
	if o.namespace == c.RootNamespace {
		namespaces = filter(c.namespaces, func(ns *object) bool { return inMesh(ns) && c.modeOf(ns.name) == "" })
		mtls.note(Looser, "there is no mesh-wide setting: only the input's Namespaces with sidecar injection get the label %s=strict", capture.LabelMesh)
	} else if len(namespaces) == 0 {
		mtls.note(Looser, "add the Namespace to the input, or run 'kubectl label namespace %s %s=strict --overwrite'", o.namespace, capture.LabelMesh)
	}
	for _, ns := range namespaces {
		c.Manifests = append(c.Manifests, strictNamespace(ns))
		mtls.note(Differs, "the label %s=strict also injects Hanse's sidecars, so Istio's injection is turned off; restart the pods", capture.LabelMesh)
	}
}

// mtlsMode is empty for a mode that is inherited.
func mtlsMode(n *node) string {
	if n.text() == "UNSET" {
		return ""
	}
	if !slices.Contains([]string{"", strictMode, "PERMISSIVE", "DISABLE"}, n.text()) {
		n.fail("must be STRICT, PERMISSIVE, DISABLE or UNSET")
	}
	return n.text()
}

// namespaceMode is empty for a PeerAuthentication with a selector.
func namespaceMode(o *object) string {
	if len(o.spec.get("selector", "matchLabels").labels()) > 0 {
		return ""
	}
	return mtlsMode(o.spec.get("mtls", "mode"))
}

func (c *converter) modeOf(namespace string) string {
	return cmp.Or(mapped(filter(c.ofKind("PeerAuthentication"), func(o *object) bool { return o.namespace == namespace }), namespaceMode)...)
}

func (c *converter) isStrict(namespace string) bool {
	return cmp.Or(c.modeOf(namespace), c.modeOf(c.RootNamespace)) == strictMode
}

// injectionLabels put a namespace into Istio's mesh or Hanse's.
var injectionLabels = []string{"istio-injection", "istio.io/rev", "istio.io/dataplane-mode", capture.LabelMesh}

func inMesh(ns *object) bool {
	return slices.ContainsFunc(injectionLabels, func(name string) bool { return !slices.Contains([]string{"", "disabled", "none"}, ns.labels()[name]) })
}

// strictNamespace keeps the other labels and annotations, because 'kubectl apply' would remove them.
func strictNamespace(ns *object) Manifest {
	m := metadata{Name: ns.name, Labels: labels(ns.labels()), Annotations: ns.root.get("metadata", "annotations").labels()}
	if inMesh(ns) {
		// Omitting a label would not remove one that 'kubectl label' has set.
		m.Labels["istio-injection"], m.Labels["istio.io/dataplane-mode"] = "disabled", "none"
	}
	m.Labels[capture.LabelMesh] = string(capture.ModeStrict)
	delete(m.Annotations, "kubectl.kubernetes.io/last-applied-configuration")
	return Manifest{APIVersion: "v1", Kind: "Namespace", Metadata: m}
}
