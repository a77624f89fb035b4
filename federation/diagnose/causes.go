package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// explain gives a symptom the most frequent of the matching outcomes as its reason, and the others as evidence. It returns the beginning of the message.
func (t *traffic) explain(s *symptom, match func(model.Outcome) bool) string {
	causes := t.causes(match)
	if len(causes) == 0 {
		return ""
	}
	if s.reason = causes[0].Outcome; s.reason.Inbound {
		s.clusters, s.workloads = causes[0].clusters, causes[0].workloads
	}
	s.addEvidence(causes)
	return causes[0].String() + "; "
}

func (s *symptom) addEvidence(causes []*cause) {
	for _, c := range causes[:min(len(causes), mostEvidence)] {
		s.evidence = append(s.evidence, fmt.Sprintf("%d in ten seconds: %s", c.count, c))
	}
}

// cause is the sum of the outcomes that have one reason and detail.
type cause struct {
	model.Outcome
	count     uint64
	workloads map[string]bool
	clusters  map[model.ClusterName]bool
}

// causes sums the matching outcomes, the most frequent first.
func (t *traffic) causes(match func(model.Outcome) bool) []*cause {
	sums := map[model.Outcome]*cause{}
	for _, o := range t.outcomes {
		if !match(o.Outcome) {
			continue
		}
		k := model.Outcome{Inbound: o.Inbound, Reason: o.Reason, Detail: o.Detail}
		if t.external && k.Reason == model.OutcomeNoUpstream {
			// Envoy tries even the addresses of an external service that did not respond, so it has none at all.
			k.Detail = "no host name of the ExternalService can be resolved"
		}
		if sums[k] == nil {
			sums[k] = &cause{Outcome: k, workloads: map[string]bool{}, clusters: map[model.ClusterName]bool{}}
		}
		c := sums[k]
		c.count += uint64(o.Count)
		c.workloads[o.Workload], c.clusters[o.ServingCluster] = true, true
		delete(c.workloads, "")
		delete(c.clusters, "")
	}
	return slices.SortedFunc(maps.Values(sums), func(a, b *cause) int { return cmp.Or(cmp.Compare(b.count, a.count), a.Compare(b.Outcome)) })
}

// String returns the location and the detail: "cart-1 in us: nothing listens on 127.0.0.1:8081".
func (c *cause) String() string {
	if len(c.clusters) == 0 {
		return c.Detail
	}
	where := "in " + model.Few(slices.Sorted(maps.Keys(c.clusters)), mostNamed)
	if len(c.workloads) > 0 {
		where = model.Few(slices.Sorted(maps.Keys(c.workloads)), mostNamed) + " " + where
	}
	return where + ": " + c.Detail
}
