package policy

import (
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// ClusterDrain takes a cluster out of all GlobalNames, and makes its workloads the last resort for all clients. 'hanse cluster drain' writes it.
type ClusterDrain struct {
	Name   string           `json:"name"`
	Labels Labels           `json:"labels,omitempty"`
	Spec   ClusterDrainSpec `json:"spec"`
}

// ClusterDrainSpec is the spec of a ClusterDrain.
type ClusterDrainSpec struct {
	Cluster string `json:"cluster" maxLength:"63" pattern:"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" example:"eu" refers:"cluster" doc:"The cluster to drain"`
	Over    string `json:"over,omitempty" maxLength:"16" pattern:"^([0-9]+h)?([0-9]+m)?([0-9]+s)?$" example:"1m" between:"0s,1h" invalid:": {value} is not a duration of at most 1h in whole seconds" doc:"The time in which traffic moves away, and later back. Default 30s"`
	Since   string `json:"since,omitempty" maxLength:"20" pattern:"^([0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z)?$" example:"2026-01-31T12:00:00Z" doc:"When the drain was started, for 'hanse check'. It does not delay the drain"`
	Until   string `json:"until,omitempty" maxLength:"20" pattern:"^([0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9]{2}:[0-9]{2}:[0-9]{2}Z)?$" example:"2026-01-31T14:00:00Z" doc:"When the drain ends, by each agent's clock. By default it lasts until the document is deleted"`
}

// Validate checks the drain.
func (p ClusterDrain) Validate(knownClusters []string) (warnings []string, err error) {
	return validate(&p, RefCluster, knownClusters)
}

func (s ClusterDrainSpec) check(c *checker) {
	const notTime = "%.40q is not a UTC timestamp such as " + releasedForm
	d := s.Drain()
	c.failIf(s.Since != "" && d.Since.IsZero(), ".since: "+notTime, s.Since)
	c.failIf(s.Until != "" && d.Until.IsZero(), ".until: "+notTime, s.Until)
}

// Drain returns the spec's times.
func (s ClusterDrainSpec) Drain() *model.Drain {
	over, err := time.ParseDuration(s.Over)
	if err != nil {
		over = model.DefaultDrainOver
	}
	since, _ := time.Parse(releasedForm, s.Since)
	until, _ := time.Parse(releasedForm, s.Until)
	return &model.Drain{Since: since, Until: until, OverSeconds: uint32(over / time.Second)}
}

// DrainOf returns the active drain of a cluster that lasts longest, among the documents and the cluster's own record, which may be nil.
func DrainOf(cluster model.ClusterName, documents []ClusterDrain, record *model.GlobalRecord, now time.Time) (out *model.Drain) {
	consider := func(d *model.Drain) {
		if d.Active(now) && (out == nil || !out.Until.IsZero() && d.Active(out.Until)) {
			out = d
		}
	}
	if record != nil {
		consider(record.Drain)
	}
	for _, p := range documents {
		if p.Spec.Cluster == string(cluster) {
			consider(p.Spec.Drain())
		}
	}
	return out
}
