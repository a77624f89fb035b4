// Package route owns the choice of where calls go: for each service and each locality of callers, ordered sets of endpoints with weights.
//
// It is pure. Envoy's priorities react only to the death of endpoints; the share of each tier while it is alive is decided here.
package route

import (
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// Assignment holds the endpoints of one service port for callers in one locality. It becomes one EDS resource. An
// address and port belong to one group, a relay's to one of each cluster, and appear there once for each Via.
// Priorities have no gaps, and every group has a weight of 1 or more.
type Assignment struct {
	Priorities []Priority `json:"priorities"`
	// Adaptive is set if results may decide where requests go.
	Adaptive bool `json:"-"`
	// AtHome is set for an Adaptive one if only the callers' own cluster serves them while it is ready.
	AtHome bool `json:"-"`
	// ShiftedFrom has the clusters whose requests a Shift moves, while it gives some to other clusters.
	ShiftedFrom []model.ClusterName `json:"-"`
	// Suspect is set if those requests may be what has exhausted them.
	Suspect bool `json:"-"`
}

// Priority is used when those before it are dead.
type Priority struct {
	Groups []Group `json:"groups"`
}

// Group is the endpoints of one cluster in one locality; Envoy sees it as a locality with a weight.
type Group struct {
	Cluster  model.ClusterName `json:"cluster"`
	Locality model.Locality    `json:"locality"`
	// Weight is the group's part of its priority, 1 to 10,000.
	Weight    uint32     `json:"weight"`
	Endpoints []Endpoint `json:"endpoints"`
	// Sidecars is the number of ready sidecars behind the gateways, if requests are balanced over them: then at least 1. Assign leaves it 0.
	Sidecars uint32 `json:"sidecars,omitempty"`
	// Slots is the number of the gateways' slots that clients use to reach those sidecars.
	Slots uint32 `json:"-"`
	// Gives is set if a Shift moves some of its requests elsewhere.
	Gives bool `json:"-"`
}

// Endpoint is a workload of this cluster, or a gateway.
type Endpoint struct {
	// Address is an IP address.
	Address string `json:"address"`
	Port    uint16 `json:"port"`
	// Weight is relative to its group, 1 or more.
	Weight uint32 `json:"weight"`
	// Healthy is false for an endpoint that is known to be unready, draining or unreachable and is kept for the case that
	// nothing else is left.
	Healthy bool `json:"healthy"`
	Gateway bool `json:"gateway,omitempty"`
	// Unreached is set for a gateway that probes do not reach.
	Unreached bool `json:"unreached,omitempty"`
	// Relayed is that of the GatewayPoint.
	Relayed bool `json:"relayed,omitempty"`
	Via     Via  `json:"via,omitempty"`
	// Slack is that of the GatewayPoint.
	Slack time.Duration `json:"-"`
}

// Via is the kind of connection to an endpoint.
type Via string

// The kinds, the best first.
const (
	// ViaEnvoy is mutual TLS with the workload's own Envoy, in this cluster or behind a gateway that forwards connections.
	ViaEnvoy Via = ""
	// ViaTerminated is mutual TLS with a gateway, which terminates it for workloads without an Envoy.
	ViaTerminated Via = "terminated"
	// ViaPlain is plain text, to a workload of this cluster without an Envoy.
	ViaPlain Via = "plain"
)

// Reachability is a prober's verdict on a gateway address. Unknown counts as healthy.
type Reachability int

// The verdicts.
const (
	ReachUnknown Reachability = iota
	ReachGood
	ReachBad
)

// GatewayPoint is one resolved address of a gateway of another cluster.
type GatewayPoint struct {
	// Address is an IP address.
	Address  string
	Port     uint16
	Locality model.Locality
	Draining bool
	Reach    Reachability
	// Degraded is set when the path there is much slower than usual, or loses packets.
	Degraded bool
	// Relayed is set if the address is that of a relay in another cluster.
	Relayed bool
	// Distance is the usual round trip; 0 if it is not known.
	Distance time.Duration
	// Slack is the time by which a long path extends the timeouts of connections.
	Slack time.Duration
}

// usable reports whether new calls may be sent to the gateway.
func (p GatewayPoint) usable() bool { return !p.Draining && p.Reach != ReachBad }
