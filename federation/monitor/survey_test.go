package monitor

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/diagnose"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
)

// fixedState is a Consensus whose state never changes.
type fixedState struct{ view *state.View }

func (f fixedState) View() *state.View            { return f.view }
func (fixedState) Leader() (string, string, bool) { return "", "", false }

// countingMonitor returns a monitor whose surveys take a second, and their count.
func countingMonitor(clusters int) (*Monitor, *atomic.Int32) {
	v := &state.View{Clusters: map[model.ClusterName]model.Cluster{}}
	for i := range clusters {
		v.Clusters[model.ClusterName(fmt.Sprint("c-", i))] = model.Cluster{}
	}
	var surveys atomic.Int32
	m := New(Config{
		Consensus: fixedState{v}, Clock: clock.Real{}, Problems: problems.Standalone(clock.Real{}),
		Survey: func(context.Context, model.ClusterName, model.GatewaysRequest) diagnose.Survey {
			surveys.Add(1)
			<-time.After(time.Second)
			return diagnose.Survey{}
		},
	})
	m.Looks.produce = func(context.Context) Look { return Look{} }
	return m, &surveys
}

func TestChecksShareASurvey(t *testing.T) {
	// A large federation also reuses the survey that has just ended.
	for clusters, want := range map[int][3]int32{3: {1, 2, 3}, 1000: {1, 1, 2}} {
		synctest.Test(t, func(t *testing.T) {
			m, surveys := countingMonitor(clusters)
			var got [3]int32
			for round, pause := range []time.Duration{0, 0, time.Minute} {
				<-time.After(pause)
				var checks sync.WaitGroup
				for i := range 20 {
					checks.Go(func() { m.Check(t.Context(), "", i%2 == 0) })
				}
				checks.Wait()
				got[round] = surveys.Load()
			}
			if got != want {
				t.Errorf("%d clusters: %v surveys after each round, want %v", clusters, got, want)
			}
		})
	}
}
