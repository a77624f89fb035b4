package site

import (
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// site is a core under test in region eu, as cluster eu of incarnation 1.
type site struct {
	*Core
	t     testing.TB
	own   sitetest.Peer
	out   *sitetest.Outside
	clock *clock.Fake
	log   *sitetest.LogBook
}

func newSite(t testing.TB, dir string, own sitetest.Peer) *site {
	return siteOf(t, dir, own, FromProxies)
}

func siteOf(t testing.TB, dir string, own sitetest.Peer, sources ...Source) *site {
	t.Helper()
	s := &site{t: t, own: own, clock: clock.NewFake(sitetest.Start), log: &sitetest.LogBook{}, out: sitetest.NewOutside()}
	s.Core = New(Config{
		Member: sitetest.MemberOf(own), Sources: sources, Disk: fixture.Must(store.Open(dir)), Clock: s.clock,
		Logger: s.log.Logger(),
	})
	s.Core.Connect(Outside{Uplink: s.out, Prober: s.out, Publisher: s.out, Witness: s.out, Status: s.out.Status})
	// Tests move the clock while the loop works.
	s.Core.took = func(time.Time) time.Duration { return 0 }
	return s
}

// run starts the loop until the test ends.
func (s *site) run() {
	fixture.Start(s.t.Context(), s.t, s.Core.Run)
}

// await reads what the core says up to the first of the kind.
func (s *site) await(kind string) {
	s.t.Helper()
	for {
		said := fixture.Receive(s.t, s.out.Said, "the core never says %q", kind)
		if said == kind {
			return
		}
	}
}

// tick lets one idle pause pass, and waits until the loop sleeps again.
func (s *site) tick() {
	s.t.Helper()
	s.clock.Advance(idlePause)
	if err := s.clock.BlockUntil(sitetest.Patience(s.t), 1); err != nil {
		s.t.Fatal("the loop does not go back to sleep")
	}
}

// rest lets the loop finish what it has begun, and forgets what it said.
func (s *site) rest() {
	s.t.Helper()
	for s.tick(); len(s.wake) > 0; {
		s.tick()
	}
	s.tick()
	s.drain()
}

// drain returns the core's unread decisions.
func (s *site) drain() (list []string) {
	for len(s.out.Said) > 0 {
		list = append(list, <-s.out.Said)
	}
	return list
}
