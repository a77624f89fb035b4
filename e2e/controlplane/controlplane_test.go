//go:build e2e

package controlplane

import (
	"flag"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

var (
	faultCount = flag.Int("faults", 3, "number of random faults")
	seed       = flag.Uint64("seed", 1, "seed of the random faults")
)

const (
	// overlapping is the number of random faults at a time.
	overlapping = 3
	// faultRequests is the length of a fault in requests of one client. It outlasts the keepalive and --withdraw-ttl.
	faultRequests = 80
	// calmRequests is the number of requests that follow a recovery.
	calmRequests = 8
)

func TestControlPlaneFaultsFailNoRequest(t *testing.T) {
	w := newWorld(t)
	c := w.startClients(w.workloads...)
	random := rand.New(rand.NewPCG(*seed, 0))
	// Every run has one agent that still reaches its gateway and the nodes, and so could withdraw all workloads.
	faults := map[string]fault{"agent-eu": w.partition("agent-eu", bothWays, "stock-1", "stock-2")}
	for left := *faultCount; left > 0 && !t.Failed(); left -= overlapping {
		for range min(left, overlapping) {
			healthy := slices.DeleteFunc(slices.Sorted(maps.Keys(w.restart)), func(name string) bool {
				return faults[name].undo != nil
			})
			target := oneOf(random, healthy...)
			faults[target] = w.inject(random, target)
		}
		w.endure(c, faults)
		clear(faults)
		w.awaitRecovery()
		c.advance(calmRequests)
	}
	c.stop()
	t.Logf("seed %d: %d requests", *seed, c.sent.Load())
}

// endure keeps faults in effect while clients send requests, and then ends them.
func (w *world) endure(c *clients, faults map[string]fault) {
	for target, f := range faults {
		w.t.Logf("%s %s: %s", time.Now().Format(time.TimeOnly), target, f.name)
		defer f.undo()
	}
	c.advance(faultRequests)
}

func TestDeadMachinesStopBeingReady(t *testing.T) {
	for name, agent := range map[string]string{"with the active agent": "agent-us", "with the standby": "standby-us"} {
		t.Run(name, func(t *testing.T) {
			const dead = "cart-1"
			w := newWorld(t)
			for _, machine := range []string{dead, agent} {
				w.partition(machine, inbound, slices.Collect(maps.Keys(w.hosts))...)
				w.router.Run("ip rule add priority 100 iif " + machine + " blackhole")
			}
			w.Processes.Kill(dead, agent)
			began := time.Now()
			suite.Eventually(t, "only the live machine is ready", func() error {
				proxies, err := w.proxies()
				return suite.Expect(!proxies[dead].Ready && proxies["cart-2"].Ready, "%+v, %v", proxies, err)
			})
			t.Logf("not ready after %.1f s", time.Since(began).Seconds())
			live := slices.DeleteFunc(w.workloads, func(l *local.Workload) bool { return l.Name == dead })
			c := w.startClients(live...)
			c.advance(calmRequests)
			c.stop()
		})
	}
}
