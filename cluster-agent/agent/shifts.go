package agent

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/internal/process"
)

// takeCalls passes a proxy's report to the sums for operators, and to the shift rule.
func (a *agentParts) takeCalls(w model.Workload, r model.CallReport) {
	a.calls.Add(w, r)
	a.core.Hear(w, r)
}

// shiftMetrics collects the metric of the shifts in force.
type shiftMetrics func() map[route.Flow]route.Shifted

var shiftedDesc = process.MetricDesc("shifted_ratio",
	"largest share of a client's requests to a service that is shifted away from failing or slow places; "+
		"absent without a shift", "service", "locality", "phase")

// Describe sends no description: shifts come and go.
func (shiftMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect sends the shifted shares.
func (m shiftMetrics) Collect(out chan<- prometheus.Metric) {
	shares := map[[3]string]float64{}
	for k, s := range m() {
		if labels := [3]string{k.Service.Path(), k.From.String(), string(s.Phase)}; s.Phase != "" {
			shares[labels] = max(shares[labels], s.Moved)
		}
	}
	for labels, share := range shares {
		out <- prometheus.MustNewConstMetric(shiftedDesc, prometheus.GaugeValue, share, labels[:]...)
	}
}
