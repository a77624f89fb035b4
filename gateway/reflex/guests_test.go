package reflex

import (
	"testing"
	"time"
)

// The attempts that another cluster has refused, as down and as merely failing or full.
const (
	fromDown    = Movable | Refused
	fromFailing = fromDown | Optional
)

// timeline is a gate with a clock.
type timeline struct {
	Gate
	now time.Time
}

// warm returns a gate that has served quick local requests for a while.
func warm() *timeline {
	l := &timeline{now: time.Unix(1<<30, 0)}
	l.serve(200, Succeeded)
	return l
}

func (l *timeline) wait(d time.Duration) {
	for range d / Tick {
		l.now = l.now.Add(Tick)
		l.Step(l.now)
	}
}

func (l *timeline) start(n int, rule string) {
	for range n {
		l.Take(Report{Rule: ruleNamed(rule)}, l.now)
	}
}

func (l *timeline) finish(rule string, result Result, took time.Duration) {
	l.Take(Report{Rule: ruleNamed(rule), Ended: true, Result: result, Took: took}, l.now)
}

// serve ends one local request in each Tick.
func (l *timeline) serve(n int, result Result) {
	for range n {
		l.wait(Tick)
		l.start(1, "local")
		l.finish("local", result, 0)
	}
}

// hang starts one local request in each Tick, and ends none.
func (l *timeline) hang(d time.Duration) {
	for range d / Tick {
		l.wait(Tick)
		l.start(1, "local")
	}
}

func (l *timeline) action(t Traits, attempt int) Action {
	return l.Step(l.now).Route(t, attempt, 99).Action
}

func (l *timeline) admits(guest Traits) bool {
	return l.action(guest, 2) == AdmitGuest && l.Step(l.now).GuestLimit > len(l.guests.pending)
}

func TestWhichGuestsAreAdmitted(t *testing.T) {
	failOneIn := func(n int) func(*timeline) {
		return func(l *timeline) {
			for range 6 {
				l.serve(1, Failed)
				l.serve(n-1, Succeeded)
			}
		}
	}
	timeoutBeside := func(guests int) func(*timeline) {
		return func(l *timeline) {
			l.start(guests, "moved")
			l.start(1, "local")
			l.serve(20, Succeeded)
			l.finish("local", Abandoned, 2*time.Second)
			l.serve(200, Succeeded)
		}
	}
	queue := func(waiting int) func(*timeline) {
		return func(l *timeline) {
			for range queueRun {
				l.start(1, "moved")
				l.wait(time.Second + Tick)
				l.finish("moved", Succeeded, time.Second+Tick)
			}
			l.start(waiting, "local")
		}
	}
	for name, c := range map[string]struct {
		past          func(*timeline)
		down, failing bool
	}{
		"rare errors":                       {failOneIn(50), true, true},
		"frequent errors":                   {failOneIn(14), true, false},
		"the beginning of a hang":           {func(l *timeline) { l.hang(time.Second / 2) }, true, false},
		"a timeout":                         {timeoutBeside(0), true, true},
		"a timeout beside an overdue guest": {timeoutBeside(1), false, false},
		"a queue of guests":                 {queue(1), true, false},
		"a queue that has emptied":          {queue(0), true, true},
		"long polls": {func(l *timeline) {
			l.hang(time.Second / 2)
			l.serve(1, Succeeded)
		}, true, true},
		"an overload, with room for a moment": {func(l *timeline) {
			l.start(20, "local")
			l.serve(shedRun, Unavailable)
			for range 10 {
				l.finish("local", Succeeded, 0)
			}
		}, false, false},
	} {
		l := warm()
		c.past(l)
		if l.admits(fromDown) != c.down || l.admits(fromFailing) != c.failing {
			t.Errorf("after %s: %+v", name, l.Step(l.now))
		}
	}
}

func TestAGatewayProtectsClientsThatItDoesNotSee(t *testing.T) {
	for _, gateway := range []bool{false, true} {
		l := &timeline{Gate: Gate{InGateway: gateway}, now: time.Unix(1<<30, 0)}
		l.start(firstGuests, "moved")
		if l.admits(fromDown) == gateway {
			t.Errorf("gateway %v: %+v", gateway, l.Step(l.now))
		}
	}
}

func TestAHangIsOptionalWhileClientsWait(t *testing.T) {
	for name, then := range map[string]func(*timeline){
		"a timeout": func(l *timeline) { l.finish("local", Abandoned, 2*time.Second) },
		"a minute":  func(l *timeline) { l.hang(memory) },
	} {
		l := warm()
		l.hang(2 * time.Second)
		before := l.action(Movable|Local, 1)
		then(l)
		if after := l.action(Movable|Local, 1); before != RefuseOptional || after != Refuse {
			t.Errorf("%s: the action is %d before, and %d after", name, before, after)
		}
	}
}

func TestACeilingRisesWhenReturnedRequestsSucceed(t *testing.T) {
	l := warm()
	l.start(20, "local")
	l.serve(shedRun, Unavailable)
	l.serve(20, Succeeded)
	l.start(1, "returned")
	l.finish("returned", Succeeded, 0)
	if s := l.Step(l.now); s.Limit != 21 {
		t.Errorf("%+v", s)
	}
}
