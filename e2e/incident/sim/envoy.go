package sim

import (
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/gateway/reflex"
)

// content is the part of a request that an application sees.
type content struct {
	serial uint64
	kind   incident.Kind
	takes  time.Duration
}

// request is a request in the client's Envoy.
type request struct {
	content
	from  *proxy
	began time.Duration
	// done is nil once it has been called.
	done func(status int, site string)

	tried []*workload
	// priorities are those that it has tried since it last had tried all.
	priorities []int
	current    *attempt
	// refusedIn is the site of the first refusal, and cause its cause.
	refusedIn, cause string
}

func (p *proxy) send(what content, done func(status int, site string)) *request {
	r := &request{content: what, from: p, began: p.now, done: done}
	r.attempt()
	return r
}

// attempt sends the request to the next priority, and to another host if a few draws find one.
func (r *request) attempt() {
	const reselections = 5
	if r.done == nil {
		return
	}
	p := r.from
	groups := p.priorities[r.nextPriority()]
	to := p.choose(groups)
	for i := 0; i < reselections && slices.Contains(r.tried, to); i++ {
		to = p.choose(groups)
	}
	r.tried = append(r.tried, to)
	r.current = &attempt{request: r, to: to}
	to.active[p]++
	p.after(r.current.delay(), r.current.arrive)
}

// nextPriority returns the first priority that the request has not tried. With an overprovisioning factor below 1,
// each passes the rest of its load on to the next.
func (r *request) nextPriority() int {
	p := r.from
	var left []int
	for i := range p.priorities {
		if !slices.Contains(r.priorities, i) {
			left = append(left, i)
		}
	}
	if len(left) == 0 {
		r.priorities = nil
		return r.nextPriority()
	}
	next := left[0]
	if len(left) > 1 && p.percent > 0 && p.envoys.Uint32N(100) >= p.percent {
		next = left[1]
	}
	r.priorities = append(r.priorities, next)
	return next
}

// choose picks a place by weight, and there the less busy of two workloads.
func (p *proxy) choose(groups []group) *workload {
	left := p.envoys.Float64()
	for len(groups) > 1 && left >= groups[0].share {
		left -= groups[0].share
		groups = groups[1:]
	}
	hosts := groups[0].hosts
	a, b := hosts[p.envoys.IntN(len(hosts))], hosts[p.envoys.IntN(len(hosts))]
	if b.active[p] < a.active[p] {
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
	r.from.count(r, status)
	done(status, r.current.to.Site)
}

// attempt is a request in the server's Envoy.
type attempt struct {
	*request
	to      *workload
	arrived time.Duration
	// rule is nil without a gate, which has either admitted it, refused it, or lets it wait.
	rule              *reflex.Rule
	admitted, refused bool
	// incomplete is set while its body arrives, and streaming once a stream's response has begun.
	incomplete, streaming bool
	inner                 *request
	ended                 bool
}

func (a *attempt) delay() time.Duration {
	if a.to.Site == a.from.site {
		return time.Millisecond / 2
	}
	return time.Millisecond + a.from.RoundTrip/2
}

func (a *attempt) traits() reflex.Traits {
	when := func(is bool, t reflex.Traits) reflex.Traits {
		if is {
			return t
		}
		return 0
	}
	p := a.from
	local, shifted := p.site == a.to.Site, len(p.ShiftedFrom) > 0
	home := slices.Contains(p.ShiftedFrom, model.ClusterName(a.to.Site)) || !shifted && p.AtHome && local
	return reflex.Movable | when(a.kind == incident.Upload, reflex.Large) | when(local, reflex.Local) |
		when(shifted || p.AtHome, reflex.Homed) | when(home, reflex.Home) | when(p.Suspect, reflex.Shifted) |
		when(a.refusedIn != "", reflex.Refused) | when(a.refusedIn == a.to.Site, reflex.RefusedHere) |
		when(a.cause == reflex.CauseFailing, reflex.Errors)
}

func (a *attempt) arrive() {
	p := a.from
	a.arrived = p.now
	switch {
	case a.ended:
	case !p.shift || p.Plain && p.site == a.to.Site:
		a.to.receive(a)
	default:
		a.to.gate.arrive(a)
	}
}

func (a *attempt) refuse() {
	a.refused = true
	a.end(statusUnavailable)
}

func (a *attempt) end(status int) {
	if a.ended {
		return
	}
	p, g := a.from, a.to.gate
	a.ended = true
	a.to.active[p]--
	if a.inner != nil {
		a.inner.cancel()
	}
	if !a.refused || a.rule.SendsAway() && g.gate.Replaceable(p.clock()) {
		a.to.answers.Calls++
		if status >= statusError || status == statusCancelled {
			a.to.answers.Errors++
		}
	}
	if a.rule != nil {
		g.leave(a, status)
	}
	if a.refused && a.refusedIn == "" {
		a.refusedIn = a.to.Site
		a.cause = a.rule.Cause
	}
	if a.refused && len(a.tried) < reflex.LastAttempt {
		backOff := min(100*time.Millisecond, 10*time.Millisecond<<(len(a.tried)-1))
		p.after(a.delay()+scale(backOff, p.envoys.Float64()), a.attempt)
		return
	}
	p.after(a.delay(), func() { a.finish(status) })
}
