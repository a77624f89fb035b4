package site

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/federation/state"
)

// TestANodeThatLagsBehindIsWaitedFor has an agent come to a node that was just started from an old snapshot, in which no rule opens
// anything: what the agent knows stays in force until the node has caught up, and what the node said before counts for nothing.
func TestANodeThatLagsBehindIsWaitedFor(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	now := sitetest.Open(sitetest.View(t, own, us))
	s.State(now.Proto(false))
	s.Import(us.Offers(t, 3, "pay", "stock"))
	old := sitetest.View(t, own)
	old.Index--
	s.Connected("n2", true)
	s.State(old.Proto(false))
	s.Import(us.Offers(t, 3, "pay"))
	s.OriginDropped("us")
	if n, _ := s.callable(); n != 2 {
		t.Fatalf("%d services in force by the word of a node that lags behind", n)
	}
	s.State(now.Proto(false))
	s.Import(us.Offers(t, 3, "pay"))
	if n, _ := s.callable(); n != 1 {
		t.Errorf("%d services in force after the node has caught up", n)
	}
	// The end of such a session forgets what its node said.
	s.State(old.Proto(false))
	s.Connected("n2", false)
	s.clock.Advance(2 * settleTime)
	if s.settle(s.clock.Now()); s.view.Index != now.Index {
		t.Error("the state of a node that is gone is followed")
	}
}

func TestIgnoredRecordsAreRequestedOnceTheNodeHasCaughtUp(t *testing.T) {
	own, us, ap := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), sitetest.NewPeer(t, "ap", 3)
	s := newSite(t, t.TempDir(), own)
	requestsAfter := func(v *state.View) []string {
		s.State(v.Proto(false))
		return s.drain()
	}
	now, old := sitetest.Open(sitetest.View(t, own, us, ap)), sitetest.View(t, own, us, ap)
	old.Index--
	requestsAfter(now)
	s.Connected("n2", true)
	requestsAfter(old)
	s.Import(us.Offers(t, 1, "pay"))
	s.OriginDropped("ap")
	if got := requestsAfter(old); len(got) > 0 {
		t.Errorf("while the node lags: %q", got)
	}
	if got := requestsAfter(now); !slices.Equal(got, []string{"resync ap", "resync us"}) {
		t.Errorf("when it has caught up: %q", got)
	}
	if got := requestsAfter(now); len(got) > 0 {
		t.Errorf("after a further state: %q", got)
	}
}

// reports reports whether the site has a problem with a code.
func reports(c *Core, code model.ProblemCode) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.problems(), func(p model.SiteProblem) bool { return p.Code == code })
}

func TestAnOlderStateIsNeverFollowed(t *testing.T) {
	own, us, expelled := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), sitetest.NewPeer(t, "ap", 3)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	s.Connected("n1", true)
	old := sitetest.Open(sitetest.View(t, own, us, expelled))
	old.Index--
	s.State(old.Proto(false))
	s.clock.Advance(time.Hour)
	s.Step(true, s.clock.Now())
	if s.IsMember(expelled.TrustDomain) || !reports(s.Core, model.ProblemStateOlder) {
		t.Errorf("after an hour it is at index %d, and reports %v", s.StateIndex(), s.Reported())
	}
	s.Import(us.Offers(t, 1, "pay"))
	s.Import(expelled.Offers(t, 1, "stock"))
	if held := s.Imported(); len(held) != 1 || held[0].Origin != "us" {
		t.Errorf("from a node with the same rules it takes %+v", held)
	}
}

