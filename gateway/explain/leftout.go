package explain

import (
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// LeftOut is capacity that no call is sent to.
type LeftOut struct {
	Cluster  model.ClusterName `json:"cluster"`
	Locality model.Locality    `json:"locality"`
	Reason   string            `json:"reason"`
}

// remoteKind is another cluster's workloads with a sidecar, or those without one.
type remoteKind struct {
	cluster    model.ClusterName
	terminated bool
}

// leftOut finds the capacity that is offered and has no group in the assignment. Another cluster has one group for all of its localities.
func (x *explainer) leftOut(a route.Assignment) []LeftOut {
	kinds := map[remoteKind]bool{}
	localities := map[model.Locality]bool{}
	for _, p := range a.Priorities {
		for _, g := range p.Groups {
			for _, e := range g.Endpoints {
				kinds[remoteKind{g.Cluster, e.Via == route.ViaTerminated}] = true
			}
			if g.Cluster == x.in.Facts.Cluster {
				localities[g.Locality] = true
			}
		}
	}
	out := []LeftOut{}
	for _, w := range x.port.Own {
		if !localities[w.Locality] {
			localities[w.Locality] = true
			why := x.tierText(x.in.Facts.Cluster, w.Locality)
			if o := x.port.Request.Order; o.Fenced() && !o.Excludes(x.in.Facts.Cluster) && !w.Health.Ready {
				why = x.unreadyText()
			}
			out = append(out, LeftOut{x.in.Facts.Cluster, w.Locality, why})
		}
	}
	for _, c := range x.port.Request.Remote {
		switch {
		case kinds[remoteKind{c.Cluster, c.Terminated}]:
		case kinds[remoteKind{c.Cluster, !c.Terminated}] && !x.excluded(c):
			out = append(out, LeftOut{c.Cluster, c.Locality, x.whyKindLeftOut(c)})
		default:
			out = append(out, LeftOut{c.Cluster, c.Locality, x.whyLeftOut(c)})
		}
	}
	return out
}

func (x *explainer) excluded(c route.RemoteCapacity) bool {
	return x.port.Request.Tier(c.Cluster, c.Locality).Kind == route.TierNever
}

func (x *explainer) whyLeftOut(c route.RemoteCapacity) string {
	points := x.port.Request.Gateways[c.Cluster]
	switch {
	case len(points) == 0:
		return fmt.Sprintf("cluster %s has no known gateway: 'hanse check' shows if one was lost or has no relay, and 'hanse proxy --gateway' starts one", c.Cluster)
	case x.excluded(c):
		return x.tierText(c.Cluster, c.Locality)
	case x.port.Request.Order.Fenced() && c.Ready == 0:
		return x.unreadyText()
	case !slices.ContainsFunc(points, func(p route.GatewayPoint) bool { return !p.Draining }):
		return fmt.Sprintf("all gateways of cluster %s are draining or not ready, and other endpoints are available", c.Cluster)
	default:
		return fmt.Sprintf("the gateways of cluster %s have the same addresses as those of a nearer cluster", c.Cluster)
	}
}

// whyKindLeftOut says why capacity gets no requests although its cluster's other kind of workloads does.
func (x *explainer) whyKindLeftOut(c route.RemoteCapacity) string {
	subject := "the capacity with sidecars"
	if c.Terminated {
		subject = "the capacity without sidecars"
	}
	if c.Ready == 0 {
		return subject + " is not ready"
	}
	return subject + " " + x.heldText()
}

func (x *explainer) unreadyText() string {
	return "not ready, and FailoverPolicy " + x.of.Policy.Name + " rejects requests to unready workloads"
}
