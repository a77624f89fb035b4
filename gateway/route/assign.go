package route

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// LocalEndpoint is one workload of this cluster that serves the port: the address of its Envoy or, if it has none, its own.
type LocalEndpoint struct {
	// Address is an IP address.
	Address  string
	Port     uint16
	Locality model.Locality
	// Weight is relative to the other endpoints of its locality; 0 counts as 1.
	Weight    uint32
	Available bool
	// Unready is set if it is unavailable for another reason than draining.
	Unready bool
	// Plain is set for workloads without an Envoy.
	Plain bool
}

// RemoteCapacity is another cluster's capacity for the service in one locality.
type RemoteCapacity struct {
	Cluster model.ClusterName
	model.Capacity
	// Stale is set when the cluster has not confirmed it for longer than StaleAfter.
	Stale bool
	// Terminated is set for workloads without an Envoy, for which the cluster's gateways terminate TLS. To all others, they forward connections.
	Terminated bool
}

// Request is everything that one assignment is derived from. The order of its slices does not matter; Assign changes none of them
// and is fastest when they are sorted already (SortLocal, SortRemote, SortPoints).
type Request struct {
	Service model.ServiceKey
	// Cluster is the callers' own cluster and From their locality.
	Cluster model.ClusterName
	From    model.Locality
	Local   []LocalEndpoint
	Remote  []RemoteCapacity
	// Gateways are the other clusters' gateways. A cluster without any is left out, with its capacity.
	Gateways map[model.ClusterName][]GatewayPoint
	// Order is the policy for callers of From's region, see Follow.
	Order policy.RegionOrder
	// HomePlaced is set when a step of Order names a cluster of the callers' region. What no step names of that region then has no precedence.
	HomePlaced bool
	// Home, unless it is zero, puts the callers' own cluster before all others, whatever Order says of it.
	Home Home
	// Ramps holds percentages from 1 to 100, or HeldDown; an absent key is 100.
	Ramps map[RampKey]uint32
	// Drains holds the same for whole clusters that are drained, or return from a drain. The lower percentage applies.
	Drains map[model.ClusterName]uint32
	// Guarded is set when local workloads without an Envoy must be reached through Enforcers, the cluster's own gateways.
	Guarded   bool
	Enforcers []LocalEndpoint
	// Adaptive is set for a port whose requests may follow results and distances, unless Order forbids it. Shift is what Shifts has decided for it.
	Adaptive bool
	Shift    Shift
}

// Home is the place of the callers' own cluster for a Service's ordinary name.
type Home uint8

const (
	// HomeFirst makes the cluster one tier, as kube-proxy does. It spills over only when no endpoint is ready, unless the policy sets a threshold: pods
	// that start or end in a rolling update must not send requests to other regions.
	HomeFirst Home = iota + 1
	// HomeByZone is HomeFirst, with a tier before it for the callers' zone.
	HomeByZone
)

// Assign derives the endpoints for callers in one locality, with priorities and weights.
//
// Capacity is sorted into tiers: the callers' zone, their region, each region or step of the policy's order, all others; then the same once more for
// clusters that only degraded paths lead to, and again for stale capacity. A tier serves the share min(1, 1.4 × ready/total) of the calls, unless the
// policy sets another factor, and the rest spills over to the next tier. The tiers that together serve everything share priority 0 by weight; every further tier is a priority of its own, used when
// those before it are dead. Capacity that is held down comes after them, and so does a degraded path to a cluster that also has a better one.
//
// For an Adaptive port, the tier of all other regions is divided by distance, and Shift then moves shares between places.
//
// Endpoints that are known to be bad have one last priority of their own. Beside healthy ones they would make Envoy scale priorities and localities
// down, for which the shares have allowed already; in the last priority they are used only when nothing else is left (panic threshold 1).
func Assign(r Request) Assignment {
	// A federation's usual number of sources fits the stack.
	var few [12]source
	sources := collect(&r, few[:0])
	atHome := r.atHome(sources)
	a := r.assign(sources)
	a.Adaptive = r.adapts()
	if a.Adaptive {
		a.AtHome = atHome
		a.ShiftedFrom = r.Shift.sources(r.Cluster)
		a.Suspect = len(a.ShiftedFrom) > 0 && r.Shift.suspect()
	}
	return a
}

// atHome reports whether the first tier, ready or not, is in the callers' own cluster.
func (r *Request) atHome(sources []source) bool {
	elsewhere := func(s source) bool { return s.rank == sources[0].rank && s.cluster != r.Cluster }
	return len(sources) > 0 && !slices.ContainsFunc(sources, elsewhere)
}

func (r *Request) assign(sources []source) Assignment {
	sources, endpoints := place(r, sources)
	if len(sources) == 0 {
		return Assignment{}
	}
	out := make([]Priority, 0, 2)
	add := func(groups []Group) {
		if len(groups) > 0 {
			out = append(out, Priority{Groups: groups})
		}
	}
	serving, waiting := split(sources)
	if len(r.Shift) > 0 && r.adapts() {
		serving, waiting = r.shifted(sources, len(serving))
	}
	add(healthyGroups(serving, endpoints))
	for len(waiting) > 0 {
		end := tierEnd(waiting, 0)
		if len(out) == maxPriorities-3 {
			end = len(waiting)
		}
		add(healthyGroups(waiting[:end], endpoints))
		waiting = waiting[end:]
	}
	add(heldGroups(sources, endpoints))
	add(badGroups(sources, endpoints))
	if r.Guarded {
		return throughGateways(Assignment{Priorities: out}, r.Enforcers)
	}
	return Assignment{Priorities: out}
}

// split divides all calls among the sources. It returns the sources that serve them together, and those of the tiers that are used only when these
// are dead.
func split(sources []source) (serving, waiting []source) {
	remaining, first := 1.0, 0
	for at := 0; at < len(sources); {
		end := tierEnd(sources, at)
		if remaining <= negligible {
			divide(sources[at:end], 1)
		} else if share := divide(sources[at:end], remaining); share > 0 {
			remaining -= share
			first = end
		}
		at = end
	}
	return sources[:first], sources[first:]
}
