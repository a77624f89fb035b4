package global

import (
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// levels are the percentages through which a drain leads. The way back is that of a failback.
var levels = [...]uint32{100, 50, 25, 10, 0}

// Ramp is the progress of one cluster's drain or return. It runs by the agent's own clock from when the agent learned of it, so clocks may differ.
type Ramp struct {
	Draining bool `json:"draining"`
	// From is the index in levels before Since, when the direction last changed.
	From  int           `json:"from"`
	Since time.Time     `json:"since"`
	Over  time.Duration `json:"over"`
}

// level returns an index in levels. The first step is taken at once, and the last after Over.
func (r Ramp) level(now time.Time) int {
	const last = len(levels) - 1
	steps := last
	if elapsed := max(0, now.Sub(r.Since)); elapsed < r.Over {
		steps = 1 + int(elapsed*time.Duration(last-1)/r.Over)
	}
	if !r.Draining {
		steps = -steps
	}
	return min(last, max(0, r.From+steps))
}

// Ramps holds the clusters that drain or return. It is never modified.
type Ramps map[model.ClusterName]Ramp

// Next returns the ramps for the active drains.
func (rs Ramps) Next(drains map[model.ClusterName]*model.Drain, now time.Time) Ramps {
	out := Ramps{}
	for name, d := range drains {
		r, over := rs[name], time.Duration(d.OverSeconds)*time.Second
		if !r.Draining || r.Over != over {
			r = Ramp{Draining: true, From: r.level(now), Since: now, Over: over}
		}
		out[name] = r
	}
	for name, r := range rs {
		if r.Draining {
			r = Ramp{From: r.level(now), Since: now, Over: r.Over}
		}
		if drains[name] == nil && r.level(now) > 0 {
			out[name] = r
		}
	}
	return out
}

// Shares returns the percentage of its usual traffic that each of the clusters gets; nil if there is none.
func (rs Ramps) Shares(now time.Time) map[model.ClusterName]uint32 {
	if len(rs) == 0 {
		return nil
	}
	out := make(map[model.ClusterName]uint32, len(rs))
	for name, r := range rs {
		out[name] = levels[r.level(now)]
	}
	return out
}
