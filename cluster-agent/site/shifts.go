package site

import (
	"cmp"
	"slices"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
)

const (
	// retellAfter is the age from which the figures in the problems about shifts are renewed. Each change is published to all nodes.
	retellAfter = 6 * time.Second
)

// shiftState is the outcome of the shift rule's last step.
type shiftState struct {
	current  map[route.Flow]route.Shifted
	saved    []route.SavedShift
	problems []model.SiteProblem
	toldAt   time.Time
}

// Hear takes the requests and results in a proxy's report.
func (c *Core) Hear(w model.Workload, r model.CallReport) {
	if len(r.Calls)+len(r.Open) > 0 {
		c.mu.Lock()
		c.noteUse(r)
		c.mu.Unlock()
	}
	if len(r.Results) > 0 && !r.Delayed {
		c.shifting.Lock()
		defer c.shifting.Unlock()
		c.rule.Hear(w.ID, w.Locality, r)
	}
}

// Shifts returns the shifts in force. Nobody may change them.
func (c *Core) Shifts() map[route.Flow]route.Shifted {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.shifts.current
}

// shift steps the rule at each multiple of model.CountPause, shortly before which proxies report. It returns whether weights change, and when to look again.
func (c *Core) shift(now time.Time) (changed bool, next time.Time) {
	c.deriving.Lock()
	defer c.deriving.Unlock()
	c.shifting.Lock()
	defer c.shifting.Unlock()
	period := now.Truncate(model.CountPause)
	if c.rule.Idle() || !c.Ready() {
		return false, time.Time{}
	}
	if !period.Equal(c.loop.shifted) {
		options := sync.OnceValue(func() func(route.Flow) []route.Option {
			in, _ := c.Inputs()
			return c.memory.Options(in)
		})
		changed = c.rule.Step(func(k route.Flow) []route.Option { return options()(k) })
		c.loop.shifted = period
		c.takeShifts(changed, now)
	}
	return changed, period.Add(model.CountPause)
}

// takeShifts copies the rule's outcome to where snapshots, the disk and the status read it.
func (c *Core) takeShifts(changed bool, now time.Time) {
	saved, problems := c.rule.Save(), shiftProblems(c.rule.Current())
	c.mu.Lock()
	defer c.mu.Unlock()
	s := &c.shifts
	if changed && len(saved)+len(s.saved) > 0 {
		c.unsaved[CacheFile] = true
	}
	if s.current, s.saved = c.rule.Current(), saved; len(problems) != len(s.problems) || now.Sub(s.toldAt).Abs() >= retellAfter {
		s.problems, s.toldAt = problems, now
	}
}

// shiftProblems describes the largest shift of each port's clients in a locality. Trials are left out: the failures
// that cause them have findings of their own.
func shiftProblems(shifts map[route.Flow]route.Shifted) (out []model.SiteProblem) {
	clients := map[route.Flow][]route.Flow{}
	for k, s := range shifts {
		if s.Phase != route.PhaseTrial && len(s.From) > 0 {
			clients[k.OfAll()] = append(clients[k.OfAll()], k)
		}
	}
	for _, flows := range clients {
		k := slices.MaxFunc(flows, func(a, b route.Flow) int {
			return cmp.Or(cmp.Compare(shifts[a].Moved, shifts[b].Moved), cmp.Compare(b.Client, a.Client))
		})
		s := shifts[k]
		out = append(out, model.SiteProblem{
			Code: model.ProblemTrafficShifted, Subject: model.RecordKey(k.Service),
			Related: model.ClusterSubject(s.From[0].Cluster), Text: s.Text(k, len(flows)-1),
		})
	}
	return out
}
