package agent

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/probe/verdict"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/process"
)

// measure registers the metrics of an agent.
func (a *agentParts) measure() {
	process.Gauge(a.registry, "uplink_connected", "1 while the agent is connected to a federation node", func() float64 { return process.BoolGauge(a.uplink.Stats().Connected) })
	process.Gauge(a.registry, "uplink_superseded", "1 while another process publishes as this cluster", func() float64 { return process.BoolGauge(a.uplink.Stats().SupersededBy != "") })
	a.registry.MustRegister(importMetrics{func() []site.ImportStatus { return a.core.Importing(a.clock.Now()) }})
	process.Gauge(a.registry, "workloads", "registered workloads and gateways", func() float64 { return float64(len(a.site.Workloads())) })
	a.registry.MustRegister(prometheus.CollectorFunc(a.collectEnrolments))
	a.measureGateways()
	a.registry.MustRegister(foreignMetrics{a.core.ForeignStatus, a.clock.Now})
	a.registry.MustRegister(shiftMetrics(a.core.Shifts))
	a.authority.measure(a.registry)
	measureCalls(a.registry, a.calls)
	process.Gauge(a.registry, "configuration_lag_seconds",
		"how long the slowest connected Envoy has been behind the latest configuration; 0 when all are current",
		a.serving.longestBehind)
	process.Gauge(a.registry, "nacks", "configurations currently rejected by this cluster's Envoys", func() float64 {
		n := 0
		for _, p := range a.site.Proxies() {
			n += len(p.Nacks)
		}
		return float64(n)
	})
	process.Gauge(a.registry, "certificate_expiry_seconds",
		"time until the cluster's first certificate expires (the outage budget)",
		func() float64 { return a.earliestExpiry().Sub(a.clock.Now()).Seconds() })
	process.Gauge(a.registry, "certificate_life_seconds", "lifetime of newly issued workload certificates, or of the agent's own if that is shorter", a.certificateLife)
}

// certificateLife returns the seconds that alerts compare the site's first expiry with, which may be that of the agent's own certificate.
func (a *agentParts) certificateLife() float64 { return min(a.opts.SVIDTTL, siteIdentityTTL).Seconds() }

// importMetrics collects the metrics of an agent's imports.
type importMetrics struct{ imports func() []site.ImportStatus }

var (
	importAgeDesc  = process.MetricDesc("import_age_seconds", "time since the other cluster's agent last confirmed the imported data, by this machine's clock", "cluster")
	importHeldDesc = process.MetricDesc("imports_held", "services of other clusters that disappeared in a mass removal and are temporarily retained")
)

// Describe sends no description: the set of clusters changes.
func (importMetrics) Describe(chan<- *prometheus.Desc) {}

// Collect sends the age of each cluster's records, and the number of services held after a mass removal.
func (m importMetrics) Collect(out chan<- prometheus.Metric) {
	held := 0
	for _, s := range m.imports() {
		held += s.HeldRecords
		if s.Complete {
			out <- prometheus.MustNewConstMetric(importAgeDesc, prometheus.GaugeValue, s.AgeSeconds, string(s.Cluster))
		}
	}
	out <- prometheus.MustNewConstMetric(importHeldDesc, prometheus.GaugeValue, float64(held))
}

// maxGatewayMetrics is the maximum number of gateway addresses with metrics of their own, as other clusters decide how many there are.
const maxGatewayMetrics = 1000

// gatewayMetrics is a prometheus.Collector with metrics for each gateway address.
type gatewayMetrics struct {
	reachable, probe *prometheus.Desc
	gateways         func() []model.GatewayFinding
}

func newGatewayMetrics(gateways func() []model.GatewayFinding) gatewayMetrics {
	labels := []string{"cluster", "gateway", "address"}
	return gatewayMetrics{
		reachable: prometheus.NewDesc("hanse_gateway_reachable",
			"1 if the gateway address is used for traffic, 0 if it is avoided; absent while unknown", labels, nil),
		probe:    prometheus.NewDesc("hanse_gateway_probe_seconds", "duration of the last successful probe, including the TCP and TLS handshakes unless it used a kept connection", labels, nil),
		gateways: gateways,
	}
}

// Describe sends both descriptions.
func (m gatewayMetrics) Describe(out chan<- *prometheus.Desc) {
	out <- m.reachable
	out <- m.probe
}

// Collect sends a sample for each address that is known.
func (m gatewayMetrics) Collect(out chan<- prometheus.Metric) {
	list := m.gateways()
	for _, g := range list[:min(len(list), maxGatewayMetrics)] {
		labels := []string{string(g.Cluster), g.Gateway, g.Address}
		switch g.Reachable {
		case verdict.Good.String():
			out <- prometheus.MustNewConstMetric(m.reachable, prometheus.GaugeValue, 1, labels...)
		case verdict.Bad.String():
			out <- prometheus.MustNewConstMetric(m.reachable, prometheus.GaugeValue, 0, labels...)
		}
		if g.ProbeSeconds > 0 {
			out <- prometheus.MustNewConstMetric(m.probe, prometheus.GaugeValue, g.ProbeSeconds, labels...)
		}
	}
}

// measureGateways registers the metrics of other clusters' gateways.
func (a *agentParts) measureGateways() {
	count := func(counts func(model.GatewayFinding) bool) func() float64 {
		return func() float64 {
			n := 0
			for _, g := range a.core.Gateways() {
				if counts(g) {
					n++
				}
			}
			return float64(n)
		}
	}
	process.Gauge(a.registry, "gateways_unreachable", "remote gateway addresses that traffic avoids",
		count(func(g model.GatewayFinding) bool { return g.Reachable == verdict.Bad.String() }))
	process.Gauge(a.registry, "gateways_degraded", "remote gateway addresses with a degraded path (much higher latency, or packet loss)",
		count(func(g model.GatewayFinding) bool { return g.Degraded }))
	process.Gauge(a.registry, "gateways_suspicious", "remote gateway addresses for which another prober reports the opposite result",
		count(func(g model.GatewayFinding) bool { return g.Suspicious }))
	a.registry.MustRegister(newGatewayMetrics(a.core.Gateways), prometheus.NewCounterFunc(
		prometheus.CounterOpts{Namespace: "hanse", Name: "gateway_probes_total", Help: "probes of other clusters' gateways"},
		func() float64 { return float64(a.prober.Probes()) }))
}
