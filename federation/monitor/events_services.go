package monitor

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/view"
)

// servedServices are the services of which something has been ready: with the zero time if that is still so, else with the time of which on nothing was.
// A service that has never had anything ready cannot die.
type servedServices map[string]time.Time

const (
	// serviceForgotten is the time after which a dead service that comes back is a new one.
	serviceForgotten = 24 * time.Hour
	// mostSingleServices is the number of services that get events of their own when they die or come back at one time. More are told in one: with a region
	// thousands can go, and a node remembers a thousand events.
	mostSingleServices = 10
	// namedServices is how many such an event names.
	namedServices = 5
)

// next takes in what clusters offer now, and returns the events since the last call.
func (s servedServices) next(now time.Time, services []view.Service, lost diagnose.Losses) []Event {
	ready := map[string]bool{}
	for _, one := range services {
		ready[one.Namespace+"/"+one.Name] = lost.Serves(one)
	}
	var died, back []string
	for _, name := range slices.Sorted(maps.Keys(s)) {
		switch since := s[name]; {
		case ready[name] && !since.IsZero():
			back = append(back, name)
		case !ready[name] && since.IsZero():
			died = append(died, name)
			s[name] = now
		case !ready[name] && now.Sub(since) > serviceForgotten:
			delete(s, name)
		}
	}
	for name, is := range ready {
		if is {
			s[name] = time.Time{}
		}
	}
	ended, began := Event{Type: EventServiceDown, Phase: PhaseEnded, Recovered: true}, Event{Type: EventServiceDown, Phase: PhaseBegan}
	return append(
		serviceEvents(back, ended, "has ready workloads again", "have ready workloads again"),
		serviceEvents(died, began, "has no workload that is ready", "have no workload that is ready")...)
}

// serviceEvents tells the same of several services.
func serviceEvents(names []string, e Event, one, several string) []Event {
	if len(names) > mostSingleServices {
		e.Subject = model.Ref{Kind: kindService, Name: "*"}
		e.Message = fmt.Sprintf("%d services %s: %s and %d more", len(names), several, strings.Join(names[:namedServices], ", "), len(names)-namedServices)
		return []Event{e}
	}
	var out []Event
	for _, name := range names {
		e.Subject, e.Message = model.Ref{Kind: kindService, Name: name}, "service "+name+" "+one
		out = append(out, e)
	}
	return out
}
