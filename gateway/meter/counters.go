package meter

import (
	"bytes"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// Counters are an Envoy's counters at one time, by their names.
type Counters struct {
	// Refused counts the requests that each gate has refused for ill health since the last reading.
	Refused map[string]uint64
	// Upgraded has the Envoy clusters that have carried an upgrade, by their names in statistics.
	Upgraded map[string]bool

	numbers map[string]uint64
	// latencies have only the histograms set.
	latencies map[string]model.Calls
	// open has the calls and sessions that are under way, by Envoy clusters that have some.
	open map[string]uint64
	// sessions has the service ports that were called by TCP sessions.
	sessions map[string]bool
	// http2 has the service ports, or openHTTP, that applications called over HTTP/2.
	http2 map[string]bool
	// applications has the calls to the application beside the Envoy, by port.
	applications map[uint16]application
}

// Parse reads the answer to Path: lines such as "cluster.p_80_cart_shop.upstream_rq_completed: 5". The name of a histogram is followed by
// lines of its own, such as "  totals=0,0:5, 12,1:3".
func Parse(answer []byte) Counters {
	out := Counters{numbers: map[string]uint64{}, latencies: map[string]model.Calls{}, open: map[string]uint64{}, sessions: map[string]bool{}, http2: map[string]bool{}, applications: map[uint16]application{}}
	out.Upgraded = map[string]bool{}
	var previous string
	for line := range bytes.Lines(answer) {
		name, value, _ := strings.Cut(strings.TrimSpace(string(line)), ": ")
		n, err := strconv.ParseUint(value, 10, 64)
		stat, session := strings.CutPrefix(name, "tcp."+outbound)
		switch {
		case err == nil && session:
			stat, _, _ = strings.Cut(stat, ".")
			out.sessions[stat] = true
		case err == nil && out.application(name, n):
		case err == nil && strings.HasSuffix(name, openNow):
			if stat, _, _ := clusterCounter(name); n > 0 {
				out.open[stat] = n
			}
		case err == nil && strings.HasSuffix(name, ".upstream_rq_101"):
			cluster, _, _ := clusterCounter(name)
			out.Upgraded[cluster] = true
		case err == nil && interim(name):
			// They come before their answers, which are counted with them.
			out.numbers[name[:len(name)-3]+"completed"] -= n
		case err == nil:
			out.numbers[name] += n
			if stat, ok := http2Callers(name); ok {
				out.http2[stat] = true
			}
		case strings.HasPrefix(name, "totals=") && strings.HasSuffix(previous, ".upstream_rq_time:"):
			out.latencies[strings.TrimSuffix(previous, ":")] = readLatency(strings.TrimPrefix(name, "totals="))
		}
		previous = name
	}
	for name := range out.numbers {
		if port, ok := out.routedSessions(name); ok {
			out.sessions[port] = true
		}
	}
	return out
}

// interim reports whether a counter of answers is for responses that come before the answer itself: 100, 102 and 103.
func interim(name string) bool {
	return strings.HasSuffix(name, "_rq_100") || strings.HasSuffix(name, "_rq_102") || strings.HasSuffix(name, "_rq_103")
}

// routedSessions returns the service port that got TCP sessions, if a counter says so. Those that a route has sent there went through another port's
// listener: they are known by an Envoy cluster that was used without an HTTP connection.
func (c Counters) routedSessions(name string) (port string, ok bool) {
	stat, what, ok := clusterCounter(name)
	if !ok || what != "upstream_rq_total" && what != "upstream_cx_connect_attempts_exceeded" {
		return "", false
	}
	cluster := "cluster." + stat + ".upstream_cx_"
	return portOf(stat), c.numbers[cluster+"http1_total"]+c.numbers[cluster+"http2_total"] == 0
}

// readLatency parses the buckets of a histogram since the Envoy has started, each as "LOWER BOUND,WIDTH:COUNT".
func readLatency(text string) (c model.Calls) {
	var fine model.DurationCounts
	for bucket := range strings.SplitSeq(text, ", ") {
		bound, rest, _ := strings.Cut(bucket, ",")
		_, count, _ := strings.Cut(rest, ":")
		lower, wrong := strconv.ParseFloat(bound, 64)
		n, err := strconv.ParseUint(count, 10, 64)
		if wrong != nil || err != nil {
			continue
		}
		millis := int(min(lower, math.MaxInt32))
		at, _ := slices.BinarySearch(model.LatencyBounds[:], millis)
		c.Latency[at] += n
		fine.Add(millis, n)
	}
	c.Durations = fine.Durations()
	return c
}
