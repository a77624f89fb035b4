package snapshot

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// Fence is the servers' part of a FailoverPolicy with active or unready: Reject. Clients avoid the same workloads, but they may be cut off from the
// change, and their open connections do not follow endpoints.
type Fence struct {
	// Policy is the policy's name; empty for a port without a fence.
	Policy string
	// Closed is set while the port must not serve.
	Closed bool
}

// On reports whether the port has a fence.
func (f Fence) On() bool { return f.Policy != "" }

func fencedPolicies(all []policy.FailoverPolicy) (out []policy.FailoverPolicy) {
	for _, p := range all {
		if _, fenced := p.Spec.Fence(); fenced {
			out = append(out, p)
		}
	}
	return out
}

// fence returns the fence of a service in this cluster. Such policies precede all others, and are the same for every locality.
func (b *builder) fence(k model.ServiceKey) Fence {
	name, order := route.PolicyFor(b.memory.rules.fenced, k, model.Locality{})
	return Fence{Policy: name, Closed: order.Excludes(b.in.Cluster)}
}

// admitted returns the workloads that may serve.
func (f Fence) admitted(own []server) []server {
	if !f.On() {
		return own
	}
	return slices.DeleteFunc(slices.Clone(own), func(w server) bool { return f.Closed || w.at.Unready })
}

// addresses returns the sorted IP addresses of the workloads that may serve; none without a fence, so that other ports do not depend on readiness.
func (f Fence) addresses(own []server) (out []string) {
	if f.On() {
		for _, w := range f.admitted(own) {
			out = append(out, w.at.Address)
		}
	}
	slices.Sort(out)
	return out
}
