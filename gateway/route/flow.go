package route

import (
	"github.com/hanse-mesh/hanse/api/model"
)

const (
	// maxPlaces bounds the places of a flow about which evidence is kept.
	maxPlaces = 64
	// mostUsualFailures is the highest rate of failures that can become usual.
	mostUsualFailures = 0.25
	// refusalSteps is the time after a refusal in which no shift begins, unless failures are unaided.
	refusalSteps = 10
)

// Flow is the requests to one service port from the clients in one locality.
type Flow struct {
	Service model.ServiceKey `json:"service"`
	Port    uint16           `json:"port"`
	// Ordinary is set for a Kubernetes Service's ordinary name.
	Ordinary bool           `json:"ordinary,omitempty"`
	From     model.Locality `json:"from"`
}

// flowState is the rule's memory of a Flow.
type flowState struct {
	places map[Place]*evidence
	// usualRate is the rate of failures that the service has without a shift.
	usualRate float64
	// served has the latest responses of the places that are no receivers.
	served tally
	shift  Shift
	// refused counts the step's requests that a server has refused, and deferred the steps left of refusalSteps.
	refused  float64
	deferred int
	// unaided counts the step's failures of clients that had no refusal, or that had several requests without
	// one, as when they lack the CPU. unaidedSteps counts such steps in a row.
	unaided      float64
	unaidedSteps int
	// pinned is set if a client that pins its requests has had some of those failures.
	pinned bool
	// idle counts the steps without requests.
	idle int
}

func (f *flowState) at(p Place) *evidence {
	if f.places[p] == nil {
		f.places[p] = &evidence{calm: 1}
	}
	return f.places[p]
}

// judge turns the step's results into evidence, and reports whether the rule has anything to decide.
func (f *flowState) judge() bool {
	sick := false
	rejections := f.usualRejections()
	refused := f.refusedByReceivers()
	var all tally
	for place, p := range f.places {
		move := f.shift.of(place)
		if move.Gets > 0 {
			// A receiver may deny these clients, lack their data, or have no room.
			p.step.failRejections(rejections)
			p.step.add(1, &tally{requests: move.Gets * refused, failed: move.Gets * refused})
		} else if p.step.failed < p.step.requests {
			f.served.add(1, &p.step)
		}
		p.judge(f.usualRate)
		if move.Gives == 0 {
			p.learnLatency()
		}
		all.add(1, &p.step)
		sick = sick || p.sick > 0
	}
	if all.requests > 0 && len(f.shift) == 0 {
		f.usualRate += 2 * slowly * (min(mostUsualFailures, all.rate(all.failed)) - f.usualRate)
	}
	leftToGates := f.deferToGates()
	return len(f.shift) > 0 || sick && !leftToGates
}

// refusedByReceivers returns the step's refusals beyond those that the shift's sources can have made.
func (f *flowState) refusedByReceivers() float64 {
	requests, kept := 0.0, 1.0
	for place, p := range f.places {
		requests += p.step.requests
		kept = min(kept, 1-f.shift.of(place).Gives)
	}
	return max(0, f.refused-kept*requests)
}

// deferToGates reports whether servers refuse the requests of all clients. That moves them sooner than weights could,
// and brings them back sooner.
func (f *flowState) deferToGates() bool {
	if f.refused > 0 {
		f.deferred = refusalSteps
	}
	// Without refusals, the gates may only have paused. A client that pins all its requests has none either.
	if f.refused > 0 || f.pinned {
		f.unaidedSteps++
	}
	if f.unaided == 0 {
		f.unaidedSteps = 0
	}
	return f.deferred > 0 && f.unaidedSteps < patience
}

func (f *flowState) endStep() {
	for _, p := range f.places {
		p.step = tally{}
	}
	f.refused = 0
	f.unaided = 0
	f.pinned = false
	f.deferred = max(0, f.deferred-1)
	f.idle++
}

// usualRejections returns the rate of rejections among the responses that were no failures, and lets old ones go.
// Without evidence it is generous.
func (f *flowState) usualRejections() float64 {
	const remembered = 250
	t := &f.served
	t.add(min(1, remembered/max(1, t.requests)), &tally{})
	if t.requests-t.failed < fewestTimed {
		return 0.5
	}
	return min(1, t.rejected/(t.requests-t.failed))
}

// decide applies the rule to the places that the flow has now, and returns them.
func (f *flowState) decide(options []Option) parties {
	options = options[:min(len(options), maxPlaces)]
	shares, known := f.shift.Shares(options), f.places
	ps := make(parties, len(options))
	// A place that is no option any more has died or was drained. It returns with a ramp, and without a past.
	f.places = map[Place]*evidence{}
	for i, o := range options {
		f.places[o.Place] = known[o.Place]
		ps[i] = &party{o, f.at(o.Place), shares[i]}
	}
	ps.step()
	for i, p := range ps {
		shares[i] = p.share
	}
	if next := shiftTo(options, shares); !next.near(f.shift) {
		f.shift = next
	}
	return ps
}
