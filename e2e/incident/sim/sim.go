// Package sim owns the simulation of incidents. It runs the production gates, routes, shift rule and outlier detection
// with models of Envoy's load balancer, of applications and of clients. Envoys take no CPU time in it.
//
// It is pure.
package sim

import (
	"cmp"
	"container/heap"
	"math"
	"math/rand/v2"
	"time"

	"github.com/hanse-mesh/hanse/e2e/incident"
)

// lastWait is the time that requests have after the last one was sent.
const lastWait = 65 * time.Second

// world is one run of an incident.
type world struct {
	incident.Incident
	seed uint64
	// shift is the FailoverPolicy's field.
	shift bool
	now   time.Duration
	queue events
	// envoys draws the choices of the clients' Envoys, and switches those of the servers'.
	envoys, switches *rand.Rand
	scores           incident.Scores
	// shared is the dependency of all workloads.
	shared slots
}

// Run plays an incident. The seed determines the requests and the applications' responses to them, whatever the other
// arguments are. Runs that differ only in luck, which seeds the load balancers, show what chance does to a score.
func Run(in incident.Incident, shift bool, seed, luck uint64) incident.Scores {
	w := &world{Incident: in, seed: seed, shift: shift, now: -incident.WarmUp, scores: incident.Scores{}}
	w.envoys = rand.New(rand.NewPCG(seed, luck))   //nolint:gosec // It must be reproducible.
	w.switches = rand.New(rand.NewPCG(luck, seed)) //nolint:gosec // So must this.
	first := w.newService(in.Workloads, nil)
	if in.Chain {
		var front []incident.Workload
		for _, site := range incident.Sites {
			front = append(front, incident.Workload{Site: site})
		}
		first = w.newService(front, first)
	}
	for i, c := range in.Clients {
		(&client{Client: c, world: w, proxy: first.proxy(c.Site, c.Proxy), serial: uint64(i) << 32}).plan()
	}
	for len(w.queue) > 0 && w.now <= w.end()+lastWait {
		next := w.queue[0]
		heap.Pop(&w.queue)
		w.now = next.at
		next.run()
	}
	return w.scores
}

func (w *world) end() time.Duration { return w.Lasts + incident.Aftermath }

func (w *world) clock() time.Time { return time.Unix(1<<30, 0).Add(w.now) }

func (w *world) after(d time.Duration, run func()) {
	heap.Push(&w.queue, &event{at: w.now + d, run: run})
}

func (w *world) every(d time.Duration, run func()) {
	w.after(d, func() {
		run()
		w.every(d, run)
	})
}

// The purposes of draws.
const (
	forInterval = iota
	forError
	forLatency
	forStart
)

// draw returns a number from 0 to 1 that depends only on the seed and its arguments.
func (w *world) draw(serial, purpose uint64) float64 {
	const golden = 0x9e3779b97f4a7c15
	return float64(rand.NewPCG(w.seed+purpose*golden, serial*golden).Uint64()>>11) / (1 << 53)
}

func scale(d time.Duration, factor float64) time.Duration { return time.Duration(float64(d) * factor) }

type event struct {
	at  time.Duration
	run func()
}

// events is a heap, the earliest first.
type events []*event

func (e *events) Len() int           { return len(*e) }
func (e *events) Less(i, j int) bool { return (*e)[i].at < (*e)[j].at }
func (e *events) Swap(i, j int)      { (*e)[i], (*e)[j] = (*e)[j], (*e)[i] }
func (e *events) Push(x any)         { *e = append(*e, x.(*event)) }

func (e *events) Pop() any {
	*e = (*e)[:len(*e)-1]
	return nil
}

// client is an application that sends requests.
type client struct {
	incident.Client
	world  *world
	proxy  *proxy
	serial uint64
	busy   int
}

// plan schedules the ordinary requests, and those of the surge.
func (c *client) plan() {
	c.sendUntil(c.Rate, c.world.end())
	c.world.after(incident.WarmUp, func() { c.sendUntil(c.Surge, c.world.Lasts) })
}

func (c *client) sendUntil(rate float64, end time.Duration) {
	const mostTries = 8
	w := c.world
	c.serial += mostTries
	serial := c.serial
	interval := 0.7 + 0.6*w.draw(serial, forInterval)
	if w.Irregular {
		interval = -math.Log(1 - w.draw(serial, forInterval))
	}
	if serial%(1<<32) == mostTries {
		// Copies of a client do not begin together.
		interval *= w.draw(serial, forStart)
	}
	if interval >= rate*(end-w.now).Seconds() {
		return
	}
	w.after(scale(time.Second, interval/rate), func() {
		c.sendUntil(rate, end)
		if c.Threads > 0 && c.busy >= c.Threads {
			c.score(w.now, "")
			return
		}
		c.busy++
		c.try(content{serial: serial, kind: c.Kind, takes: c.Takes}, w.now, c.Retries)
	})
}

func (c *client) score(began time.Duration, servedBy string) {
	if !c.Troubled {
		c.world.scores.Add(c.Site, began, servedBy)
	}
}

func (c *client) try(what content, began time.Duration, retries int) {
	w := c.world
	left := w.end() + lastWait - w.now
	r := c.proxy.send(what, func(status int, site string) {
		if status != statusOK && retries > 0 {
			what.serial++
			c.try(what, began, retries-1)
			return
		}
		if status != statusOK {
			site = ""
		}
		c.busy--
		c.score(began, site)
	})
	timeout := min(left, cmp.Or(c.Timeout, left))
	// Most requests end at once, and their timers would fill the queue.
	soon := min(timeout, 300*time.Millisecond)
	w.after(soon, func() {
		if r.done != nil {
			w.after(timeout-soon, r.cancel)
		}
	})
}
