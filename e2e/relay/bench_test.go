//go:build e2e

package relay

import (
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/e2e/wan"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// BenchmarkRelay holds 1,000 connections, and measures once, whatever b.N is: run it with -benchtime 1x. All sites share a network namespace, so no switch takes CPU time.
func BenchmarkRelay(b *testing.B) {
	network, err := wan.New("hub")
	suite.Must(b, err)
	hub := network.Region("hub")
	w := newWorld(b, map[string]*wan.Region{"": hub, cloud: hub, edge: hub, plant: hub, office: hub})
	w.raise()
	suite.Must(b, w.hold(office, 1000))
	b.ReportMetric(w.cpuPerGB(), "CPU-s/GB")
	b.ReportMetric(milliseconds(w.recovery()), "recovery-ms")
	b.ReportMetric(milliseconds(w.roundTrip()), "echo-ms")
	stalled := w.stall(office)
	b.ReportMetric(milliseconds(w.roundTrip()), "echo-beside-stalled-ms")
	suite.Must(b, stalled.Close())
	began := time.Now()
	_, err = w.Run(w.ctx, "delete", "cluster", plant, "--yes")
	suite.Must(b, err)
	suite.Becomes(b, "the tunnel closes", func() bool { return w.tunnels(cloud, plant) == 0 })
	b.ReportMetric(milliseconds(time.Since(began)), "removal-ms")
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// cpuPerGB returns the CPU time of all that a relay adds: the relays with their Envoys, and the private gateway's proxy.
func (w *world) cpuPerGB() float64 {
	pids := []int{w.Processes.Pid("gateway-" + plant)}
	for _, relay := range []string{"gateway-" + cloud, "gateway-" + edge} {
		envoy, err := w.EnvoyPID(relay)
		suite.Must(w.t, err)
		pids = append(pids, envoy, w.Processes.Pid(relay))
	}
	used := func() (sum time.Duration) {
		for _, pid := range pids {
			cost, err := fleet.CostOf(pid)
			suite.Must(w.t, err)
			sum += cost.CPU
		}
		return sum
	}
	conn, err := w.connect(office)
	suite.Must(w.t, err)
	// Half a gigabyte passes in each direction.
	const block, blocks = 100_000, 5_000
	before := used()
	go func() {
		data := make([]byte, block)
		for range blocks {
			_, _ = conn.Write(data)
		}
	}()
	_, err = io.CopyN(io.Discard, conn, block*blocks)
	suite.Must(w.t, err, conn.Close())
	return (used() - before).Seconds()
}

// roundTrip returns the median time of an echo on an open connection.
func (w *world) roundTrip() time.Duration {
	conn, err := w.connect(office)
	suite.Must(w.t, err)
	times := make([]time.Duration, 1001)
	for i := range times {
		began := time.Now()
		suite.Must(w.t, echo(conn, "x"))
		times[i] = time.Since(began)
	}
	suite.Must(w.t, conn.Close())
	slices.Sort(times)
	return times[len(times)/2]
}

// recovery kills one relay, and returns the time until the end of the last request or new connection that fails or takes over 250 ms.
func (w *world) recovery() (last time.Duration) {
	w.Processes.Kill("gateway-" + edge)
	for killed := time.Now(); time.Since(killed) < 6*time.Second; suite.Sleep(w.ctx, 10*time.Millisecond) {
		began := time.Now()
		_, err := w.get(office)
		if err == nil {
			var conn net.Conn
			if conn, err = w.connect(office); err == nil {
				err = conn.Close()
			}
		}
		if err != nil || time.Since(began) > 250*time.Millisecond {
			last = time.Since(killed)
		}
	}
	return last
}
