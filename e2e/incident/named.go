package incident

import (
	"slices"
	"time"
)

const ms = time.Millisecond

var (
	down  = Fault{Errors: 1}
	hangs = Fault{Hangs: true}
)

// ample returns a workload without a limit of capacity.
func ample(site string, f Fault) Workload {
	return Workload{Site: site, Latency: 20 * ms, Fault: f}
}

// small returns a workload that serves ten requests a second with each slot, and has a short queue.
func small(site string, slots int, f Fault) Workload {
	return Workload{Site: site, Latency: 100 * ms, Slots: slots, Queue: 8, Fault: f}
}

// queueing returns a workload that serves ten requests a second, and queues more than it can serve in time.
func queueing(site string, f Fault) Workload {
	return Workload{Site: site, Latency: 200 * ms, Slots: 2, Queue: 100, Fault: f}
}

func client(site string, rate float64) Client {
	return Client{Site: site, Rate: rate, Writes: 0.5, Timeout: 2 * time.Second}
}

func retrying(site string, rate, surge float64) Client {
	c := client(site, rate)
	c.Surge = surge
	c.Retries = 2
	return c
}

// Named returns the incidents of the benchmark. Unless they say otherwise, they last 30 s, and eu has a client with 20
// requests a second.
func Named() []Incident {
	all := append(withAmpleCapacity(), withLimitedCapacity()...)
	for i := range all {
		if all[i].Lasts == 0 {
			all[i].Lasts = 30 * time.Second
		}
		if all[i].Clients == nil {
			all[i].Clients = []Client{client("eu", 20)}
		}
	}
	return all
}

func withAmpleCapacity() []Incident {
	regions := func(eu, us Fault) []Workload { return []Workload{ample("eu", eu), ample("us", us)} }
	inEU := func(f Fault) []Workload { return regions(f, Fault{}) }
	replicas := append(slices.Repeat([]Workload{ample("eu", Fault{})}, 4), ample("us", Fault{}))
	fleets := func(f Fault) []Workload { return slices.Repeat(inEU(f), 5) }
	many := client("eu", 20).Copies(20)
	return []Incident{
		{Name: "No fault", Workloads: inEU(Fault{})},
		{Name: "Burst of 40 requests", Workloads: inEU(Fault{}), Lasts: 200 * ms, Clients: []Client{
			{Site: "eu", Rate: 20, Surge: 200, Writes: 0.5, Timeout: 2 * time.Second},
		}},
		{Name: "Rolling deployment", Workloads: rolling(replicas, 30*time.Second)},
		{Name: "Region responds 500", Workloads: inEU(down)},
		{Name: "Region responds 500, 1 request/s", Workloads: inEU(down), Clients: []Client{client("eu", 1)}},
		{Name: "Region responds 500, 200 requests/s", Workloads: inEU(down), Clients: []Client{client("eu", 200)}},
		{Name: "Region fails 20 %", Workloads: inEU(Fault{Errors: 0.2})},
		{Name: "Region hangs", Workloads: inEU(hangs)},
		{Name: "Region hangs, eight client threads", Workloads: inEU(hangs), Clients: []Client{
			{Site: "eu", Rate: 10, Writes: 0.5, Timeout: 10 * time.Second, Threads: 8},
		}},
		{Name: "Region is slow", Workloads: inEU(Fault{Latency: time.Second})},
		{Name: "Region responds 500, neighbour fails 10 %", Workloads: regions(down, Fault{Errors: 0.1})},
		{
			Name:      "Region fails 20 %, neighbour responds 404",
			Workloads: regions(Fault{Errors: 0.2}, Fault{Errors: 1, Status: 404}),
		},
		{Name: "Every region fails 30 %", Workloads: regions(Fault{Errors: 0.3}, Fault{Errors: 0.3})},
		{Name: "Zone responds 500", Workloads: append(inEU(down), Workload{Site: "eu", Zone: "b", Latency: 20 * ms})},
		{Name: "One of two workloads fails 35 %", Workloads: append(inEU(Fault{Errors: 0.35}), ample("eu", Fault{}))},
		{Name: "gRPC: region responds INTERNAL", Workloads: inEU(down), GRPC: true},
		{Name: "gRPC: region hangs", Workloads: inEU(hangs), GRPC: true},
		{Name: "Ingress: region responds 500", Workloads: inEU(down), Ingress: true},
		{Name: "Ingress: region hangs", Workloads: inEU(hangs), Ingress: true},
		{Name: "Ingress: region fails 20 %", Workloads: inEU(Fault{Errors: 0.2}), Ingress: true},
		{Name: "20 clients, 5 replicas: region responds 500", Workloads: fleets(down), Clients: many},
		{Name: "20 clients, 5 replicas: region hangs", Workloads: fleets(hangs), Clients: many},
		{Name: "20 clients, 5 replicas: region fails 20 %", Workloads: fleets(Fault{Errors: 0.2}), Clients: many},
	}
}

func withLimitedCapacity() []Incident {
	return []Incident{{
		Name:      "Region responds 500, both 70 % full, clients retry",
		Workloads: []Workload{queueing("eu", down), queueing("us", Fault{})},
		Clients:   []Client{retrying("eu", 7, 0), retrying("us", 7, 0)},
	}, {
		Name:      "Region is unready, both 70 % full, clients retry",
		Workloads: []Workload{queueing("eu", Fault{Unready: true}), queueing("us", Fault{})},
		Clients:   []Client{retrying("eu", 7, 0), retrying("us", 7, 0)},
	}, {
		Name:      "Surge of 10 s in all regions, clients retry",
		Workloads: []Workload{queueing("eu", Fault{}), queueing("us", Fault{})},
		Clients:   []Client{retrying("eu", 6, 12), retrying("us", 6, 12)},
		Lasts:     10 * time.Second,
	}, {
		Name:      "Region is overloaded",
		Workloads: []Workload{small("eu", 2, Fault{}), small("us", 3, Fault{})},
		Clients:   []Client{{Site: "eu", Rate: 12, Surge: 24, Writes: 0.5, Timeout: 2 * time.Second}},
	}, {
		Name:      "Region responds 500, small neighbour",
		Workloads: []Workload{ample("eu", down), small("us", 1, Fault{}), small("ap", 4, Fault{})},
		Clients:   []Client{client("eu", 24), client("us", 7)},
	}, {
		Name:      "Expensive requests in one region",
		Workloads: []Workload{small("eu", 4, Fault{}), small("us", 4, Fault{})},
		Clients: []Client{
			client("eu", 10), client("us", 5),
			{Site: "eu", Surge: 2, Takes: 15 * time.Second, Timeout: 30 * time.Second},
		},
	}}
}
