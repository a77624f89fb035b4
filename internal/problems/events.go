package problems

import (
	"slices"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// Threshold says when events are a problem: once Count of them fall within Window. The problem ends after a whole
// Window without one, so that a rate near the threshold does not make it flap.
type Threshold struct {
	Count  int
	Window time.Duration
}

// Event records a failure that has no duration, such as a crash. While the events are a problem, it has the latest
// one's text. A source takes either events, always with the same threshold, or reports of a state. Only the registry's
// Refresh ends the problem.
func (s *Source) Event(threshold Threshold, text string) {
	s.events.add(threshold, text, s.Clock().Now())
	find := func() []model.SiteProblem { return s.withTexts(s.events.texts(s.Clock().Now())) }
	s.find.Store(&find)
	s.Set(find())
}

// events is the recent history of a source's events. It is safe for concurrent use.
type events struct {
	mu sync.Mutex
	// times are those of the latest events within the window, at most Threshold.Count.
	times []time.Time
	// text is reported before until.
	text  string
	until time.Time
}

func (e *events) add(threshold Threshold, text string, now time.Time) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.times = slices.DeleteFunc(e.times, func(at time.Time) bool { return now.Sub(at) >= threshold.Window })
	e.times = append(e.times, now)
	e.times = e.times[max(0, len(e.times)-threshold.Count):]
	if len(e.times) == threshold.Count || now.Before(e.until) {
		e.text = text
		e.until = now.Add(threshold.Window)
	}
}

func (e *events) texts(now time.Time) []string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !now.Before(e.until) {
		return nil
	}
	return []string{e.text}
}
