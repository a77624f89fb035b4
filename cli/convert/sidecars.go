package convert

import (
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// sidecar lists a Sidecar. Its hosts only save memory, unless connections to all others are blocked.
func (c *converter) sidecar(o *object) {
	o.spec.get("workloadSelector", "labels").labels()
	mode := o.spec.get("outboundTrafficPolicy", "mode")
	if !mode.given() {
		mode = c.meshSetting("outboundTrafficPolicy", "mode")
	}
	if mode.text() == "REGISTRY_ONLY" {
		o.spec.drop(Looser, "sidecars do not restrict egress: use NetworkPolicies")
		return
	}
	for _, n := range o.spec.get("egress").items() {
		n.get("hosts").texts()
		n.get("port").used = true
	}
	if c.mesh == nil && !mode.given() {
		o.spec.note(Looser, "may restrict egress, which sidecars do not: add Istio's ConfigMap to the input")
		return
	}
	o.spec.note(Omitted, "is not needed: sidecars load only the destinations that they use")
}

// excludedPorts returns the inbound ports of a workload that bypass Istio's sidecar, and the node that lists them.
func (w workload) excludedPorts() ([]string, *node) {
	n := w.annotations.get(capture.IstioInboundPorts)
	ports, err := capture.ParsePorts(n.text())
	if err != nil {
		n.fail("%v", err)
	}
	// These belong to the sidecar itself.
	ports = filter(ports, func(port uint16) bool { return !slices.Contains([]uint16{15020, 15021, 15090}, port) })
	return mapped(ports, func(port uint16) string { return fmt.Sprint(port) }), n
}

// noteExclusions lists the ports that bypass Istio's policies, but not those of the result.
func (c *converter) noteExclusions() {
	for _, w := range c.workloads {
		if only := w.annotations.get("traffic.sidecar.istio.io/includeInboundPorts"); only.given() &&
			only.text() != policy.Any && (c.isStrict(w.namespace) || c.guardOf(w) != "") {
			only.note(Stricter, "policies apply to all ports: list the others in %s", capture.IstioInboundPorts)
		}
		if ports, n := w.excludedPorts(); len(ports) > 0 && c.guardOf(w) != "" {
			n.note(Stricter, "%s also applies to these ports: allow their clients", c.guardOf(w))
		}
	}
}

// noteOptOuts lists the Services for which Istio does not enforce a policy, because their pods have no sidecar.
// Hanse's gateway enforces it for them.
func (g guard) noteOptOuts() {
	everything := func(rule *node) bool { return len(rule.fields()) == 0 }
	if g.allows() && slices.ContainsFunc(g.of.spec.get("rules").items(), everything) || g.of.isAttached() {
		return
	}
	for _, w := range g.of.pods() {
		served := func(s *service) bool { return len(s.Selector) > 0 && s.serves(w) }
		ofIstio := w.proxyOnly || w.podLabels["istio"] != ""
		if !ofIstio && w.optsOut() && slices.ContainsFunc(g.byNamespace[w.namespace].services, served) {
			g.of.spec.note(Stricter, "also applies to %s, which has no sidecar in Istio: allow its clients", w.object)
		}
	}
}

func (w workload) optsOut() bool {
	return capture.DisablesIstioSidecar(w.podLabels[capture.IstioInject], w.annotations.get(capture.IstioInject).text())
}

// guardOf names one of Istio's AuthorizationPolicies that selects a workload; empty if none does.
func (c *converter) guardOf(w workload) string {
	guards := c.ofKind("AuthorizationPolicy")
	if i := slices.IndexFunc(guards, func(o *object) bool { return o.selects(w) }); i >= 0 {
		return guards[i].String()
	}
	return ""
}
