package explain

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// capturedPods returns this cluster's pods with an injected sidecar that serve the port.
func (x *explainer) capturedPods() []model.Workload {
	if x.port == nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(x.port.Own), func(w model.Workload) bool { return !w.Captured })
}

// podOf returns a captured workload's pod, and the index of the explained port in its ports; -1 if either is unknown.
func (x *explainer) podOf(w model.Workload) (*capture.Pod, int) {
	name := strings.TrimPrefix(w.ID, x.q.Service.Path()+"/")
	pod := x.in.Facts.Capture.Pods.At(model.PodWorkloadID(w.Namespace, name))
	if pod == nil {
		return nil, -1
	}
	return pod, slices.IndexFunc(pod.Ports, func(p capture.Port) bool {
		return p.Service == x.q.Service && p.Number == x.port.Port.Number
	})
}

// strictProblems says whether this cluster's pods reject clients without a sidecar.
func (x *explainer) strictProblems() []string {
	for _, w := range x.capturedPods() {
		pod, own := x.podOf(w)
		if own >= 0 && pod.Strict && !slices.Contains(pod.PlainPorts, pod.Ports[own].Target) {
			return []string{model.Text("pods of %s in this cluster are in strict mode, and reject plain text: give "+
				"their clients a sidecar, or list the port in %s", x.q.Service, capture.AnnotationPlainPorts)}
		}
	}
	return nil
}

// localProblems tells why an ordinary name without endpoints does not fail over, although other clusters offer the service.
func (x *explainer) localProblems() []string {
	local := x.in.Facts.Capture.Services.At(x.q.Service.Path())
	elsewhere := slices.ContainsFunc(x.of.Permissions, func(p Permission) bool { return p.Offered && p.Cluster != x.in.Facts.Cluster })
	if x.caller == nil || !x.caller.CapturesPod() || local == nil || local.Failover || len(x.of.Priorities) > 0 || !elsewhere {
		return nil
	}
	why := "it is not exported here"
	if local.Exported {
		why = "it is headless, or has the annotation " + capture.AnnotationFailover + "=false"
	}
	return []string{model.Text("Service %s has no endpoints in this cluster, and does not fail over because %s", x.q.Service, why)}
}

type servicePort struct {
	service model.ServiceKey
	model.Port
}

// sharing returns the service ports whose policies apply to all requests in a cluster: the port itself, and in this cluster those that lead to the same port
// of every captured pod.
func (x *explainer) sharing(cluster model.ClusterName) []servicePort {
	out, pods := []servicePort{{x.q.Service, x.port.Port}}, x.capturedPods()
	if cluster != x.in.Facts.Cluster || len(pods) == 0 {
		return out
	}
	common := x.besides(pods[0])
	for _, w := range pods[1:] {
		others := x.besides(w)
		common = slices.DeleteFunc(common, func(s servicePort) bool { return !slices.Contains(others, s) })
	}
	return asServed(append(out, common...))
}

// asServed gives ports the protocol by which the sidecar serves them: HTTP if any of them declares it, unless another carries TLS.
func asServed(ports []servicePort) []servicePort {
	has := func(is func(servicePort) bool) bool { return slices.ContainsFunc(ports, is) }
	http := ports[0].Protocol.IsHTTP() ||
		has(func(s servicePort) bool { return s.Protocol.IsHTTP() }) && !has(func(s servicePort) bool { return snapshot.CarriesTLS(s.Port) })
	for i, s := range ports {
		if http && !s.Protocol.IsHTTP() {
			ports[i].Protocol = model.ProtocolHTTP
		}
	}
	return ports
}

// besides returns the other service ports that lead to the same port of a captured pod.
func (x *explainer) besides(w model.Workload) (out []servicePort) {
	known := x.in.Facts.Capture
	pod, own := x.podOf(w)
	if own < 0 {
		return nil
	}
	for i, p := range pod.Ports {
		service := known.Services.At(p.Service.Path())
		if i == own || p.Target != pod.Ports[own].Target || service == nil {
			continue
		}
		for _, port := range service.Ports {
			if port.SameSocket(model.Port{Number: p.Number, Protocol: model.ProtocolTCP}) {
				out = append(out, servicePort{p.Service, port})
			}
		}
	}
	return out
}
