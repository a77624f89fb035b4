package rollout

import (
	"fmt"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// Situation is what a decision goes by.
type Situation struct {
	Rollout policy.Rollout
	// Status is nil before the rollout has begun.
	Status *Status
	// Route is the route that divides the calls; empty if there is none.
	Route policy.Document
	// Ahead returns an older route that takes all calls to the service, empty if there is none: one of the rollout's own would never count then.
	Ahead func() string
	// Differences returns the policies that treat the canary otherwise than the stable version.
	Differences func() []string
	// Seen is what callers saw of the step, Watched the time for which this leader has watched it. Another leader's clock says nothing about that.
	Seen    Seen
	Watched time.Duration
	Now     time.Time
}

// Decision is the next state of a rollout and of its route. Both are written together.
type Decision struct {
	Status Status
	Route  policy.Document
}

// Next returns what is to be done now; do is false if nothing is.
func Next(s Situation) (d Decision, do bool) {
	if s.Status == nil || s.Status.Moves != moves(s.Rollout) {
		d = s.begin()
		return d, s.Status == nil || d.Status != *s.Status
	}
	if s.Status.Phase != Running && s.Status.Phase != Paused {
		return Decision{}, false
	}
	if due, err := s.divided(s.Status.Weight); err != nil {
		return s.keep(Blocked, err.Error()), true
	} else if !same(due, s.Route) {
		return s.keep(Blocked, fmt.Sprintf("the weights in %s were changed outside the rollout: 'hanse rollout start' sets them again", s.Rollout.RouteRef())), true
	}
	if reason, found := s.breach(); found {
		return s.stop(reason)
	}
	if s.Status.Phase == Paused || !s.passed() {
		return Decision{}, false
	}
	if s.step().Pause {
		return s.keep(Paused, "the step requires approval: run 'hanse rollout promote' to continue"), true
	}
	return s.advance(), true
}

// arrival is the time within which callers follow a changed share and their agents have told of it, also those that had to connect again meanwhile. Before
// that, a canary without calls is not the canary's fault.
const arrival = 30 * time.Second

// breach returns why the canary is not good enough, if it is not.
func (s Situation) breach() (reason string, found bool) {
	switch all, worse := s.Seen.total.all, s.Seen.breach(s.Status.Weight); {
	case worse != "":
		return worse, true
	case s.Watched >= arrival && all.nowhere(s.Status.Weight) && !sticky(s.Route):
		return fmt.Sprintf("the canary received %d requests in this step, and the stable version %d: check that %s is exported to its clients' clusters and that no "+
			"other route takes precedence; see 'hanse check'",
			all.Canary.Calls, all.Stable.Calls, s.Rollout.Spec.Next().Service()), true
	}
	return "", false
}

// stop does what the guard says.
func (s Situation) stop(reason string) (Decision, bool) {
	if s.Rollout.Spec.Limits().Breach == policy.BreachRollback {
		return s.end(RolledBack, 0, reason), true
	}
	return s.keep(Paused, reason), s.Status.Phase != Paused
}

// passed reports whether the step has been watched for long enough, and the canary has proved itself.
func (s Situation) passed() bool {
	return s.Watched >= s.Hold() && s.Seen.proves(s.Status.Weight, s.Rollout.Spec.Limits())
}

// Hold returns the time for which the present step is watched at least.
func (s Situation) Hold() time.Duration { return s.step().Watched().Length() }

// step returns the present step.
func (s Situation) step() policy.RolloutStep {
	return s.Rollout.Spec.Steps[min(s.Status.Step, len(s.Rollout.Spec.Steps)-1)]
}

// begin returns the first step, unless policies treat the canary otherwise than the stable version. That status has no Moves, so the rollout has not begun,
// and begins by itself when the policies agree.
func (s Situation) begin() Decision {
	if !s.Rollout.Spec.AllowDifferentPolicies {
		if differences := s.Differences(); len(differences) > 0 {
			waiting := Status{Phase: Blocked, Since: s.Now, Reason: model.Few(differences, 3) + ": the rollout starts once the same policies apply to both versions, or " +
				"with spec.allowDifferentPolicies (--allow-different-policies)"}
			if s.Status != nil {
				waiting.Weight, waiting.Since = s.Status.Weight, s.Status.Since
			}
			return Decision{waiting, s.Route}
		}
	}
	s.Status = &Status{Phase: Running, Moves: moves(s.Rollout)}
	return s.enter(0)
}

// advance returns the next step, or the end after the last one.
func (s Situation) advance() Decision {
	if next := s.Status.Step + 1; next < len(s.Rollout.Spec.Steps) {
		return s.enter(next)
	}
	return s.end(Complete, 100, "")
}

// enter gives the canary the share of a step.
func (s Situation) enter(step int) Decision {
	next := *s.Status
	next.Phase, next.Reason, next.By, next.Step, next.Weight, next.Since = Running, "", "", step, s.Rollout.Spec.Steps[step].Weight, s.Now
	return s.write(next)
}

// end gives the canary its last share: all calls, or none.
func (s Situation) end(phase Phase, weight int32, reason string) Decision {
	next := *s.Status
	next.Phase, next.Reason, next.By, next.Weight, next.Since = phase, reason, "", weight, s.Now
	return s.write(next)
}

// keep changes the phase and leaves the shares as they are.
func (s Situation) keep(phase Phase, reason string) Decision {
	next := *s.Status
	next.Phase, next.Reason, next.By = phase, reason, ""
	return Decision{next, s.Route}
}

// write returns the status with the route that fits it. A route that cannot be divided stays as it is.
func (s Situation) write(next Status) Decision {
	before := s.Status.Weight
	s.Status = &next
	route, err := s.divided(next.Weight)
	if err != nil {
		next.Phase, next.Reason, next.Weight = Blocked, err.Error(), before
		return Decision{next, s.Route}
	}
	return Decision{next, route}
}

// divided returns the route with a share for the canary.
func (s Situation) divided(weight int32) (policy.Document, error) {
	route := s.Route
	if route.Policy == nil {
		if older := s.Ahead(); older != "" {
			return route, fmt.Errorf("%s is older and takes precedence: add both %s and %s as backends of its rule, set it as spec.route, and run 'hanse rollout start'",
				older, s.Rollout.Spec.Present().Service(), s.Rollout.Spec.Next().Service())
		}
		route = newRoute(s.Rollout)
	}
	clusters := s.Rollout.Spec.Next().Clusters
	if step := s.step(); len(step.Clusters) > 0 {
		clusters = step.Clusters
	}
	return divide(route, s.Rollout, weight, clusters)
}

// same reports whether two routes say the same.
func same(a, b policy.Document) bool {
	x, err := a.CanonicalJSON()
	if err != nil {
		return false
	}
	y, err := b.CanonicalJSON()
	return err == nil && string(x) == string(y)
}
