package rollout

import (
	"errors"
	"fmt"

	"github.com/hanse-mesh/hanse/api/policy"
)

// Action is what an operator tells a rollout.
type Action string

// The actions.
const (
	// Start begins a rollout anew that has ended, and lets a paused one go on.
	Start Action = "start"
	// Pause keeps the canary's share until another action.
	Pause Action = "pause"
	// Promote goes to the next step at once.
	Promote Action = "promote"
	// Finish gives the canary all calls at once.
	Finish Action = "finish"
	// Abort ends a rollout and gives all calls back to the stable version.
	Abort Action = "abort"
	// Undo does the same after the end.
	Undo Action = "undo"
)

// Act returns what becomes of a rollout by an operator's action. The error says why it does not fit.
func Act(s Situation, a Action, who string) (Decision, error) {
	var d Decision
	var err error
	switch begun := s.Status != nil && s.Status.Moves == moves(s.Rollout); {
	case begun:
		d, err = s.act(a)
	case a == Start:
		d = s.begin()
	case s.Status != nil && s.Status.Phase == Blocked && (a == Abort || a == Undo):
		// It waits for policies, and the canary may still have the share of an earlier run.
		s.Status = &Status{Phase: Blocked, Weight: s.Status.Weight, Moves: moves(s.Rollout)}
		d, err = s.act(a)
	default:
		err = errors.New("the rollout has not started yet")
	}
	switch {
	case err != nil:
		return Decision{}, err
	case d.Status.Phase == Blocked && (a == Abort || a == Undo):
		// A rollout can always be ended, even if nobody knows how to divide the calls.
		d.Status.Phase, d.Status.Reason = RolledBack, fmt.Sprintf("ended by %s; the route is unchanged: %s", a, d.Status.Reason)
	case d.Status.Phase == Blocked:
		return Decision{}, errors.New(d.Status.Reason)
	}
	if d.Status.Phase != Running {
		d.Status.By = who
	}
	return d, nil
}

// CheckUndo returns an error if the stable version has been stopped. ready knows only exported services, so nothing is concluded unless
// it holds for the canary.
func (s Situation) CheckUndo(ready func(policy.BackendReference) bool) error {
	stable := s.Rollout.Spec.Present()
	if ready(stable) || !ready(s.Rollout.Spec.Next()) {
		return nil
	}
	return fmt.Errorf("no cluster exports a ready workload of %s, so all requests would fail: start one first, or set the weights in %s yourself", stable, s.Rollout.RouteRef())
}

// act carries out an action on a rollout that has begun.
func (s Situation) act(a Action) (Decision, error) {
	phase := s.Status.Phase
	ended := phase == Complete || phase == RolledBack
	switch {
	case a == Start && ended:
		return s.begin(), nil
	case a == Start && phase == Running:
		// It goes on. Shares that somebody else has changed are set again.
		return s.write(*s.Status), nil
	case a == Start:
		return s.enter(s.Status.Step), nil
	case a == Undo && phase != RolledBack:
		return s.end(RolledBack, 0, "undone"), nil
	case a == Abort && !ended:
		return s.end(RolledBack, 0, "aborted"), nil
	case ended:
		return Decision{}, fmt.Errorf("the rollout has ended (%s): 'hanse rollout start' restarts it%s", phase, undoable(phase))
	case phase == Blocked:
		return Decision{}, fmt.Errorf("the rollout is blocked (%s): 'hanse rollout start' resumes it, 'hanse rollout abort' ends it", s.Status.Reason)
	case a == Pause:
		return s.keep(Paused, "paused"), nil
	case a == Promote:
		return s.advance(), nil
	case a == Finish:
		return s.end(Complete, 100, "finished early"), nil
	}
	return Decision{}, fmt.Errorf("%.20q is not an action", a)
}

func undoable(p Phase) string {
	if p == Complete {
		return ", and 'hanse rollout undo' returns all traffic to the stable version"
	}
	return ""
}
