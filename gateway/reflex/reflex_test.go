package reflex

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestParseReport(t *testing.T) {
	const route = "local in|80|gate|inbound|80"
	for rest, want := range map[string]Result{
		"200 - via_upstream":                 Succeeded,
		"200 0 via_upstream":                 Succeeded,
		"404 - via_upstream":                 Rejected,
		"501 - via_upstream":                 Rejected,
		"200 8 via_upstream":                 Rejected,
		"500 - via_upstream":                 Failed,
		"200 13 via_upstream":                Failed,
		"503 - via_upstream":                 Unavailable,
		"200 14 via_upstream":                Unavailable,
		"0 - http2.remote_reset":             Abandoned,
		"200 - downstream_remote_disconnect": Undelivered,
		"504 - upstream_per_try_timeout":     TimedOut,
		"503 - ext_authz_error":              Undelivered,

		"200 14 upstream_reset_before_response_started{overflow}":                 Overflowed,
		"503 - upstream_reset_before_response_started{connection_termination}":    Failed,
		"503 - upstream_reset_before_response_started{remote_connection_failure}": Undelivered,
	} {
		got, ok := ParseReport(route + " 12 " + rest)
		if !ok || !got.Ended || got.Result != want || got.Took != 12*time.Millisecond {
			t.Errorf("%s: %+v, want the result %d", rest, got, want)
		}
	}
	for _, line := range []string{"", "-", "- 1 200 - via_upstream", "local in|80", route + " x"} {
		if got, ok := ParseReport(line); ok {
			t.Errorf("%q: %+v", line, got)
		}
	}
}

func FuzzParseReport(f *testing.F) {
	f.Add("local in|80|gate|inbound|80 12 200 - via_upstream")
	f.Fuzz(func(t *testing.T, line string) {
		r, ok := ParseReport(line)
		if ok && (r.Rule == nil || r.Took < 0 || !IsKey(r.Gate)) {
			t.Errorf("%+v", r)
		}
	})
}

func TestWhoIsNeverRefused(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := Open
		for i := Quiet; i < switches; i++ {
			s.Percent[i] = 100 * rapid.IntRange(0, 1).Draw(t, "switch")
		}
		traits := Traits(rapid.Uint16().Draw(t, "traits"))
		attempt := rapid.IntRange(1, LastAttempt).Draw(t, "attempt")
		rule := s.Route(traits, attempt, 0)
		cannotRetry := traits&Movable == 0 || traits&(Pinned|Large) != 0 || attempt == LastAttempt
		if cannotRetry && (rule.Refuses() || rule.Action == Probe) || rule.Action == Probe && traits&Safe == 0 {
			t.Fatalf("the rule is %s", rule.Name)
		}
		if Open.Route(traits, attempt, 0).Refuses() {
			t.Fatal("an open gate refuses")
		}
	})
}

// Reports can be lost, and an adopted Envoy reports ends without their beginnings.
func TestAGateOpensAfterAnyReports(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var g Gate
		now := time.Unix(1<<30, 0)
		spans := rapid.SampledFrom([]time.Duration{0, Tick, time.Second, 3 * time.Second, time.Minute})
		for range rapid.IntRange(0, 40).Draw(t, "runs") {
			r := Report{
				Rule:   &Rules[rapid.IntRange(0, len(Rules)-1).Draw(t, "rule")],
				Ended:  rapid.Bool().Draw(t, "ended"),
				Result: Result(rapid.Uint8Max(uint8(TimedOut)).Draw(t, "result")),
				Took:   spans.Draw(t, "took"),
			}
			pause := spans.Draw(t, "pause")
			for range 6 {
				now = now.Add(pause)
				g.Take(r, now)
				if s := g.Step(now); s.Limit < leastRoom || s.GuestLimit < 0 {
					t.Fatalf("%+v", s)
				}
			}
		}
		now = now.Add(memory + Tick)
		if s := g.Step(now); s != Open || g.Busy(now) || g.State() != StateOpen {
			t.Fatalf("a minute later: %+v", s)
		}
	})
}

func TestWhatDoesNotCloseAGate(t *testing.T) {
	for name, c := range map[string]struct {
		result Result
		took   time.Duration
		pause  time.Duration
		want   State
	}{
		"server errors":       {Failed, 0, Tick, StateFailing},
		"timeouts":            {Abandoned, time.Second, Tick, StateFailing},
		"client errors":       {Rejected, 0, Tick, StateOpen},
		"denials":             {Undelivered, 0, Tick, StateOpen},
		"hedged requests":     {Abandoned, Tick / 2, Tick, StateOpen},
		"a client that exits": {Abandoned, time.Second, 0, StateOpen},
		"streams that break":  {Failed, time.Hour, Tick, StateOpen},
	} {
		var g Gate
		now := time.Unix(1<<30, 0)
		for range 20 {
			now = now.Add(c.pause)
			g.Take(Report{Rule: &Rules[0], Ended: true, Result: c.result, Took: c.took}, now)
			g.Step(now)
		}
		if g.State() != c.want {
			t.Errorf("%s: the state is %q", name, g.State())
		}
	}
}

func TestLongRequestsAreNoHang(t *testing.T) {
	for name, long := range map[string]func(tick int) (begun, abandoned int, quick bool){
		"a batch of downloads": func(tick int) (int, int, bool) { return map[int]int{0: 8}[tick], 0, tick > 25 },
		"cancelled long polls": func(tick int) (int, int, bool) { return 1, min(1, tick/30), true },
	} {
		var g Gate
		now := time.Unix(1<<30, 0)
		take := func(n int, r Report) {
			r.Rule = &Rules[0]
			for range n {
				g.Take(r, now)
			}
		}
		for tick := -50; tick < 100; tick++ {
			now = now.Add(Tick)
			begun, abandoned, quick := long(tick)
			if tick >= 0 {
				take(begun, Report{})
				take(abandoned, Report{Ended: true, Result: Abandoned, Took: 30 * Tick})
			}
			if quick || tick < 0 {
				take(1, Report{})
				take(1, Report{Ended: true, Result: Succeeded})
			}
			if rule := g.Step(now).Route(Movable|Local|Safe, 1, 0); rule.Action != Admit {
				t.Fatalf("%s: after %d ticks, the rule is %s", name, tick, rule.Name)
			}
		}
	}
}
