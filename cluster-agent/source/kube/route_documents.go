package kube

import (
	"sync/atomic"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/kube/gatewayapi"
	"github.com/hanse-mesh/hanse/internal/run"
)

// routeDocuments is the part of the index for the federation's routes. Proxies handle the Services that they name, as
// they do those of route objects, even if these are neither exported nor in a namespace of the mesh.
type routeDocuments struct {
	policies atomic.Pointer[policy.Enforced]
	// services are the named Services, and basis is what they were derived from.
	services map[model.ServiceKey]bool
	basis    documentsBasis
}

type documentsBasis struct {
	policies *policy.Enforced
	ingress  *gatewayapi.Ingress
	sidecars bool
}

// SetPolicies replaces the federation's policies. It takes no lock, so its caller may hold one.
func (s *Source) SetPolicies(policies *policy.Enforced) {
	s.index.routes.documents.policies.Store(policies)
	run.Signal(s.wake)
}

// settleDocuments marks the Services that route documents newly name for the cluster's Gateways or sidecars.
func (x *index) settleDocuments() {
	d := &x.routes.documents
	basis := documentsBasis{policies: d.policies.Load(), ingress: x.routes.ingress.resolved, sidecars: x.mesh.active}
	if basis == d.basis {
		return
	}
	named := basis.services()
	for k := range named {
		if !d.services[k] {
			x.activateMesh()
			x.touch(k)
		}
	}
	d.basis = basis
	d.services = named
}

func (b documentsBasis) services() map[model.ServiceKey]bool {
	out := map[model.ServiceKey]bool{}
	for _, route := range b.policies.Set().Routes() {
		for _, p := range route.Spec.ParentRefs {
			if b.sidecars && !p.IsGateway() || b.ingress.TakesDocuments(p) {
				for _, k := range route.Spec.Services(p) {
					out[k] = true
				}
			}
		}
	}
	return out
}
