package incident

import (
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// Causes are the kinds of generated incidents. The first ones are no faults.
var Causes = []string{
	"no fault", "burst", "rolling deployment", "one client fails", "one client gives up", "slow requests",
	"region fails", "region fails partly", "region hangs", "region is slow", "region is unready", "one workload fails",
	"all regions fail partly", "all regions hang", "shared dependency is slow",
	"surge in one region", "surge in all regions", "expensive requests",
}

// Healthy is the number of Causes that are no faults.
const Healthy = 6

// otherProxy is the first proxy that no ordinary client uses.
const otherProxy = 100

// generator draws one incident.
type generator struct {
	*rand.Rand
	Incident
	// latency and rate are those of the ordinary requests in the first site.
	latency time.Duration
	rate    float64
}

// Generate returns the incident of a seed, whose name is its cause.
func Generate(seed uint64) Incident {
	g := &generator{Rand: rand.New(rand.NewPCG(seed, 0))} //nolint:gosec // It must be reproducible.
	g.Name = Causes[seed%uint64(len(Causes))]
	g.Lasts = pick(g, 10*time.Second, 30*time.Second, time.Minute)
	g.latency = pick(g, 5*ms, 20*ms, 100*ms, 250*ms)
	g.rate = 0.2 * math.Pow(1000, g.Float64())
	g.GRPC = g.chance(0.2)
	g.Plain = g.chance(0.15)
	g.Chain = g.chance(0.15)
	g.Irregular = g.chance(0.5)
	g.Cold = pick(g, 0, 0, 0, 2*g.latency)
	g.RoundTrip = pick(g, 0, 20*ms, 80*ms)
	g.ReportDelay = pick(g, 0, 0, 0, 4*time.Second)
	g.addSites()
	g.addCause()
	g.multiplyClients()
	g.addOtherClients()
	return g.Incident
}

func pick[T any](g *generator, choices ...T) T { return choices[g.IntN(len(choices))] }

func (g *generator) chance(p float64) bool { return g.Float64() < p }

// addSites adds workloads, and clients that fill them to at most 70 %. The last site may only import the service.
func (g *generator) addSites() {
	usual := Client{
		Writes:  pick(g, 0, 0.1, 0.5, 1),
		Timeout: pick(g, 2*time.Second, 2*time.Second, 5*time.Second, 30*time.Second, 0),
		Retries: pick(g, 0, 0, 2),
	}
	pooled := g.chance(0.25)
	for i, site := range Sites {
		c := usual
		c.Site = site
		c.Rate = g.rate
		if i > 0 {
			c.Rate *= pick(g, 0, 0.3, 1)
		}
		if pooled {
			c.Threads = 8 + int(4*c.Rate*(g.latency+g.RoundTrip).Seconds())
		}
		if i < len(Sites)-1 || g.chance(0.4) {
			g.addWorkloads(site, max(c.Rate, 0.3*g.rate))
		} else {
			c.Rate = min(c.Rate, 0.15*g.rate)
		}
		if c.Rate > 0 {
			g.Clients = append(g.Clients, c)
		}
	}
}

func (g *generator) addWorkloads(site string, rate float64) {
	zones := pick(g, []string{""}, []string{"", ""}, []string{"", "", "", "b"}, make([]string, 5))
	serving := float64(len(slices.DeleteFunc(slices.Clone(zones), func(zone string) bool { return zone != "" })))
	w := Workload{Site: site, Latency: g.latency, Queue: pick(g, 8, 100, 1000)}
	if utilization := pick(g, 0, 0.3, 0.5, 0.7); utilization > 0 {
		w.Slots = int(math.Ceil(rate * g.latency.Seconds() / utilization / serving))
	}
	for _, w.Zone = range zones {
		g.Workloads = append(g.Workloads, w)
	}
}

func (g *generator) addCause() {
	status := pick(g, 500, 500, 503)
	switch g.Name {
	case "burst":
		g.Lasts = 200 * ms
		g.Clients[0].Surge = 10 * g.rate
	case "rolling deployment":
		g.Workloads = rolling(g.Workloads, g.Lasts)
	case "one client fails":
		g.addTroubled(Client{Kind: Poison, Surge: pick(g, 0.5, 2, 50), Retries: pick(g, 0, 4)})
	case "one client gives up":
		g.addTroubled(Client{
			Kind: pick(g, LongPoll, Upload), Surge: pick(g, 1.0, 5),
			Takes: 5 * time.Second, Timeout: pick(g, 200*ms, time.Second, 3*time.Second),
		})
	case "slow requests":
		takes := pick(g, 5*time.Second, 20*time.Second, 55*time.Second)
		g.Clients = append(g.Clients, Client{Site: Sites[0], Kind: pick(g, LongPoll, Stream), Surge: 1, Takes: takes})
	case "shared dependency is slow":
		g.SharedSlots = 2 + int(6*g.rate*g.latency.Seconds())
		g.failAll(Fault{Latency: pick(g, 3*g.latency, 10*g.latency, 100*g.latency)})
	case "region fails":
		g.failFirstSite(Fault{Errors: 1, Status: status})
	case "region fails partly":
		g.failFirstSite(Fault{Errors: pick(g, 0.1, 0.2, 0.5), Status: status})
	case "region hangs":
		g.failFirstSite(hangs)
	case "region is slow":
		g.failFirstSite(Fault{Latency: g.latency + pick(g, 200*ms, time.Second, 3*time.Second)})
	case "region is unready":
		g.failFirstSite(Fault{Unready: true})
	case "one workload fails":
		g.Workloads[0].Fault = pick(g, down, hangs, Fault{Errors: 0.35})
	case "all regions fail partly":
		g.failAll(Fault{Errors: pick(g, 0.05, 0.3, 0.8), Status: status})
	case "all regions hang":
		g.Lasts = pick(g, 3*time.Second, 15*time.Second)
		g.failAll(hangs)
	case "surge in one region":
		g.Clients[0].Surge = 2 * g.rate
	case "surge in all regions":
		for i := range g.Clients {
			g.Clients[i].Surge = 2 * g.Clients[i].Rate
		}
	case "expensive requests":
		expensive := Client{Site: Sites[0], Surge: g.rate / 10, Takes: 50 * g.latency, Timeout: 30 * time.Second}
		g.Clients = append(g.Clients, expensive)
	}
}

func (g *generator) addTroubled(c Client) {
	c.Site = Sites[0]
	c.Proxy = otherProxy
	c.Troubled = true
	g.Clients = append(g.Clients, c)
}

// multiplyClients may divide each ordinary client into many.
func (g *generator) multiplyClients() {
	n := pick(g, 1, 1, 3, 20)
	var all []Client
	for _, c := range g.Clients {
		if c.Rate > 0 {
			all = append(all, c.Copies(n)...)
		} else {
			all = append(all, c)
		}
	}
	g.Clients = all
}

func (g *generator) failAll(f Fault) {
	for i := range g.Workloads {
		g.Workloads[i].Fault = f
	}
}

// failFirstSite may also make the other sites imperfect.
func (g *generator) failFirstSite(f Fault) {
	g.failAll(Fault{Errors: pick(g, 0, 0, 0, 0.02, 0.1)})
	for i, w := range g.Workloads {
		if w.Site == Sites[0] {
			g.Workloads[i].Fault = f
		}
	}
}

// addOtherClients may add monitors, uploads, and streams, long polls and reports that wait for something else than a
// slot.
func (g *generator) addOtherClients() {
	for _, c := range []Client{
		{Kind: Monitor, Proxy: otherProxy + 1, Rate: 1, Timeout: 2 * time.Second},
		{Kind: Upload, Rate: g.rate / 20, Writes: 1, Takes: 500 * ms, Timeout: 30 * time.Second},
		{Kind: Stream, Rate: g.rate / 20, Takes: pick(g, 10*time.Second, time.Minute)},
		{Kind: LongPoll, Rate: g.rate / 20, Takes: 25 * time.Second},
		{Kind: LongPoll, Rate: g.rate / 20, Takes: 3 * time.Second, Timeout: 30 * time.Second},
	} {
		if !g.chance(0.2) {
			continue
		}
		for _, c.Site = range Sites[:2] {
			g.Clients = append(g.Clients, c)
		}
	}
}
