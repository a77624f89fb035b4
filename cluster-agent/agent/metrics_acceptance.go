package agent

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// newAcceptance returns a histogram of the time that changes take to be in force at an Envoy.
func newAcceptance(r prometheus.Registerer) prometheus.Histogram {
	h := prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "hanse_configuration_duration_seconds", Help: "time from a configuration change until the Envoy accepts the latest configuration",
		Buckets: []float64{.01, .025, .05, .1, .25, .5, 1, 2.5, 10, 60},
	})
	r.MustRegister(h)
	return h
}

// accepted notes which configuration a workload's Envoy has, and measures how long it took to follow a change, once it
// has caught up.
func (v *serving) accepted(workload, before, now string) {
	v.publisher.Accepted(workload, now)
	if took := v.publisher.Behind(workload, before); took > 0 && v.publisher.Newest(workload, now) {
		v.acceptance.Observe(took.Seconds())
	}
}

// longestBehind returns the seconds for which the last Envoy has been behind.
func (v *serving) longestBehind() float64 {
	var longest time.Duration
	for _, r := range v.site.Reports() {
		if r.Connected && r.Acknowledged != nil {
			longest = max(longest, v.publisher.Behind(r.Workload, *r.Acknowledged))
		}
	}
	return longest.Seconds()
}