func TestARestoreDoesNotUndoAKnownRemoval(t *testing.T) {
	own, us, expelled := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), sitetest.NewPeer(t, "ap", 3)
	dir := t.TempDir()
	s := newSite(t, dir, own)
	s.State(sitetest.View(t, own, us).Proto(false))
	restored := sitetest.Open(sitetest.View(t, own, us, expelled))
	restored.Index = state.AfterLoss(3, s.clock.Now())
	for _, life := range []string{"at the restore", "after a restart"} {
		s.State(restored.Proto(false))
		if s.StateIndex() != restored.Index || !s.IsMember(us.TrustDomain) || s.IsMember(expelled.TrustDomain) || !reports(s.Core, model.ProblemRemovalKept) {
			t.Errorf("%s: index %d, members %v", life, s.StateIndex(), s.view.ClusterList())
		}
		s.Save()
		s = newSite(t, dir, own)
		if err := s.Load(); err != nil {
			t.Fatal(err)
		}
	}
	expelled.Incarnation = restored.Index + 1
	admitted := sitetest.View(t, own, us, expelled)
	admitted.Index = expelled.Incarnation
	if s.State(admitted.Proto(false)); !s.IsMember(expelled.TrustDomain) || reports(s.Core, model.ProblemRemovalKept) {
		t.Error("a cluster that was admitted again is kept out")
	}
}

// TestANodeIsAskedForWhomItDoesNotMention has a cluster withdraw everything while the agent is away: no node tells of it by itself.
func TestANodeIsAskedForWhomItDoesNotMention(t *testing.T) {
	own, us, ap := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), sitetest.NewPeer(t, "ap", 3)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	s.State(sitetest.Open(sitetest.View(t, own, us, ap)).Proto(false))
	s.Import(us.Offers(t, 1, "pay"))
	s.Import(ap.Offers(t, 1, "pay"))
	s.Connected("n1", true)
	s.Import(ap.Offers(t, 1, "pay"))
	asked := func() []string {
		s.settle(s.clock.Now())
		return s.drain()
	}
	s.clock.Advance(settleTime - time.Second)
	if got := asked(); len(got) != 0 {
		t.Errorf("asked at once: %q", got)
	}
	s.clock.Advance(time.Second)
	if got := asked(); len(got) != 1 || got[0] != "resync us" {
		t.Errorf("asked: %q", got)
	}
	if got := asked(); len(got) != 0 {
		t.Errorf("asked again: %q", got)
	}
}

func TestTheAgentsOwnClusterIsNotImported(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	s.State(sitetest.Open(sitetest.View(t, own)).Proto(false))
	s.Import(own.Offers(t, 1, "pay"))
	if in, _ := s.Inputs(); len(in.Imports) != 0 || len(s.imports.All()) != 0 {
		t.Errorf("a node sells the agent its own services: %+v", in.Imports)
	}
	if s.Import(model.Batch{Origin: "eu", From: model.Version{Incarnation: 1, Epoch: 1, Seq: 7}, To: model.Version{Incarnation: 1, Epoch: 1, Seq: 8}}) {
		t.Error("the agent asks for its own cluster")
	}
}

func TestAnAgentFromAnOlderCopyLeavesProxiesAlone(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	now, old := sitetest.View(t, own), sitetest.View(t, own)
	old.Index--
	lost, copied := newSite(t, t.TempDir(), own), newSite(t, t.TempDir(), own)
	lost.State(now.Proto(false))
	mark := lost.Mark()
	if _, err := copied.Reaches(mark); err == nil {
		t.Error("an agent without a state configures the proxy")
	}
	copied.State(old.Proto(false))
	if _, err := copied.Reaches(mark); err == nil || !reports(copied.Core, model.ProblemStateOlder) {
		t.Errorf("an agent with an older state: %v", err)
	}
	for _, other := range []string{"", "nonsense", "12345/99"} {
		if index, err := copied.Reaches(other); index != 0 || err != nil {
			t.Errorf("the mark %q, which is not of this membership: %d, %v", other, index, err)
		}
	}
	copied.State(now.Proto(false))
	if index, err := copied.Reaches(mark); index != now.Index || err != nil {
		t.Errorf("with the present state: %d, %v", index, err)
	}
}

func TestADiskThatTakesNothingIsReported(t *testing.T) {
	own, dir := sitetest.NewPeer(t, "eu", 1), filepath.Join(t.TempDir(), "not-mounted")
	s := newSite(t, dir, own)
	s.State(sitetest.View(t, own).Proto(false))
	if s.Save(); !reports(s.Core, model.ProblemDiskFailing) {
		t.Error("a failed write is not reported")
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if s.Save(); reports(s.Core, model.ProblemDiskFailing) {
		t.Error("it is still reported after a write has succeeded")
	}
}
