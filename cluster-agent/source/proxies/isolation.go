package proxies

import (
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/run"
)

// A missing proxy is evidence of a dead workload only if it could have reached the agent. Otherwise the workload stays registered while its certificate may be
// valid, and health checks and gateway probes decide, as at a site without an agent.

// isolated reports whether no proxy is attached, and that is more than the loss of a single one; s.mu is held.
func (s *Site) isolated() bool {
	away, loaded := 0, false
	for _, e := range s.entries {
		if e.stream != nil {
			return false
		}
		if !e.declared {
			away, loaded = away+1, loaded || e.loaded || e.kept
		}
	}
	return away > 1 || loaded
}

// keepIfCutOff postpones a removal that is due, if the proxy may be unable to reach the agent, or others are still returning after its restart;
// s.mu is held.
func (s *Site) keepIfCutOff(e *entry, isolated bool, now time.Time) {
	// An agent on another machine is reached one proxy at a time, as they are reconfigured. Pods find theirs by a Service.
	mayHaveMoved := e.loaded && s.cfg.Pods == nil
	switch {
	case e.kept && !isolated && !mayHaveMoved:
		e.kept, e.expires = false, now.Add(s.cfg.RestartGrace)
	case e.kept || e.expires.IsZero() || e.expires.After(now):
	case s.returning.After(now):
		e.expires = s.returning
	case isolated || mayHaveMoved && !slices.Contains([]string{"", s.cfg.Address}, s.enrolments[e.workload.ID].Agent):
		e.kept, e.expires = true, now.Add(s.cfg.SVIDTTL)
	}
}

// reached notes that a workload's proxy has found the agent; s.mu is held.
func (s *Site) reached(registered *entry, e enrolment) {
	if registered.kept {
		run.Signal(s.changed)
	}
	if registered.loaded {
		s.returning = s.cfg.Clock.Now().Add(s.cfg.WithdrawTTL)
	}
	registered.loaded, registered.kept = false, false
	if e.Agent != s.cfg.Address {
		e.Agent = s.cfg.Address
		s.store(e)
	}
}

// isolationProblems reports the workloads that are kept; s.mu is held.
func (s *Site) isolationProblems() []model.SiteProblem {
	var names []string
	for id, e := range s.entries {
		if e.kept {
			names = append(names, id)
		}
	}
	if names == nil {
		return nil
	}
	slices.Sort(names)
	return []model.SiteProblem{{
		Code: model.ProblemAgentIsolated, Subject: model.ClusterSubject(s.cfg.Cluster),
		Text: fmt.Sprintf("proxies may be unable to reach the agent at %s, so their workloads stay registered but cannot renew their certificates: %s", s.cfg.Address, model.Few(names, 5)),
	}}
}
