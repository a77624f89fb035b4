package route

import (
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// The shift rule moves what servers do not refuse (see gateway/reflex): the requests of a client that fail while others
// succeed, that cannot be retried, that go to pods without a sidecar, or that are only slow. It compares rates of bad
// requests:
//
//  1. A sick place gives a trial share to the next place that is not known to be as bad.
//  2. If that has at most half as many bad requests, it gets more. Otherwise the share returns.
//  3. A place without bad requests regains its share.
//
// It does not estimate capacity, because receivers refuse what they have no room for.
const (
	// A trial gets the share that is bad, or more if that gives too few results, up to largestTrial.
	largestTrial = 1.0 / 3
	// probeShare stays at a sick place, to show when it recovers.
	probeShare = 0.01
	// patience is the number of ill steps before a trial, so that a burst moves nothing.
	patience = 2
	// A sick place gives the part relief of its share in a step, unless it is down. It may only be overloaded.
	relief = 0.5
	// mostGrowth limits what a receiver gains in a step, as a multiple of its share.
	mostGrowth = 3
	// After calmSteps, requests return in steps that grow by returnGrowth.
	calmSteps, returnGrowth = 3, 0.01
	// farMillis is the longest duration that the distance to another cluster explains.
	farMillis = 1000
)

// party is a place during a step.
type party struct {
	Option
	*evidence
	share float64
}

// gain returns the share that a place has beyond its own.
func (p *party) gain() float64 { return p.share - p.Base }

func (p *party) give(to *party, amount float64) {
	amount = max(0, amount)
	p.share -= amount
	to.share += amount
}

// parties are all places of a flow, in the order of failover.
type parties []*party

// step applies the rule once.
func (ps parties) step() {
	for _, p := range ps {
		gave := p.gain() < -negligible
		if gave {
			ps.giveBack(p)
		}
		if p.calm == 0 && (p.ill >= patience || gave) {
			ps.relieve(p)
		}
	}
}

// relieve moves requests from a sick place to the first one that may be better.
func (ps parties) relieve(p *party) {
	for _, to := range ps {
		excess, slowFrom := p.excessFor(to)
		room := min(to.Room-to.gain(), p.share-probeShare)
		if to == p || excess == 0 || room <= negligible {
			continue
		}
		switch to.compare(p.evidence, slowFrom) {
		case better:
			wanted := p.share * max(relief, excess)
			p.give(to, min(room, wanted, max(largestTrial, mostGrowth*to.share)))
			return
		case unknown:
			p.give(to, min(room, p.trialFor(to, excess)-to.share))
			return
		case noBetter:
		}
	}
}

// trialFor returns the share with which a place is tried. Until it has responded, it gets only a few requests: it may
// hang, and hold all of the client's threads.
func (p *party) trialFor(to *party, excess float64) float64 {
	share := max(excess, p.share*fewestBad/max(1, p.step.bad(p.slowFrom)))
	if to.recent.requests < 1 && !p.down() {
		share = max(probeShare, p.share*fewestBad/max(1, p.step.requests))
	}
	return min(share, largestTrial)
}

// excessFor returns the rate of the bad requests that justify a shift to a place, and the duration from which a
// response is bad. Another cluster may lack the data, and no signal shows a wrong response, so slow ones do not count.
func (p *party) excessFor(to *party) (excess, slowFrom float64) {
	if to.Cluster == p.Cluster || to.TakesSlow {
		return p.sick, p.slowFrom
	}
	return p.failing, 0
}

// slowAt returns the duration from which a receiver's response is worse than a place's usual ones; 0 if none is. A
// receiver's own past does not show that, because it may have had a queue since its first request.
func (p *party) slowAt(to *party) float64 {
	_, slowFrom := p.excessFor(to)
	switch {
	case slowFrom > 0 || p.usualMillis == 0 || p.down():
		return slowFrom
	case to.Cluster == p.Cluster:
		return model.SlowFrom(p.usualMillis)
	}
	return max(farMillis, model.SlowFrom(p.usualMillis))
}

// giveBack returns requests to a place, from the farthest receiver first.
func (ps parties) giveBack(p *party) {
	for _, from := range slices.Backward(ps) {
		if from.gain() <= negligible {
			continue
		}
		slowFrom := p.slowAt(from)
		if from.step.requests == 0 && slowFrom > 0 {
			from.await(p.step.requests*from.share, slowFrom)
		}
		amount := returnGrowth * float64(p.calm-calmSteps)
		if from.step.failed+from.step.bad(slowFrom) > 0 && from.compare(p.evidence, slowFrom) == noBetter {
			amount = max(largestTrial, from.gain()/2)
		}
		from.give(p, min(amount, from.gain(), -p.gain()))
	}
}
