package problems

import (
	"fmt"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/internal/clock"
)

func TestEventsAreAProblemWhileTheyRecur(t *testing.T) {
	// Each character is a minute. x is an event, and ! a reported problem.
	for name, c := range map[string]struct{ events, want string }{
		"one":                {events: "x......", want: "......."},
		"too rare":           {events: "x.x.x.x.x", want: "........."},
		"a burst":            {events: "xxx.....", want: "..!!!!.."},
		"a slower rate":      {events: "xxx..x..x....", want: "..!!!!!!!!!!."},
		"after it has ended": {events: "xxx...xxx", want: "..!!!!..!"},
	} {
		now := clock.NewFake(time.Unix(0, 0))
		source := Standalone(now)
		got := ""
		for _, minute := range c.events {
			if minute == 'x' {
				source.Event(Threshold{Count: 3, Window: 4 * time.Minute}, "crash")
			}
			source.Registry().Refresh()
			got += string(".!"[len(source.List())])
			now.Advance(time.Minute)
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestEventsAnnounceOnlyChanges(t *testing.T) {
	now := clock.NewFake(time.Unix(0, 0))
	source := Standalone(now)
	var announced [][]string
	source.Registry().Changed = func() { announced = append(announced, source.Registry().Texts()) }
	for _, text := range []string{"a", "b", "b", "c"} {
		source.Event(Threshold{Count: 2, Window: time.Minute}, text)
	}
	now.Advance(time.Minute)
	source.Registry().Refresh()
	if got := fmt.Sprint(announced); got != "[[b] [c] []]" {
		t.Errorf("announced %s", got)
	}
}
