package recovery

import (
	"testing"
	"time"
)

func TestAbsencesOfALeader(t *testing.T) {
	start := time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	var alone absences
	// There is no leader from second 10 to 20, and at second 30.
	for s := range 100 {
		alone.note(start.Add(time.Duration(s)*leaderLook), (s < 10 || s > 20) && s != 30)
	}
	for second, want := range map[int]bool{9: false, 10: true, 15: true, 20: true, 21: false, 29: false, 30: true, 31: false} {
		if got := alone.at(start.Add(time.Duration(second) * leaderLook)); got != want {
			t.Errorf("second %d: no leader is %t", second, got)
		}
	}
	for s := range 1000 {
		alone.note(start.Add(time.Hour+time.Duration(s)*10*leaderLook), false)
	}
	if len(alone) != keptAbsences {
		t.Errorf("%d periods are kept", len(alone))
	}
}
