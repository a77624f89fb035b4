package kube

import (
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// A sidecar accepts connections only for the Services that select its pod. When a selector or label moves between running pods, the new sidecar must
// therefore learn of it before the clients, and the old one after them.
const (
	// selectDelay is the time for which clients keep the old endpoints. It is kube-proxy's default minSyncPeriod.
	selectDelay = time.Second
	// deselectGrace is the time for which the old pod still accepts connections.
	deselectGrace = 10 * time.Second
)

// handover holds the ends of those delays.
type handover struct {
	now      time.Time
	services map[model.ServiceKey]time.Time
	pods     map[objectKey]time.Time
}

// advance sets the time, and marks what is due.
func (x *index) advance(now time.Time) {
	h := &x.mesh.handover
	h.now = now
	for k, end := range h.services {
		if !now.Before(end) {
			x.touch(k)
		}
	}
	for k, end := range h.pods {
		if !now.Before(end) {
			delete(h.pods, k)
			x.mesh.pods[k] = true
		}
	}
}

func (h *handover) pending() bool { return len(h.services)+len(h.pods) > 0 }

// noteEndpoint delays the endpoints of a Service if a ready one has ports that its sidecar does not know. Further ones do not prolong the delay.
func (x *index) noteEndpoint(k model.ServiceKey, e endpoint, ports []capture.Port) {
	h, was := &x.mesh.handover, x.mesh.cluster.Pods.At(model.PodWorkloadID(k.Namespace, e.pod))
	if was != nil && e.open() && len(x.told[k].pods) > 0 && h.services[k].IsZero() && lacksAny(was.Ports, ports) {
		h.services[k] = h.now.Add(selectDelay)
	}
}

// holds reports whether a Service keeps its old endpoints for now.
func (h *handover) holds(k model.ServiceKey) bool {
	if h.now.Before(h.services[k]) {
		return true
	}
	delete(h.services, k)
	return false
}

// follow sets the former ports of a pod whose ports may have changed.
func (h *handover) follow(k objectKey, was, is *capture.Pod) {
	const mostFormer = 32
	if was == nil {
		return
	}
	recent := was.Ports
	if _, pending := h.pods[k]; pending {
		recent = slices.Concat(was.Ports, was.Deselected)
	}
	if lacksAny(is.Ports, was.Ports) {
		h.pods[k] = h.now.Add(deselectGrace)
	}
	for _, p := range slices.Concat(was.Ports, was.Former) {
		if len(is.Former) < mostFormer && !slices.Contains(is.Ports, p) {
			if is.Former = append(is.Former, p); slices.Contains(recent, p) {
				is.Deselected = append(is.Deselected, p)
			}
		}
	}
}

func lacksAny(list, wanted []capture.Port) bool {
	return slices.ContainsFunc(wanted, func(p capture.Port) bool { return !slices.Contains(list, p) })
}
