package meter

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/accesslog"
	"github.com/hanse-mesh/hanse/gateway/reflex"
)

// application is what an Envoy has counted of the calls to the application beside it, at one port.
type application struct {
	calls, errors uint64
	// excess counts the requests beyond a gate's limit.
	excess uint64
	// expired counts the gRPC streams that have lasted until their deadline.
	expired uint64
	// http2 is set when it was called over HTTP/2, as gRPC needs it. Errors of gRPC calls are counted by endpoint only.
	http2 bool
}

// podClusters matches the Envoy clusters by which requests to Services reach the application of a captured pod.
const podClusters = `pod\|(http|http2|grpc)`

// applicationPort returns the port of an Envoy cluster of the application, "in|PORT". The ports of a captured pod share their clusters, and all count as
// PodPort.
func applicationPort(cluster string) (uint16, bool) {
	kind, rest, _ := strings.Cut(reflex.Original(cluster), "|")
	if kind == "pod" {
		return PodPort, model.Protocol(rest).IsHTTP()
	}
	if kind != "in" {
		return 0, false
	}
	number, err := strconv.ParseUint(rest, 10, 16)
	return uint16(number), err == nil
}

// PodPort stands for all ports of a captured pod in model.PortAnswers.
const PodPort = 1

// application files a counter of calls to the application, such as "cluster.in|8080.upstream_rq_5xx", and reports whether it is one.
func (c Counters) application(name string, n uint64) bool {
	cluster, what, _ := strings.Cut(strings.TrimPrefix(name, "cluster."), ".")
	port, ok := applicationPort(cluster)
	if !ok {
		return false
	}
	a := c.applications[port]
	switch what {
	case "upstream_rq_completed":
		a.calls += n
	case "upstream_rq_100", "upstream_rq_102", "upstream_rq_103":
		a.calls -= n
	case "upstream_rq_5xx":
		a.errors += n
	case "upstream_cx_http2_total":
		a.http2 = a.http2 || n > 0
	}
	c.applications[port] = a
	return true
}

// addUnfinished counts inbound requests as the application's errors if it has broken their responses off, or sent none before the client left. Impatient
// clients and long polls affect all workloads alike, so that outlier detection ejects none for them.
func (m *Meter) addUnfinished(c accesslog.Counter, n uint64) {
	if port, ok := applicationPort(c.Cluster); ok && (c.Cancelled || c.BrokenOff) {
		a := m.unfinished[port]
		if a.errors += n; c.Cancelled {
			a.calls += n // The cluster counts a request at its response's headers.
		}
		m.unfinished[port] = a
	}
}

// addExcess takes the requests beyond a gate's limit off the application's errors. Ejecting a workload for being full
// would overload its peers.
func (m *Meter) addExcess(c accesslog.Counter, n uint64) {
	if port, ok := applicationPort(c.Cluster); ok {
		a := m.unfinished[port]
		a.excess += n
		m.unfinished[port] = a
	}
}

// addRefused counts the requests that gates have refused for ill health as errors of the application. Outlier
// detection then ejects a workload whose peers are healthy, and these get its requests instead of the next zone.
func (m *Meter) addRefused(byGate map[string]uint64) {
	for gate, n := range byGate {
		if port, ok := applicationPort(gate); ok {
			a := m.unfinished[port]
			a.calls += n
			a.errors += n
			m.unfinished[port] = a
		}
	}
}

// answeredOverHTTP2 returns the ports at which the application has answered calls over HTTP/2 since the last reading.
// expired is the result of expiredSince.
func (m *Meter) answeredOverHTTP2(now Counters, expired []string) []string {
	ended := map[uint16]bool{}
	for _, cluster := range expired {
		if port, ok := applicationPort(cluster); ok {
			ended[port] = true
		}
	}
	var out []string
	for _, port := range slices.Sorted(maps.Keys(now.applications)) {
		if a := now.applications[port]; a.http2 && a.calls != m.last.applications[port].calls || ended[port] {
			out = append(out, strconv.Itoa(int(port)))
		}
	}
	return out
}

// answers returns how the application has answered since the last reading. A gRPC call fails at its end: when that is in a later reading than its
// beginning, and there were no other calls in between, the error is lost.
func (m *Meter) answers(before, now map[uint16]application, hostsAnswer []byte) []model.PortAnswers {
	all := applicationErrors(hostsAnswer)
	var out []model.PortAnswers
	ports := slices.AppendSeq(slices.Collect(maps.Keys(now)), maps.Keys(m.unfinished))
	slices.Sort(ports)
	for _, port := range slices.Compact(ports) {
		calls, errors := grown(before[port].calls, now[port].calls), grown(before[port].errors, now[port].errors)
		if n, read := all[port]; read {
			if errors = grown(m.failed[port], n); port == PodPort {
				// A pod's clusters have a host for each recent client, so the sum falls when one expires.
				errors = less(n, m.failed[port])
			}
		}
		errors = less(errors, m.unfinished[port].expired)
		calls = less(calls, m.unfinished[port].excess)
		errors = less(errors, m.unfinished[port].excess)
		if calls, errors = calls+m.unfinished[port].calls, errors+m.unfinished[port].errors; calls > 0 {
			out = append(out, model.PortAnswers{Port: port, Calls: calls, Errors: min(errors, calls)})
		}
	}
	if m.failed == nil {
		m.failed = map[uint16]uint64{}
	}
	maps.Copy(m.failed, all)
	return out
}

// applicationErrors reads how many calls the application has failed, HTTP and gRPC errors together, by port. It wants the answer to HostsPath.
func applicationErrors(hostsAnswer []byte) map[uint16]uint64 {
	out := map[uint16]uint64{}
	for line := range bytes.Lines(hostsAnswer) {
		cluster, rest, _ := strings.Cut(strings.TrimSpace(string(line)), "::")
		port, ours := applicationPort(cluster)
		if !ours {
			continue
		}
		rest, value := cutLast(rest)
		_, what := cutLast(rest)
		if n, err := strconv.ParseUint(value, 10, 64); err == nil && what == "rq_error" {
			out[port] += n
		}
	}
	return out
}
