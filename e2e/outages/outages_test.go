package main

import (
	"context"
	"math"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanse-mesh/hanse/e2e/incident"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// playDirectly plays an incident in virtual time, with all clients connected to the first workload.
func playDirectly(t *testing.T, in incident.Incident) incident.Scores {
	s := newSide(in, bareSide, 0)
	synctest.Test(t, func(t *testing.T) {
		a := newApp(s, in.Workloads[0], "")
		s.senders[proxyOf(in.Clients[0])] = func(ctx context.Context, id string, _ bool) (string, error) {
			code := a.work(ctx, id)
			return a.Site, suite.Expect(code == http.StatusOK && ctx.Err() == nil, "status %d", code)
		}
		s.play(t.Context(), time.Now().Add(incident.WarmUp))
	})
	return s.scores
}

func TestIncidentsWithoutAProxy(t *testing.T) {
	for name, want := range map[string]float64{
		"No fault":             0,
		"Region is slow":       0,
		"Region responds 500":  30 * 20,
		"Region fails 20 %":    30 * 20 * 0.2,
		"Region hangs":         28 * 20,
		"Region is overloaded": 30 * (36 - 20),
	} {
		trials, err := selectTrials("^"+name+"$", nil)
		suite.Must(t, err)
		got := playDirectly(t, trials[0].Incident).FailedSince(0)
		if math.Abs(float64(got)-want) > 2*math.Sqrt(want) {
			t.Errorf("%s: %d requests failed, want about %.0f", name, got, want)
		}
		if again := playDirectly(t, trials[0].Incident).FailedSince(0); again != got {
			t.Errorf("%s: %d requests failed, and then %d", name, got, again)
		}
	}
}

func TestJudge(t *testing.T) {
	failing := func(second, n int) *side {
		return &side{scores: incident.Scores{"eu": {Requests: 1000, Failed: n, Failures: map[int]int{second: n}}}}
	}
	for name, c := range map[string]struct {
		hanse, off *side
		passes     bool
	}{
		"within 1 %":   {hanse: failing(44, 15), off: failing(0, 5), passes: true},
		"worse":        {hanse: failing(0, 16), off: failing(0, 5)},
		"outlasts":     {hanse: failing(45, 1), off: failing(0, 5)},
		"both outlast": {hanse: failing(45, 1), off: failing(45, 5), passes: true},
	} {
		played := trial{sides: map[string]*side{hanseSide: c.hanse, offSide: c.off}}
		played.Lasts = 30 * time.Second
		if err := played.judge(); (err == nil) != c.passes {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestIncidentsChosenByNameExist(t *testing.T) {
	for _, name := range charted {
		if !slices.ContainsFunc(allTrials(), func(t *trial) bool { return t.Name == name }) {
			t.Errorf("the chart's incident %q does not exist", name)
		}
	}
	if !slices.ContainsFunc(allTrials(), func(t *trial) bool { return t.withoutControl }) {
		t.Error("no incident is played without a control plane")
	}
}
