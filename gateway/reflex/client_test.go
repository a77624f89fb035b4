package reflex

import (
	"testing"
	"time"
)

// starved is a client's Envoy with one worker, at which a refused request costs three times as much as another.
type starved struct {
	Client
	now time.Time
	// backlog is the work that waits. Since the last sample, the worker has been busy for load, and has run out of work
	// sleeps times.
	backlog, load   time.Duration
	sleeps, samples int
}

// run plays a minute in which servers refuse all that they may. usual is the utilization without refusals. It returns
// the longest backlog and the mean pinned percentage.
func (s *starved) run(usual float64, refusing bool) (longest time.Duration, pinned int) {
	const ticks = int(time.Minute / Tick)
	for range ticks {
		s.now = s.now.Add(Tick)
		percent := s.Step(s.now, s.sample)
		work := usual
		if refusing && percent < 100 {
			s.Refused(s.now)
			work += 2 * usual * float64(100-percent) / 100
		}
		s.backlog += time.Duration(work * float64(Tick))
		s.load += min(Tick, s.backlog)
		s.backlog = max(0, s.backlog-Tick)
		if s.backlog == 0 {
			s.sleeps++
		}
		longest = max(longest, s.backlog)
		pinned += percent
	}
	return longest, pinned / ticks
}

func (s *starved) sample() time.Duration {
	mean := s.load / time.Duration(s.sleeps+1)
	s.load, s.sleeps = 0, 0
	s.samples++
	return mean
}

func TestAClientPinsOnlyWhatItCannotRetry(t *testing.T) {
	for usual, mostPinned := range map[float64]int{0.25: 0, 0.4: 60, 0.7: 95} {
		s := &starved{now: time.Unix(1<<30, 0)}
		s.run(usual, false)
		if s.samples > 0 {
			t.Errorf("%v: it samples the load without refusals", usual)
		}
		if backlog, pinned := s.run(usual, true); backlog > time.Second || pinned > mostPinned {
			t.Errorf("%v: the backlog reaches %v, and %d %% are pinned", usual, backlog, pinned)
		}
		s.run(usual, false)
		if s.Busy(s.now) {
			t.Errorf("%v: it is busy a minute after the last refusal", usual)
		}
	}
}
