package sim

import (
	"cmp"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/gateway/reflex"
)

// content is the part of a request that an application sees.
type content struct {
	serial uint64
	safe   bool
	kind   incident.Kind
	takes  time.Duration
}

// request is a request in the client's Envoy.
type request struct {
	content
	service *service
	from    string
	began   time.Duration
	// done is nil once it has been called.
	done func(status int, site string)

	tried []*workload
	// priority is that of the next attempt.
	priority   int
	current    *attempt
	deliveries uint64
	// refusedIn is the site of the first refusal, and optional its kind.
	refusedIn string
	optional  bool
}

func (s *service) send(from string, what content, done func(status int, site string)) *request {
	r := &request{content: what, service: s, from: from, began: s.now, done: done}
	r.attempt()
	return r
}

// attempt sends the request to the next priority, and to another host if a few draws find one.
func (r *request) attempt() {
	const reselections = 5
	if r.done == nil {
		return
	}
	s := r.service
	priorities := s.agents[r.from].priorities
	r.priority %= len(priorities)
	to := s.choose(priorities[r.priority], r.from)
	for i := 0; i < reselections && slices.Contains(r.tried, to); i++ {
		to = s.choose(priorities[r.priority], r.from)
	}
	r.priority++
	r.tried = append(r.tried, to)
	r.current = &attempt{request: r, to: to}
	to.active[r.from]++
	s.after(r.current.delay(), r.current.arrive)
}

// choose picks a place by weight, and there the less busy of two workloads.
func (s *service) choose(groups []group, from string) *workload {
	left := s.envoys.Float64()
	for len(groups) > 1 && left >= groups[0].share {
		left -= groups[0].share
		groups = groups[1:]
	}
	hosts := groups[0].hosts
	a, b := hosts[s.envoys.IntN(len(hosts))], hosts[s.envoys.IntN(len(hosts))]
	if b.active[from] < a.active[from] {
		return b
	}
	return a
}

func (r *request) cancel() {
	r.current.end(statusCancelled)
	r.finish(statusCancelled)
}

func (r *request) finish(status int) {
	done := r.done
	if done == nil {
		return
	}
	r.done = nil
	r.service.agents[r.from].count(r, status)
	done(status, r.current.to.Site)
}

// attempt is a request in the server's Envoy.
type attempt struct {
	*request
	to      *workload
	arrived time.Duration
	// rule is nil without a gate. held is the count of the circuit breaker that has admitted it.
	rule  *reflex.Rule
	held  *int
	inner *request
	ended bool
}

func (a *attempt) delay() time.Duration {
	if a.to.Site == a.from {
		return time.Millisecond / 2
	}
	return time.Millisecond + a.service.RoundTrip/2
}

func (a *attempt) traits() reflex.Traits {
	when := func(is bool, t reflex.Traits) reflex.Traits {
		if is {
			return t
		}
		return 0
	}
	shiftedFrom := a.service.agents[a.from].shiftedFrom
	return reflex.Movable | when(a.safe, reflex.Safe) | when(a.from == a.to.Site, reflex.Local) |
		when(slices.Contains(shiftedFrom, model.ClusterName(a.to.Site)), reflex.Home) |
		when(len(shiftedFrom) > 0, reflex.Shifted) | when(a.refusedIn != "", reflex.Refused) |
		when(a.refusedIn == a.to.Site, reflex.RefusedHere) | when(a.optional, reflex.Optional)
}

func (a *attempt) arrive() {
	s, g := a.service, a.to.gate
	if a.ended {
		return
	}
	if !s.shift || s.Plain && a.from == a.to.Site {
		a.to.serve(a)
		return
	}
	a.arrived = s.now
	a.rule = g.route(a.traits(), len(a.tried))
	g.report(reflex.Report{Rule: a.rule})
	a.held = g.admit(a.rule)
	if a.held == nil {
		a.end(statusUnavailable)
		return
	}
	if a.rule.Action == reflex.Probe {
		s.after(reflex.ProbeTimeout, func() { a.end(statusTimeout) })
	}
	a.to.serve(a)
}

func (a *attempt) end(status int) {
	if a.ended {
		return
	}
	a.ended = true
	a.to.active[a.from]--
	if a.inner != nil {
		a.inner.cancel()
	}
	if a.rule == nil || a.held != nil || a.rule.SendsAway() && a.to.gate.gate.Replaceable(a.service.clock()) {
		a.to.answers.Calls++
		if status >= statusError || status == statusCancelled {
			a.to.answers.Errors++
		}
	}
	if a.rule != nil && a.leaveGate(status) && len(a.tried) < reflex.LastAttempt {
		backOff := min(100*time.Millisecond, 10*time.Millisecond<<(len(a.tried)-1))
		a.service.after(a.delay()+scale(backOff, a.service.envoys.Float64()), a.attempt)
		return
	}
	a.service.after(a.delay(), func() { a.finish(status) })
}

var results = map[int]reflex.Result{
	statusCancelled: reflex.Abandoned, statusOK: reflex.Succeeded, statusError: reflex.Failed,
	statusUnavailable: reflex.Unavailable, statusTimeout: reflex.TimedOut,
}

// leaveGate reports the attempt's end, and returns whether the response asks for a retry.
func (a *attempt) leaveGate(status int) bool {
	result, retry := reflex.Overflowed, !a.rule.Final
	if a.held != nil {
		*a.held--
		a.deliveries++
		result = cmp.Or(results[status], reflex.Rejected)
		retry = a.rule.Action == reflex.Probe && status >= statusError
	}
	a.to.gate.report(reflex.Report{Rule: a.rule, Ended: true, Result: result, Took: a.service.now - a.arrived})
	if retry && a.refusedIn == "" {
		a.refusedIn = a.to.Site
		a.optional = a.rule.Action == reflex.RefuseOptional || a.held == nil && !a.rule.Refuses()
	}
	return retry
}
