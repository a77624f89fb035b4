//go:build e2e

package changes

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/internal/process"
)

// sampled is the number of harmful changes, and of harmless ones, that are verified.
const sampled = 20

// verifySample hands out places in the two samples.
type verifySample struct{ harmful, harmless atomic.Int64 }

func (s *verifySample) full() bool {
	return s.harmful.Load() >= sampled && s.harmless.Load() >= sampled
}

// TestVerify first applies each generated change without --verify, so that the clients tell whether it is harmful.
func TestVerify(t *testing.T) {
	w := busyWorld(t)
	changes := w.generate()
	var sample verifySample
	w.inLanes(t, func(t *testing.T, l *lane, author string) {
		for _, c := range changes[l] {
			if c.global || c.deletes != "" || sample.full() {
				continue
			}
			_, err := w.write(t.Context(), author, c)
			suite.Must(t, err)
			w.hanse(t, "wait", author)
			failing(t, perSecond, l.clients)
			failed := failing(t, 3*perSecond, l.clients)
			w.hanse(t, "undo", "--yes", author)
			recovered(t, c, l.clients)
			switch {
			case failed > 0.1 && sample.harmful.Add(1) <= sampled:
				w.verifyHarmful(t, l, author, c)
			case failed == 0:
				if n := sample.harmless.Add(1); n <= sampled {
					w.verifyHarmless(t, l, author, c, n%2 == 0)
				}
			}
		}
	})
	if !sample.full() {
		t.Errorf("the sample has only %d harmful and %d harmless changes", sample.harmful.Load(),
			sample.harmless.Load())
	}
}

func (w *world) verifyHarmful(t *testing.T, l *lane, author string, c change) {
	// The trial's failures leave the last window.
	failing(t, 20*perSecond, l.clients)
	before, began := w.policies(t, l.service, author), time.Now()
	out, err := w.write(t.Context(), author, c, "--verify")
	t.Logf("harmful, ended after %.0f s: %s %+v", time.Since(began).Seconds(), c, out.Verification)
	if suite.ExitCode(err) != process.ExitDifferences || w.policies(t, l.service, author) != before {
		// No proxy sees that a backend responds in the wrong protocol. The command must say so.
		if l.tcp && strings.Contains(fmt.Sprint(out.Verification.NotJudged), "within TCP connections") {
			t.Logf("result: not undone, but called not judged: %s", c)
		} else {
			t.Errorf("not undone: %s: %v", c, err)
		}
		w.hanse(t, "undo", "--yes", author)
	}
	recovered(t, c, l.clients)
}

// verifyHarmless verifies a change while another service of the same clients begins to fail, or recovers.
func (w *world) verifyHarmless(t *testing.T, l *lane, author string, c change, outage bool) {
	var meanwhile sync.WaitGroup
	meanwhile.Go(func() {
		failing(t, 8*perSecond, l.clients)
		err := w.unrelated.Set(t.Context(), map[bool]string{true: "failing/100", false: "failing/0"}[outage])
		if err != nil {
			t.Error(err)
		}
	})
	out, err := w.write(t.Context(), author, c, "--verify")
	meanwhile.Wait()
	t.Logf("harmless, outage %t: %s %+v", outage, c, out.Verification)
	if err != nil && !strings.Contains(err.Error(), "could not be verified, and stays in effect") {
		t.Error(err)
	}
	w.hanse(t, "undo", "--yes", author)
	recovered(t, c, l.clients)
}
