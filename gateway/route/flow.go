package route

import (
	"github.com/hanse-mesh/hanse/api/model"
)

const (
	// maxPlaces bounds the places of a flow about which evidence is kept.
	maxPlaces = 64
	// mostUsualFailures is the highest rate of failures that can become usual.
	mostUsualFailures = 0.25
	// refusalSteps is the time after a refusal for which a flow is left to the servers' gates, unless mostLost of its
	// requests fail meanwhile.
	refusalSteps, mostLost = 5, 8
)

// Flow is the requests of one client to one service port. Each client has its own, so that its failures move nobody
// else's requests, and nobody else's successes hide them.
type Flow struct {
	Service model.ServiceKey `json:"service"`
	Port    uint16           `json:"port"`
	// Ordinary is set for a Kubernetes Service's ordinary name.
	Ordinary bool           `json:"ordinary,omitempty"`
	From     model.Locality `json:"from"`
	// Client is the ID of the client's workload.
	Client string `json:"client,omitempty"`
}

// OfAll returns the flow without its client, which stands for all clients in its locality.
func (f Flow) OfAll() Flow {
	f.Client = ""
	return f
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
	// lost counts the failures in those steps at the flow's own places, which no gate has prevented. A shift would not
	// prevent those elsewhere.
	lost float64
	// saturated is set if the client's Envoy lacks CPU time. A retry costs it more than a shifted request.
	saturated bool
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
func (f *flowState) judge(options func() []Option) bool {
	leftToGates := f.deferToGates(options)
	if f.refused > 0 && !leftToGates {
		f.failRefusals(options())
	}
	sick := false
	rejections := f.usualRejections()
	var all tally
	for place, p := range f.places {
		move := f.shift.of(place)
		if move.Gets > 0 {
			// A receiver may deny this client, or lack its data.
			p.step.failRejections(rejections)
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
	return len(f.shift) > 0 || sick && !leftToGates
}

// deferToGates reports whether refusals move the client's requests well enough. They bring them back sooner than
// weights could.
func (f *flowState) deferToGates(options func() []Option) bool {
	if f.deferred == 0 {
		f.lost = 0
	} else {
		for _, o := range options() {
			if p := f.places[o.Place]; p != nil && o.Base > 0 {
				f.lost += p.step.failed
			}
		}
	}
	if f.refused > 0 {
		f.deferred = refusalSteps
	}
	return f.deferred > 0 && len(f.shift) == 0 && f.lost < mostLost && !f.saturated
}

// failRefusals counts the step's refusals as failures of the places that have served less than their shares. Reports
// say only who has served a request.
func (f *flowState) failRefusals(options []Option) {
	requests := 0.0
	for _, p := range f.places {
		requests += p.step.requests
	}
	missing, sum := f.shift.Shares(options), 0.0
	for i, o := range options {
		missing[i] = max(0, missing[i]*requests-f.at(o.Place).step.requests)
		sum += missing[i]
	}
	for i, o := range options {
		n := missing[i] * f.refused / max(sum, f.refused)
		f.at(o.Place).step.add(1, &tally{requests: n, failed: n})
	}
}

func (f *flowState) endStep() {
	for place, p := range f.places {
		if p.step.requests > 0 || f.shift.of(place).Gets == 0 {
			p.silence = silence{}
		}
		p.step = tally{}
	}
	f.refused = 0
	f.saturated = false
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
	next := shiftTo(options, shares)
	for i, m := range next {
		next[i].Errors = m.Gives > 0 && f.at(m.Place).errors
	}
	if !next.near(f.shift) {
		f.shift = next
	}
	return ps
}
