package reflex

import (
	"testing"
	"time"
)

const quick = 20 * time.Millisecond

// neighbour returns a port that has served quick requests of its own, and has just got some guests.
func neighbour(rule string, guests int) *port {
	p := newPort()
	p.repeat(50, "web", Succeeded, quick)
	for range guests {
		p.begin(rule)
	}
	return p
}

// press adds a guest beyond the limit, and an own request, in each of some ticks.
func (p *port) press(ticks int, took time.Duration) {
	for range ticks {
		p.begin("away")
		p.end("away", "far", Overflowed, 0)
		p.repeat(1, "web", Succeeded, took)
	}
}

func TestWhenGuestsAreLimited(t *testing.T) {
	for name, c := range map[string]struct {
		result  Result
		took    time.Duration
		limited bool
	}{
		"own requests are quick":     {Succeeded, quick, false},
		"own requests get 500":       {Failed, quick, false},
		"own requests are slow":      {Succeeded, time.Second, true},
		"own requests get 503":       {Unavailable, quick, true},
		"own requests are abandoned": {Abandoned, 2 * quick, true},
	} {
		p := neighbour("away", 40)
		p.repeat(4, "web", c.result, c.took)
		if limited := p.settings.WaitingLimit <= 20; limited != c.limited {
			t.Errorf("%s: %+v", name, p.settings)
		}
	}
}

func TestOnlyGuestsThatHaveWaitedShowALackOfCapacity(t *testing.T) {
	for took, limited := range map[time.Duration]bool{quick: false, time.Second: true} {
		p := neighbour("away", 40)
		for range 10 {
			p.end("away", "far", Abandoned, took)
		}
		p.wait(Tick)
		if (p.settings != Open) != limited {
			t.Errorf("guests are abandoned after %v: %+v", took, p.settings)
		}
	}
}

func TestGuestsOfAnyDurationAreAdmittedWhileOwnRequestsDoWell(t *testing.T) {
	p := neighbour("away", 100)
	p.repeat(300, "web", Succeeded, quick)
	if p.settings != Open {
		t.Errorf("beside long guests: %+v", p.settings)
	}
	p.repeat(10, "web", Unavailable, 0)
	p.press(30, quick)
	if s := p.settings; s.WaitingLimit > 10 || s.GuestLimit <= 100 {
		t.Errorf("the long guests use up the limit: %+v", s)
	}
	p.press(150, quick)
	if p.settings.WaitingLimit < 50 {
		t.Errorf("the limit does not grow: %+v", p.settings)
	}
	p.wait(limitLife + Tick)
	if p.settings != Open {
		t.Errorf("the limit does not end: %+v", p.settings)
	}
}

func TestSlownessThatGuestsDoNotCauseBecomesUsual(t *testing.T) {
	p := neighbour("away", 0)
	p.press(50, 300*time.Millisecond)
	if p.settings.GuestLimit != 0 {
		t.Errorf("at first: %+v", p.settings)
	}
	p.press(300, 300*time.Millisecond)
	if p.settings.GuestLimit < 50 {
		t.Errorf("later: %+v", p.settings)
	}
}

func TestGuestsWaitUntilMostAreGivenUp(t *testing.T) {
	for other, shedding := range map[Result]bool{Succeeded: false, Abandoned: true} {
		p := neighbour("away", 4)
		p.repeat(1, "web", Unavailable, 0)
		for range 20 {
			p.begin("waiting")
			p.begin("waiting")
			p.wait(Tick)
			p.end("waiting", "monitor", Abandoned, Tick)
			p.end("waiting", "far", other, Tick)
		}
		if p.settings.Shedding != shedding {
			t.Errorf("beside a monitor, with the result %d: %+v", other, p.settings)
		}
	}
}

func TestWhenSuspectsAreDeclined(t *testing.T) {
	for name, c := range map[string]struct {
		play func() *port
		wary bool
	}{
		"one runs long":      {func() *port { return neighbour("suspect", 1) }, true},
		"others run long":    {func() *port { return neighbour("away", 2) }, false},
		"own ones are long":  {func() *port { return withSuspects(1, 5*time.Second, 2) }, false},
		"an own one is slow": {func() *port { return withSuspects(1, time.Second, 0) }, false},
		"own ones suffer":    {func() *port { return withSuspects(2, time.Second, 0) }, true},
		"own ones have recovered": {func() *port {
			p := withSuspects(10, time.Second, 0)
			p.repeat(1, "web", Succeeded, quick)
			return p
		}, false},
		"one was left by its client": {func() *port {
			p := neighbour("suspect", 1)
			p.wait(2 * time.Second)
			p.end("suspect", "far", Abandoned, 2*time.Second)
			return p
		}, true},
		"a standby": {func() *port {
			p := newPort()
			p.begin("suspect")
			p.begin("suspect")
			return p
		}, false},
	} {
		p := c.play()
		p.wait(time.Second)
		if wary := p.settings.Percent[Wary] > 0; wary != c.wary {
			t.Errorf("%s: %+v", name, p.settings)
		}
	}
}

// withSuspects returns a neighbour that has had some own requests of another duration before its suspects.
func withSuspects(own int, took time.Duration, suspects int) *port {
	p := neighbour("suspect", 0)
	p.repeat(own, "web", Succeeded, took)
	for range suspects {
		p.begin("suspect")
	}
	return p
}
