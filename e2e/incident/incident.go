// Package incident owns the acceptance test of failover: descriptions of whole incidents, their generator, and their
// score. The simulation and the benchmark with real Envoys play the same descriptions.
//
// It is pure.
package incident

import (
	"slices"
	"time"
)

const (
	// WarmUp is the time of ordinary traffic before an incident. Its requests are not scored.
	WarmUp = 15 * time.Second
	// Aftermath is the time after the repair whose requests are scored.
	Aftermath = time.Minute
	// restartTime is the time for which a workload of a rolling deployment is unready.
	restartTime = 3 * time.Second
)

// Sites are the clusters, each in a region of its own. Clients prefer their own, and then follow this order.
var Sites = []string{"eu", "us", "ap"}

// Incident is one service with its clients, and a fault that begins at time 0.
type Incident struct {
	Name      string
	Workloads []Workload
	Clients   []Client
	// Lasts is the time of the repair.
	Lasts time.Duration
	// GRPC makes all requests unary gRPC requests, none of which is safe to repeat.
	GRPC bool
	// Ingress makes the clients in the first site use an ingress instead of a sidecar.
	Ingress bool

	// Only the simulation plays the rest.

	// Plain makes the workloads pods without sidecars, which other sites reach through a gateway.
	Plain bool
	// Chain puts a healthy service between the clients and this one.
	Chain bool
	// Irregular draws the intervals of requests from an exponential distribution, and varies latencies widely.
	Irregular bool
	// Cold is added to the latency of other sites' requests for 10 s after the first, as by a cold cache.
	Cold time.Duration
	// SharedSlots, if set, is the number of requests that a dependency of all workloads serves at once. Each request
	// waits for one of them while it holds its workload's slot.
	SharedSlots int
	// RoundTrip is the delay between sites, and ReportDelay that of the proxies' reports to their agents.
	RoundTrip, ReportDelay time.Duration
}

// Scaled returns the incident with its rates and capacities multiplied by a factor.
func (in Incident) Scaled(factor int) Incident {
	in.Workloads = slices.Clone(in.Workloads)
	for i := range in.Workloads {
		w := &in.Workloads[i]
		w.Slots *= factor
		w.Queue *= factor
	}
	in.Clients = slices.Clone(in.Clients)
	for i := range in.Clients {
		c := &in.Clients[i]
		c.Rate *= float64(factor)
		c.Surge *= float64(factor)
		c.Threads *= factor
	}
	return in
}

// Workload is one instance of the service.
type Workload struct {
	// Zone is a letter; empty is "a", where the clients are.
	Site, Zone string
	// Latency is the time for which a request holds a slot, also if its client has left.
	Latency time.Duration
	// Slots is the number of requests that it serves at once; 0 for any number. Queue more wait in order of arrival,
	// and the rest get 503.
	Slots, Queue int
	// Fault applies from time 0 until the repair.
	Fault Fault
	// Restart, if set, is the time from which it is unready for restartTime, and then slow for as long.
	Restart time.Duration
}

// FaultAt returns its behaviour at a time, in an incident that is repaired at another.
func (w Workload) FaultAt(now, repair time.Duration) Fault {
	switch since := now - w.Restart; {
	case w.Restart > 0 && since >= 0 && since < restartTime:
		return Fault{Unready: true}
	case w.Restart > 0 && since >= 0 && since < 2*restartTime:
		return Fault{Latency: 2 * w.Latency}
	case now >= 0 && now < repair:
		return w.Fault
	}
	return Fault{}
}

// rolling makes the first site's workloads restart one after the other, within a time.
func rolling(workloads []Workload, lasts time.Duration) []Workload {
	for i, w := range workloads {
		if w.Site == Sites[0] {
			workloads[i].Restart = 1 + time.Duration(i)*lasts/4
		}
	}
	return workloads
}

// Fault is a workload's behaviour during an incident. The zero value is healthy.
type Fault struct {
	// Errors is the share of requests that get Status at once, or 500 if that is 0.
	Errors float64
	Status int
	// Hangs holds all requests until the repair. Those whose clients have left are then dropped.
	Hangs bool
	// Latency, if set, replaces the workload's.
	Latency time.Duration
	// Unready makes it fail its health check.
	Unready bool
}

// Client sends requests at intervals that vary by 30 %, whatever has become of earlier ones.
type Client struct {
	Site string
	// Proxy numbers its proxy among those of the site.
	Proxy int
	// Rate is in requests per second. Surge is added from time 0 until the repair.
	Rate, Surge float64
	// Writes is the share of POST requests. The others are GET requests.
	Writes float64
	// Timeout applies to each try; 0 is none. Retries is the number of immediate further tries after a failure.
	Timeout time.Duration
	Retries int
	// Threads, if set, limits its requests in flight. A request that finds no free thread fails.
	Threads int
	// Takes, if set, replaces the workload's latency.
	Takes time.Duration
	Kind  Kind
	// Troubled is set for a client that causes its own failures. Its requests are not scored.
	Troubled bool
}

// Copies returns n clients with proxies of their own, which share this one's requests and threads.
func (c Client) Copies(n int) []Client {
	c.Rate /= float64(n)
	c.Surge /= float64(n)
	if c.Threads > 0 {
		c.Threads = 8 + c.Threads/n
	}
	out := slices.Repeat([]Client{c}, n)
	for i := range out {
		out[i].Proxy += i
	}
	return out
}

// Kind is what a client's requests need of a workload.
type Kind int

// The kinds.
const (
	// Ordinary requests need a slot.
	Ordinary Kind = iota
	// Monitor requests succeed at once, whatever the fault.
	Monitor
	// LongPoll requests wait without a slot.
	LongPoll

	// Only the simulation plays the rest.

	// Stream requests are like long polls, but their responses begin at once.
	Stream
	// Upload requests are ordinary ones that no gate can refuse, and whose bodies need the time Takes to arrive.
	Upload
	// Poison requests get 500 at once from any workload.
	Poison
)
