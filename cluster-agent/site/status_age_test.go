package site

import (
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
)

func TestExpensiveStatusIsReusedWhileNothingChanges(t *testing.T) {
	s := newSite(t, t.TempDir(), sitetest.NewPeer(t, "eu", 1))
	second, rebuilt := 0, []int{}
	s.Core.out.Status = func() model.SiteStatus {
		rebuilt = append(rebuilt, second)
		s.clock.Advance(20 * time.Millisecond)
		return model.SiteStatus{}
	}
	for ; second < 10; second++ {
		now := sitetest.Start.Add(time.Duration(second) * time.Second)
		if next := s.Step(second == 7, now); second == 7 {
			if len(rebuilt) != 2 || next.After(now.Add(maxRest)) {
				t.Errorf("the status must follow a change soon, but not precede it: built in the seconds %v, next step after %s", rebuilt, next.Sub(now))
			}
			// A further change does not postpone it.
			s.Step(true, now.Add(maxRest))
		}
	}
	if want := []int{0, 5, 7}; !slices.Equal(rebuilt, want) {
		t.Errorf("the status was built in the seconds %v, want %v", rebuilt, want)
	}
}
