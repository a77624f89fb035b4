package state

import (
	"fmt"
	"maps"
	"runtime"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestATrialPredictsTheWrite(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(fakeRule)
		for i, e := range genLog().Draw(t, "log") {
			e.Request = Request{}
			trial := Trial(s.View(), fakeRule)
			tried := trial.Apply(uint64(i+1), e)
			written := s.Apply(uint64(i+1), e)
			if fmt.Sprint(tried) != fmt.Sprint(written) || !maps.Equal(objects(trial.View()), objects(s.View())) {
				t.Fatalf("entry %d: tried with %+v, written with %+v", i+1, tried, written)
			}
		}
	})
}

func TestATrialDoesNotCopyEarlierWrites(t *testing.T) {
	write := func(s *State) {
		index := s.view.Index + 1
		command := put("p", fmt.Sprintf(`{"to":["%d"]}`, index))
		if r := s.Apply(index, Entry{Version: recorded, Actor: model.Actor{Name: "x"}, Command: command}); !r.Changed {
			t.Fatalf("%+v", r)
		}
	}
	s := New(fakeRule)
	s.view.Federation = "hanse"
	allocatedByTrials := func() uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for range 100 {
			write(Trial(s.View(), fakeRule))
		}
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	write(s)
	first := allocatedByTrials()
	for range 2000 {
		write(s)
	}
	if later := allocatedByTrials(); later > 2*first {
		t.Errorf("trials allocate %d bytes after one write, and %d after 2,000", first, later)
	}
}
