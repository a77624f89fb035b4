package agent

import (
	"slices"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/calls"
	"github.com/hanse-mesh/hanse/internal/process"
)

// measureCalls registers the metrics of the calls between services, as the callers' Envoys have counted them.
func measureCalls(r *process.Registry, b *calls.Book) {
	r.AddTable(func(t *process.Table) { writePairs(t, b.Pairs()) })
	r.MustRegister(refusalCollector{b})
}

// The metrics of pairs. A pair has those of HTTP calls, or of TCP sessions, once it has had one.
var (
	pairRequests  = process.CounterFamily("pair_requests_total", "completed HTTP and gRPC requests, by class: ok, client_error (4xx), server_error (5xx and gRPC server errors)", "service", "caller", "caller_cluster", "serving_cluster", "class")
	pairCancelled = process.CounterFamily("pair_requests_cancelled_total", "HTTP and gRPC requests that clients cancelled before the response started (client timeout or "+
		"disconnect); not included in hanse_pair_requests_total", "service", "caller", "caller_cluster", "serving_cluster")
	pairDuration = process.HistogramFamily("pair_request_duration_seconds", "request duration; the sum is estimated from the buckets",
		"service", "caller", "caller_cluster", "serving_cluster")
	pairSessions = process.CounterFamily("pair_sessions_total", "TCP connections opened by applications, by class: connected, refused (no endpoint was reachable)",
		"service", "caller", "caller_cluster", "serving_cluster", "class")
	pairBytes = process.CounterFamily("pair_bytes_total", "bytes transferred over TCP connections, by direction from the client's side: sent, received",
		"service", "caller", "caller_cluster", "serving_cluster", "direction")
	pairConnects = process.CounterFamily("pair_connect_failures_total", "failed connection attempts to endpoints; most requests are then retried on another endpoint",
		"service", "caller", "caller_cluster", "serving_cluster")
	pairOpen = process.GaugeFamily("pair_active", "requests and TCP connections in flight",
		"service", "caller", "caller_cluster", "serving_cluster")
)

// pairRow is a pair with its labels as they stand in every line.
type pairRow struct {
	labels string
	*calls.Pair
}

func writePairs(t *process.Table, pairs []calls.Pair) {
	rows := make([]pairRow, 0, len(pairs))
	for i := range pairs {
		p := &pairs[i]
		rows = append(rows, pairRow{pairRequests.Labels(p.Service, p.Caller, string(p.CallerCluster), string(p.ServingCluster)), p})
	}
	slices.SortFunc(rows, func(a, b pairRow) int { return strings.Compare(a.labels, b.labels) })
	write := func(f process.Family, one func(pairRow)) {
		t.Begin(f)
		for _, r := range rows {
			one(r)
		}
	}
	write(pairRequests, func(r pairRow) {
		if r.Requests+r.Cancelled > 0 {
			t.Sample(pairRequests, r.labels, "ok", r.Answered)
			t.Sample(pairRequests, r.labels, "client_error", r.ClientErrors)
			t.Sample(pairRequests, r.labels, "server_error", r.ServerErrors)
		}
	})
	write(pairCancelled, func(r pairRow) {
		if r.Requests+r.Cancelled > 0 {
			t.Sample(pairCancelled, r.labels, "", r.Cancelled)
		}
	})
	write(pairDuration, func(r pairRow) {
		if r.Requests > 0 {
			t.Histogram(pairDuration, r.labels, model.LatencyBounds[:], r.Latency[:])
		}
	})
	write(pairSessions, func(r pairRow) {
		if r.Connections > 0 {
			t.Sample(pairSessions, r.labels, "connected", r.Connected)
			t.Sample(pairSessions, r.labels, "refused", r.Refused)
		}
	})
	write(pairBytes, func(r pairRow) {
		if r.Connections > 0 {
			t.Sample(pairBytes, r.labels, "sent", r.Sent)
			t.Sample(pairBytes, r.labels, "received", r.Received)
		}
	})
	write(pairOpen, func(r pairRow) {
		if r.Open != nil {
			t.Sample(pairOpen, r.labels, "", *r.Open)
		}
	})
	write(pairConnects, func(r pairRow) { t.Sample(pairConnects, r.labels, "", r.FailedAttempts) })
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

// Describe sends no description: the set of policies changes.
func (refusalCollector) Describe(chan<- *prometheus.Desc) {}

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
