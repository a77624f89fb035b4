package route

import (
	"fmt"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
)

// Phase is the state of a shift.
type Phase string

// The phases.
const (
	// PhaseTrial finds out whether another place does better.
	PhaseTrial Phase = "trial"
	// PhaseShifted avoids a place that is sick.
	PhaseShifted Phase = "shifted"
	// PhaseReturning follows once it is not, if only because it has fewer requests.
	PhaseReturning Phase = "returning"
)

// Shifted is a shift with its evidence. Between a restart and the first step, only Shift is set.
type Shifted struct {
	Shift Shift
	Phase Phase
	// Moved is the share of the requests that goes elsewhere.
	Moved    float64
	From, To []Observed
}

// Observed is what clients have lately seen of a place.
type Observed struct {
	Place
	// Known is set if there were requests. Failed and Slow are rates.
	Known        bool
	Failed, Slow float64
}

// describe returns a shift with its evidence. proved is set if it has been more than a trial.
func (ps parties) describe(shift Shift, proved bool) Shifted {
	out := Shifted{Shift: shift, Phase: PhaseReturning}
	for _, p := range ps {
		t := &p.recent
		o := Observed{p.Place, t.requests >= 1, t.rate(t.failed), t.rate(t.bad(p.slowFrom) - t.failed)}
		if p.gain() > negligible {
			out.To = append(out.To, o)
			out.Moved += p.gain()
		} else if p.gain() < -negligible {
			out.From = append(out.From, o)
			if p.sick > 0 {
				out.Phase = PhaseShifted
			}
		}
	}
	if !proved && out.Moved <= largestTrial+negligible {
		out.Phase = PhaseTrial
	}
	return out
}

// Text says what has moved, why, and when it returns. others is the number of further clients with a shift.
func (s Shifted) Text(k Flow, others int) string {
	const most = 4
	var receivers, results []string
	for _, o := range s.To {
		receivers = append(receivers, o.Place.String())
	}
	for _, o := range slices.Concat(s.From, s.To) {
		results = append(results, o.text())
	}
	text := fmt.Sprintf("%.0f %% of the requests from %s in %s to %s:%d go to %s: %s; %s",
		max(1, 100*s.Moved), k.Client, k.From, k.Service.Path(), k.Port,
		model.Few(receivers, most), model.Few(results, 2*most), s.outlook())
	if others > 0 {
		text += fmt.Sprintf("; other clients with shifted requests: %d", others)
	}
	return text
}

func (s Shifted) outlook() string {
	switch {
	case s.Phase == PhaseTrial:
		return "this is a trial, which grows only if its results are better"
	case s.Phase == PhaseShifted:
		return fmt.Sprintf("they begin to return after %v without bad responses", calmSteps*model.CountPause)
	default:
		return "they are returning, which takes half a minute"
	}
}

func (o Observed) text() string {
	switch {
	case !o.Known:
		return fmt.Sprintf("%s has no recent results", o.Place)
	case o.Slow >= sickRate:
		return fmt.Sprintf("%s fails %.0f %% and is slow for %.0f %%", o.Place, 100*o.Failed, 100*o.Slow)
	default:
		return fmt.Sprintf("%s fails %.0f %%", o.Place, 100*o.Failed)
	}
}
