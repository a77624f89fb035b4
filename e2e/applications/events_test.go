//go:build e2e

package applications

import (
	"slices"
	"syscall"
	"time"
)

// An event is something that happens to a site's workload, at the same time on both sides.
type event struct {
	at   time.Duration
	site string
	do   func(*workload) error
}

// A databaseState is how an application's database behaves.
type databaseState string

const (
	up   databaseState = "up"
	down databaseState = "down"
	hung databaseState = "hung"
)

// database puts the database of some sites into a state, when the trouble begins.
func database(state databaseState, lasts time.Duration, sites ...string) []event {
	begin := func(w *workload) error { return w.setDatabase(state) }
	finish := func(w *workload) error { return w.setDatabase(up) }
	var events []event
	for _, site := range sites {
		events = append(events,
			event{at: trouble, site: site, do: begin},
			event{at: trouble + lasts, site: site, do: finish})
	}
	return events
}

// pauses stops the server in eu at some times, as a garbage collector does.
func pauses(lasts time.Duration, times ...time.Duration) []event {
	stop := func(w *workload) error { return w.federation.Processes.Signal(w.name, syscall.SIGSTOP) }
	resume := func(w *workload) error { return w.federation.Processes.Signal(w.name, syscall.SIGCONT) }
	var events []event
	for _, at := range times {
		events = append(events,
			event{at: at, site: eu, do: stop},
			event{at: at + lasts, site: eu, do: resume})
	}
	return events
}

// The timeline of proxyStopsInOutage.
const (
	proxyStops     = trouble + 7*time.Second
	proxyFaultEnds = proxyStops + 3*time.Second
)

// proxyStopsInOutage signals "hanse proxy" in eu shortly before the end of an outage there. Its Envoy keeps running.
func proxyStopsInOutage(signal syscall.Signal) []event {
	stop := func(w *workload) error { return w.federation.Processes.Signal(w.sidecar, signal) }
	return slices.Concat(
		database(down, proxyFaultEnds-trouble, eu),
		[]event{{at: proxyStops, site: eu, do: stop}})
}
