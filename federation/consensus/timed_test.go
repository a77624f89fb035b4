package consensus

import (
	"sync/atomic"
	"testing"
	"time"
)

func TestWritesAndLeadersAreMeasured(t *testing.T) {
	t.Parallel()
	cfg := config(t, "n1")
	var writes atomic.Int64
	cfg.Written = func(took time.Duration) {
		if took >= 0 {
			writes.Add(1)
		}
	}
	m := start(t, cfg)
	propose(t, []*member{m}, rule("all"))
	if writes.Load() == 0 || m.LeaderChanges() != 1 {
		t.Errorf("%d writes and %d leaders were seen", writes.Load(), m.LeaderChanges())
	}
}
