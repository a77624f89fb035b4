package analyze

import (
	"fmt"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/federation/diagnose"
)

// limits looks for rate limits of calls that cannot be counted, and for those that today's calls exceed.
func (a *analysis) limits() {
	for _, d := range a.given {
		p, ok := d.Policy.(*policy.RateLimit)
		if !ok {
			continue
		}
		a.looser(p)
		for s := range a.covered(p.Spec.Target) {
			if s.guessed {
				continue
			}
			for _, o := range s.offers {
				a.limited(d.Ref(), p.Spec, s, o.Cluster)
			}
		}
	}
}

// looser notes limits that no call can reach, as a tighter one of another policy holds for the same calls.
func (a *analysis) looser(p *policy.RateLimit) {
	rate := func(l policy.CallLimit) float64 { return float64(l.Requests) / l.Interval().Seconds() }
	for _, o := range about[policy.RateLimit](a.after, p.Spec.Target) {
		if o.Name == p.Name || !o.Spec.Enforced() || !o.Spec.Target.Includes(p.Spec.Target) {
			continue
		}
		for j, l := range p.Spec.Limits {
			for _, other := range o.Spec.Limits {
				// Of two equal ones, both count.
				if !other.Scoped() && other.Per == l.Per && rate(other) <= rate(l) && other.Bucket() <= l.Bucket() && (rate(other) < rate(l) || other.Bucket() < l.Bucket()) {
					a.addAs(diagnose.Info, neverCounts, model.Ref{Kind: string(policy.KindRateLimit), Name: p.Name},
						fmt.Sprintf("spec.limits[%d]: %s is never reached: RateLimit/%s allows only %s for the same requests, and the strictest limit applies", j, l, o.Name, other))
				}
			}
		}
	}
}

// limited judges a rate limit of a service in one cluster.
func (a *analysis) limited(document model.Ref, spec policy.RateLimitSpec, s *service, cluster model.ClusterName) {
	all := true
	for _, port := range s.ports {
		switch selected := spec.Target.Selects(cluster, s.key, port); {
		case !selected:
			all = false
		case !port.Protocol.IsHTTP():
			a.add(noEffect, document, "spec.target: rate limits apply only to HTTP and gRPC, and some selected ports use other protocols", s.at(port)+": "+string(port.Protocol))
		}
	}
	if !all {
		// Nobody knows to which port calls go.
		return
	}
	var calls uint64
	for _, c := range s.calls {
		if c.ServingCluster == cluster {
			calls += c.Requests
		}
	}
	for i, l := range spec.Limits {
		allowed := float64(l.Requests) * time.Minute.Seconds() / l.Interval().Seconds()
		if l.Per == policy.PerCluster && !l.Scoped() && l.Interval() <= time.Minute && float64(calls) > allowed {
			does := "rejects"
			if !spec.Enforced() {
				does = "would reject"
			}
			a.add(overLimit, document, fmt.Sprintf("spec.limits[%d]: %s requests at the current rate: cluster %s served %d requests for %s in the last minute, and the limit allows %.0f",
				i, does, cluster, calls, s.text(), allowed))
		}
	}
}
