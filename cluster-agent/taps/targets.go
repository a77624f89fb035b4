package taps

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// target is a workload whose requests a tap may select.
type target struct {
	model.Workload
	// serves is set if it receives the tapped service's requests, or is the tapped workload.
	serves bool
}

// targetsOf returns the namespace of a tap's service or workload, if the site knows that, and the workloads to tap.
func targetsOf(spec model.TapSpec, in snapshot.Inputs, s *snapshot.Snapshot) (namespace string, out []target) {
	if _, id, _ := strings.Cut(spec.Workload, "/"); id != "" {
		if i := slices.IndexFunc(in.Workloads, func(w model.Workload) bool { return w.ID == id }); i >= 0 {
			return scopeOf(in.Workloads[i]), []target{{in.Workloads[i], true}}
		}
		return "", nil
	}
	var key model.ServiceKey
	key.Namespace, key.Name, _ = strings.Cut(spec.Service, "/")
	callable := slices.ContainsFunc(s.Services, func(p *snapshot.ServicePort) bool { return p.Service == key })
	terminated := slices.ContainsFunc(s.Terminated, func(t *snapshot.Terminated) bool { k, _, _ := model.ServedAs(t.SNI); return k == key })
	for _, w := range in.Workloads {
		pod := in.Capture.Pods.At(w.ID)
		serves := w.Service == key || w.Gateway != nil && terminated || w.Ingress != nil && key == model.ServiceKey{Namespace: w.Namespace, Name: w.ServiceAccount} ||
			pod != nil && slices.ContainsFunc(pod.Ports, func(p capture.Port) bool { return p.Service == key })
		calls := callable && (w.Open != nil || w.Capture != nil || w.Egress != nil || w.Ingress != nil) ||
			slices.ContainsFunc(w.Upstreams, func(u model.Upstream) bool { return u.Service == key })
		if serves || calls {
			out = append(out, target{w, serves})
		}
	}
	if out = append(out, plainPods(key, in.Pods)...); callable || len(out) > 0 {
		namespace = key.Namespace
	}
	return namespace, out
}

func plainPods(key model.ServiceKey, all []model.ServicePods) (out []target) {
	for _, pods := range all {
		if pods.Service != key {
			continue
		}
		for _, w := range pods.Workloads {
			if w.Plain {
				out = append(out, target{w, true})
			}
		}
	}
	return out
}

// scopeOf returns the namespace for which a tap of the workload must be authorized. A gateway carries the requests of all.
func scopeOf(w model.Workload) string {
	if w.Gateway != nil {
		return model.SystemNamespace
	}
	return w.Namespace
}
