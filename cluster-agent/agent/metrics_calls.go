package agent

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/calls"
	"github.com/hanse-mesh/hanse/internal/process"
)

// measureCalls registers the metrics of the calls between services, as the callers' Envoys have counted them.
func measureCalls(r *process.Registry, b *calls.Book) {
	r.MustRegister(pairCollector{b}, refusalCollector{b})
}

// The metrics of pairs. A pair has those of HTTP calls, or of TCP sessions, once it has had one.
var (
	pairRequests = process.MetricDesc("pair_requests_total",
		"completed HTTP and gRPC requests, by class: ok, client_error (4xx), server_error (5xx and gRPC server errors)",
		"service", "caller", "caller_cluster", "serving_cluster", "class")
	pairCancelled = process.MetricDesc("pair_requests_cancelled_total",
		"HTTP and gRPC requests that clients cancelled before the response started (client timeout or "+
			"disconnect); not included in hanse_pair_requests_total",
		"service", "caller", "caller_cluster", "serving_cluster")
	pairDuration = process.MetricDesc("pair_request_duration_seconds",
		"request duration; the sum is estimated from the buckets",
		"service", "caller", "caller_cluster", "serving_cluster")
	pairSessions = process.MetricDesc("pair_sessions_total",
		"TCP connections opened by applications, by class: connected, refused (no endpoint was reachable)",
		"service", "caller", "caller_cluster", "serving_cluster", "class")
	pairBytes = process.MetricDesc("pair_bytes_total",
		"bytes transferred over TCP connections, by direction from the client's side: sent, received",
		"service", "caller", "caller_cluster", "serving_cluster", "direction")
	pairConnects = process.MetricDesc("pair_connect_failures_total",
		"failed connection attempts to endpoints; most requests are then retried on another endpoint",
		"service", "caller", "caller_cluster", "serving_cluster")
	pairOpen = process.MetricDesc("pair_active", "requests and TCP connections in flight",
		"service", "caller", "caller_cluster", "serving_cluster")
)

// pairCollector collects the traffic of each pair of client and service.
type pairCollector struct{ book *calls.Book }

// Describe implements prometheus.Collector.
func (pairCollector) Describe(out chan<- *prometheus.Desc) {
	describe(out, pairRequests, pairCancelled, pairDuration, pairSessions, pairBytes, pairConnects, pairOpen)
}

func describe(out chan<- *prometheus.Desc, metrics ...*prometheus.Desc) {
	for _, m := range metrics {
		out <- m
	}
}

// Collect sends the metrics of each pair.
func (c pairCollector) Collect(out chan<- prometheus.Metric) {
	for _, p := range c.book.Pairs() {
		labels := []string{p.Service, p.Caller, string(p.CallerCluster), string(p.ServingCluster)}
		count := func(d *prometheus.Desc, n uint64, last ...string) {
			out <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(n), append(labels, last...)...)
		}
		count(pairConnects, p.FailedAttempts)
		if p.Requests+p.Cancelled > 0 {
			count(pairRequests, p.Answered, "ok")
			count(pairRequests, p.ClientErrors, "client_error")
			count(pairRequests, p.ServerErrors, "server_error")
			count(pairCancelled, p.Cancelled)
		}
		if p.Requests > 0 {
			out <- durations(p.Latency, labels)
		}
		if p.Connections > 0 {
			count(pairSessions, p.Connected, "connected")
			count(pairSessions, p.Refused, "refused")
			count(pairBytes, p.Sent, "sent")
			count(pairBytes, p.Received, "received")
		}
		if p.Open != nil {
			out <- prometheus.MustNewConstMetric(pairOpen, prometheus.GaugeValue, float64(*p.Open), labels...)
		}
	}
}

// durations returns a pair's histogram. Only buckets are known, so in the sum a request counts as the middle of its
// bucket, and in the last one as its lower bound.
func durations(latency model.Latency, labels []string) prometheus.Metric {
	buckets := make(map[float64]uint64, len(model.LatencyBounds))
	var count uint64
	var sum, lower float64
	for i, n := range latency {
		count += n
		upper := lower
		if i < len(model.LatencyBounds) {
			upper = float64(model.LatencyBounds[i]) / 1000
			buckets[upper] = count
		}
		sum += float64(n) * (lower + upper) / 2
		lower = upper
	}
	return prometheus.MustNewConstHistogram(pairDuration, count, sum, buckets, labels...)
}

// refusalCollector collects what authorization has refused, the reasons of failures, and how many calls are not told apart.
type refusalCollector struct{ book *calls.Book }

var (
	refusalsDesc = process.MetricDesc("policy_refusals_total", "HTTP and gRPC requests denied by authorization, by policy; the label is empty if no policy allowed them",
		"service", "policy")
	trialsDesc     = process.MetricDesc("policy_dry_run_refusals_total", "requests that would be denied if dry-run policies were enforced, including those already denied", "service", "policy")
	unansweredDesc = process.MetricDesc("policy_unanswered_total", "HTTP and gRPC requests for which the policy's external authorizer did not respond", "service", "policy")
	outcomesDesc   = process.MetricDesc("pair_outcomes_total", "failed, rejected and retried requests and TCP connections, by the side whose Envoy counted them (client, server) "+
		"and by reason; the label caller is empty at servers", "service", "caller", "caller_cluster", "serving_cluster", "side", "reason")
	foldedDesc = process.MetricDesc("pairs_folded_total", "requests and TCP connections counted under the service _other because there are too many client-service pairs")
)

// Describe implements prometheus.Collector.
func (refusalCollector) Describe(out chan<- *prometheus.Desc) {
	describe(out, refusalsDesc, trialsDesc, unansweredDesc, outcomesDesc, foldedDesc)
}

// Collect sends the refusals by each policy.
func (c refusalCollector) Collect(out chan<- prometheus.Metric) {
	out <- prometheus.MustNewConstMetric(foldedDesc, prometheus.CounterValue, float64(c.book.Folded()))
	for _, row := range c.book.Outcomes() {
		o, side := row.Name, "client"
		if o.Inbound {
			side = "server"
		}
		out <- prometheus.MustNewConstMetric(outcomesDesc, prometheus.CounterValue, float64(row.Amount),
			o.Service, o.Caller, string(o.CallerCluster), string(o.ServingCluster), side, string(o.Reason))
	}
	for _, r := range c.book.Refusals() {
		out <- prometheus.MustNewConstMetric(refusalsDesc, prometheus.CounterValue, float64(r.Refused), r.Service, r.Policy)
		if r.WouldRefuse > 0 {
			out <- prometheus.MustNewConstMetric(trialsDesc, prometheus.CounterValue, float64(r.WouldRefuse), r.Service, r.Policy)
		}
		if r.Unanswered > 0 {
			out <- prometheus.MustNewConstMetric(unansweredDesc, prometheus.CounterValue, float64(r.Unanswered), r.Service, r.Policy)
		}
	}
}
