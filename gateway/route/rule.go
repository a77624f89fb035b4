package route

import (
	"cmp"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// The shift rule has four parts. A loan is the share that a receiver gets beyond its own, from senders; a strike is a retreat. Times are counted in steps.
//
//  1. Try: while a place is sick, a small share goes to the next one.
//  2. Grow: the loan grows only while its results are clearly better. So a fault that all places share moves nothing.
//  3. Retreat: a loan shrinks when its receiver becomes sick. Its own clients keep their place, and many importers do not move as a herd.
//  4. Return: slowly, and after a relapse only to below the share that caused it. So an overload does not oscillate.
const (
	// trialShare is the first loan. probeShare stays at a sick place, to show when it recovers.
	trialShare, probeShare = 0.05, 0.01
	// patience is the number of ill steps before a trial, unless the place is down. Health checks and outlier detection come first.
	patience = 3
	// A trial has failed when it has carried enough requests to expect trialEvidence bad ones, or after trialSteps.
	trialEvidence, trialSteps = 15, 45
	// A loan grows by growth for each ill step so far, up to mostGrowth, and by carefulGrowth where it had to retreat.
	growth, mostGrowth, carefulGrowth = 0.02, 0.15, 0.008
	// urgentGrowth takes all requests from a place that is down in two steps after the trial.
	urgentGrowth = 2.2
	// mostStrikes limits the pause after failed trials to a minute. They are forgotten after strikeSteps.
	mostStrikes, strikeSteps = 4, 90
	// After calmSteps, requests return in steps that grow by returnGrowth.
	calmSteps, returnGrowth = 5, 0.002
	// After a relapse, a place stays below relapseShare of the share that it had, for relapseSteps.
	relapseShare, relapseSteps = 0.8, 150
)

// placeState is the rule's memory of one place.
type placeState struct {
	evidence
	settlement
	// ready is Option.Ready in the last step.
	ready int
	// As a receiver: trial is the age of a loan that has not proved itself, pause the time before the next one, and clean the time since the last strike.
	trial, pause, strikes, clean int
	// lent counts the requests since its trial began.
	lent float64
	// tried is its rate of bad requests before the last retreat.
	tried float64
	// As a sender: returning is set once requests come back, and ceiling limits its share for held steps.
	returning bool
	ceiling   float64
	held      int
}

// party is a place during a step.
type party struct {
	Option
	*placeState
	share float64
}

func (p *party) loan() float64 { return p.share - p.Base }

// parties are all places of a flow, in the order of failover.
type parties []*party

// step applies the rule once. jitter returns numbers from 0 to 1.
func (ps parties) step(jitter func() float64) {
	for _, p := range ps {
		p.age()
		p.settle()
		if p.loan() > negligible && ps.mustRetreat(p) {
			ps.retreat(p, jitter())
		}
	}
	var senders parties
	for _, p := range ps {
		if ps.needsRelief(p) {
			senders = append(senders, p)
		} else if p.loan() < -negligible {
			ps.giveBack(p)
		}
	}
	if len(senders) > 0 {
		ps.relieve(senders, jitter)
	}
}

// endStep advances the timers, which also run while the flow is healthy.
func (p *placeState) endStep() {
	p.lent, p.step = p.lent+p.step.requests, tally{}
	p.pause, p.held = max(0, p.pause-1), max(0, p.held-1)
	if p.clean++; p.clean > strikeSteps {
		p.strikes = 0
	}
}

// age counts the steps of a trial, and notes new workloads and a relapse.
func (p *party) age() {
	if p.loan() <= negligible {
		p.trial = 0
	} else if p.trial > 0 {
		p.trial++
	}
	if p.ready != 0 && p.Ready != p.ready {
		// A bad workload may have been removed, or capacity added.
		p.ill, p.held = min(p.ill, 1), 0
	}
	// A few stray errors are no relapse.
	if p.ready = p.Ready; p.calm == 0 && p.returning && (p.ill > 1 || p.sick > 2*sickRate || p.strained()) {
		p.ceiling, p.held, p.returning = max(p.share/2, min(relapseShare*p.share, p.share-trialShare)), relapseSteps, false
	}
}

func (ps parties) needsRelief(p *party) bool {
	due := p.ill >= patience || p.down() || p.loan() < -negligible
	// A step without bad requests means nothing if few were to be expected.
	lasts := p.calm == 0 || p.calm == 1 && p.step.requests*p.sick < fewestBad
	// A receiver that goes down passes its loan on, because a retreat leads to a sender that may be down, too.
	sends := p.loan() <= negligible || p.settled > 0 && p.down() && !ps.lastResort(p)
	return due && lasts && sends && p.sick > 0 && !p.draining && p.share > probeShare+negligible
}

// moveTo gives a place an amount, which the others supply in proportion to their limits, and at most that. A negative amount goes the other way.
func (ps parties) moveTo(to *party, amount float64, limit func(*party) float64) {
	sum := 0.0
	for _, p := range ps {
		sum += limit(p)
	}
	if sum <= 0 {
		return
	}
	amount = max(-sum, min(sum, amount))
	for _, p := range ps {
		p.share -= amount * limit(p) / sum
	}
	to.share += amount
}

// relieve moves requests from sick places to the first others that take them.
func (ps parties) relieve(senders parties, jitter func() float64) {
	worst := slices.MaxFunc(senders, func(a, b *party) int { return cmp.Compare(a.sick*a.share, b.sick*b.share) })
	trying := slices.ContainsFunc(ps, func(p *party) bool { return p.trial > 0 })
	for _, p := range ps {
		room := p.Room - p.loan()
		if p.pause > 0 || room <= negligible || p.loan() < -negligible || p.sick > 0 && p.Base > 0 || slices.Contains(senders, p) {
			continue
		}
		amount := 0.0
		switch {
		case p.share <= negligible && trying:
			continue
		case p.share <= negligible:
			p.forget()
			amount, p.trial, p.lent, trying = p.firstLoan(worst), 1, 0, true
		case p.share < trialShare-negligible && (p.strikes == 0 || p.settled > 0) && worst.down():
			// The rest of an earlier loan would take long to give evidence.
			amount = p.firstLoan(worst) - p.share
		case p.proves(worst):
			amount, p.trial = p.nextLoan(worst), 0
		case worst.overCeiling() && p.loan() > negligible && p.trial == 0 && p.strikes == 0 && p.sick == 0:
			// The receiver has just carried these requests. New evidence would take as long as the sender's queue needs to overflow.
			amount = min(p.share, worst.share-worst.ceiling)
		case p.trial > worst.slowSteps() && p.many.requests*worst.sick >= trialEvidence:
			ps.retreat(p, jitter())
		case p.loan() <= negligible:
			continue
		}
		senders.moveTo(p, min(amount, room), func(o *party) float64 { return max(0, o.share-probeShare) })
		if p.strikes == 0 {
			return
		}
	}
}

// overCeiling reports whether a place still has the share that caused its relapse.
func (p *party) overCeiling() bool { return p.held > 0 && p.share > p.ceiling+growth }

// slowSteps returns the steps that a slow response of the place takes. A younger trial looks good only because its slow responses have not ended.
func (p *party) slowSteps() int {
	if p.slowFrom == 0 {
		return 0
	}
	return int(p.recent.median(p.slowFrom) / float64(model.CountPause.Milliseconds()))
}

func (p *party) proves(sender *party) bool {
	return (p.trial == 0 || p.trial > 1+2*sender.slowSteps()) && p.sick == 0 && (p.tolerated > 0 || p.beats(&sender.evidence))
}

func (p *party) firstLoan(sender *party) float64 {
	if sender.down() && p.strikes == 0 {
		return 2 * trialShare
	}
	return trialShare
}

func (p *party) nextLoan(sender *party) float64 {
	switch {
	case p.strikes > 0 && p.mayRegrow():
		p.regrown = true
		return min(p.share, p.settled-p.share)
	case p.strikes > 0:
		return carefulGrowth
	case sender.down():
		return urgentGrowth * p.share
	case sender.overCeiling():
		return min(p.share, sender.share-sender.ceiling)
	case sender.step.failed == 0 && sender.calm == 0:
		// It serves all that it gets, so it may need only a little less.
		return min(p.share, max(growth, sender.share/8))
	default:
		return min(p.share, growth*float64(max(1, sender.ill)), mostGrowth)
	}
}

// giveBack returns requests to a place that has been calm for long enough, from the farthest receiver first.
func (ps parties) giveBack(p *party) {
	// A small place gets small steps.
	amount := min(returnGrowth*float64(p.calm-calmSteps), max(probeShare, p.share/10))
	if p.queueing() {
		amount = 0
	} else if p.held > 0 && p.share+amount > p.ceiling {
		amount, p.calm = p.ceiling-p.share, min(p.calm, calmSteps)
	}
	for _, from := range slices.Backward(ps) {
		part := min(amount, from.loan(), -p.loan())
		if from.trial > 0 && p.sick == 0 && p.calm > 1 {
			part = min(from.loan(), -p.loan())
		}
		if part > 0 {
			from.share, p.share, amount = from.share-part, p.share+part, amount-part
			// Failures of a few probes are the old fault, not a relapse.
			returning := from.trial == 0 && p.share > 2*trialShare && p.loan() < -negligible
			if returning && !p.returning && p.sick > 0 {
				p.forget()
			}
			p.returning = returning
		}
	}
}
