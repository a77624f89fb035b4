package run

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestBlockedJobsHoldUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		var started atomic.Int32
		release := make(chan struct{})
		defer close(release)
		for range 100 {
			p.Signal(&Job{Do: func() { started.Add(1); <-release }})
		}
		if synctest.Wait(); started.Load() != 100 {
			t.Errorf("%d of 100 jobs have started", started.Load())
		}
	})
}

func TestSignalsToARunningJobAreMergedIntoOneMoreRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p Pool
		var runs atomic.Int32
		release := make(chan struct{})
		job := &Job{Do: func() { runs.Add(1); <-release }}
		for range 3 {
			p.Signal(job)
			if synctest.Wait(); runs.Load() != 1 {
				t.Errorf("the job runs %d times at once", runs.Load())
			}
		}
		close(release)
		if synctest.Wait(); runs.Load() != 2 {
			t.Errorf("the job ran %d times, want 2", runs.Load())
		}
	})
}
