package route

import (
	"cmp"
	"math"
	"slices"
)

const (
	// A loan has settled when it was carried unchanged and without sickness for settleSteps.
	settleSteps = 4
	// mostTolerated is the highest rate of failures with which a receiver can keep a settled loan.
	mostTolerated = 0.7
)

// settlement is the memory of a loan that a receiver has carried. If it becomes sick later, that is less likely an overload than a fault of its own, and a
// retreat to a sender that is down would only lose requests.
type settlement struct {
	// last is its share in the last step, and steady the steps for which it was healthy with that.
	last   float64
	steady int
	// settled is the share that it has carried; 0 if none, or if that has since proved too much. regrown is set once it has been given again.
	settled float64
	regrown bool
	// before is its rate of failures at the first retreat from there, and tolerated one that retreats did not lower.
	before, tolerated float64
}

// settle updates a place's settlement.
func (p *party) settle() {
	if p.steady++; p.sick > 0 || p.queueing() || math.Abs(p.share-p.last) > carefulGrowth {
		p.steady = 0
	}
	if p.last = p.share; p.steady >= settleSteps && (p.strikes == 0 || p.regrown && p.settled > 0 && p.share >= p.settled-trialShare) {
		p.settled, p.regrown, p.before, p.strikes = p.share, false, p.tolerated, 0
	}
	if p.strikes == 0 && (p.trial > 0 || p.loan() <= negligible || p.share > p.settled+trialShare) {
		p.settled = 0
	}
	if t := &p.many; t.requests >= 2*recentRequests && t.rate(t.failed) < p.tolerated/4 {
		p.tolerated, p.regrown = 0, false
	}
}

// mayRegrow reports whether a receiver can have its settled loan again: its fault has ended, or is not due to the load.
func (p *party) mayRegrow() bool {
	t := &p.many
	ended := t.requests*max(sickRate, p.before) >= 2*recovered*(1-p.before) && t.rate(t.failed) <= p.before/4
	return p.share < p.settled-trialShare && (ended || p.tolerated > 0)
}

// lastResort reports whether all that a receiver does not get would fail.
func (ps parties) lastResort(p *party) bool {
	return !slices.ContainsFunc(ps, func(o *party) bool { return o != p && !o.down() && (o.strikes == 0 || o.share > trialShare+negligible) })
}

// mustRetreat reports whether a receiver is to lose requests. One with a settled loan gets the time that outlier detection needs.
func (ps parties) mustRetreat(p *party) bool {
	if p.tolerated > 0 && !ps.lastResort(p) {
		p.tolerated, p.regrown = 0, false
	}
	if p.settled == 0 || p.calm > 0 || p.strained() {
		return p.calm == 0 || p.trial > trialSteps || p.settled == 0 && ps.mistaken(p)
	}
	rate := p.recent.rate(p.recent.failed)
	if p.before > 0 && !p.regrown && p.share < p.settled/2 && rate >= p.before/2 && rate <= mostTolerated && ps.lastResort(p) {
		p.tolerated, p.sick, p.pause = max(rate, p.before), 0, 0
		return false
	}
	return p.strikes > 0 || p.ill > 2*patience || p.ill > patience && !p.down() && !ps.lastResort(p)
}

// mistaken reports whether a young loan fails much as its sender does: its trial had only been lucky.
func (ps parties) mistaken(p *party) bool {
	t := &p.many
	return p.Base == 0 && p.lent < 2*recentRequests && t.failed >= fewestBad && slices.ContainsFunc(ps, func(o *party) bool {
		return o.loan() < -negligible && o.recent.failed >= fewestBad && t.rate(t.failed) >= o.recent.rate(o.recent.failed)/3
	})
}

// retreat takes back a part of a loan, and pauses its growth.
func (ps parties) retreat(p *party, jitter float64) {
	amount := min(p.loan(), max(trialShare, p.loan()*max(0.25, 0.6*p.recent.rate(p.recent.failed))))
	if p.trial > 0 || ps.mistaken(p) {
		amount = p.loan()
	}
	ps.moveTo(p, -amount, func(o *party) float64 { return max(0, -o.loan()) })
	if p.tried, p.before = p.tolerable(), cmp.Or(p.before, min(mostTolerated, p.recent.rate(p.recent.failed))); p.regrown && p.tolerated == 0 || p.strained() {
		p.settled = 0
	}
	p.forget()
	if p.clean, p.trial, p.strikes = 0, 0, min(mostStrikes, p.strikes+1); p.loan() > negligible {
		p.strikes = 1
	}
	p.pause = int(math.Ceil(float64(int(1)<<p.strikes) * (1 + jitter)))
}
