//go:build e2e

package applications

import (
	"flag"
	"testing"

	"github.com/hanse-mesh/hanse/e2e/suite"
)

var seed = flag.Uint64("seed", 1, "the seed of the clients' requests")

// TestApplications plays the selected situations of each round at the same time, and judges each in a subtest.
func TestApplications(t *testing.T) {
	var played []*comparison
	// The first cleanup runs last, which puts the table below the logs of a failure.
	t.Cleanup(func() { t.Logf("seed %d\n%s", *seed, report(played)) })
	ctx := suite.Context(t)
	for _, groups := range rounds {
		selected := startSubtests(t, groups)
		if len(selected) == 0 {
			continue
		}
		var sides []*side
		for _, pair := range selected {
			sides = append(sides, pair.hanse, pair.control)
		}
		d := deploy(ctx, t, sides)
		suite.Must(t, play(ctx, sides))
		d.Processes.KillLeft()
		for _, pair := range selected {
			pair.played = true
		}
		played = append(played, selected...)
	}
	if len(played) == 0 {
		t.Fatal("no situation is selected: table_test.go has their names")
	}
}

// startSubtests returns the situations that -run and -skip select. Their subtests are parallel, so they judge the
// outcomes only after the parent test has returned.
func startSubtests(t *testing.T, groups []group) []*comparison {
	var selected []*comparison
	for _, g := range groups {
		for _, s := range g.situations {
			pair := newComparison(g, s, *seed)
			t.Run(pair.name, func(t *testing.T) {
				selected = append(selected, pair)
				t.Parallel()
				if !pair.played {
					t.Fatal("the situation was not played")
				}
				for _, c := range pair.clients {
					if err := c.judge(pair.hanse.outcomes.of(c), pair.control.outcomes.of(c)); err != nil {
						t.Errorf("the client %s: %v", c.name, err)
					}
				}
			})
		}
	}
	return selected
}
