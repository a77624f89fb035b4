package site

import (
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
)

func TestAShiftReachesSnapshotStatusAndDisk(t *testing.T) {
	dir, own := t.TempDir(), sitetest.NewPeer(t, "eu", 1)
	sick, healthy := sitetest.Workload("cart-1", "cart"), sitetest.Workload("cart-2", "cart")
	healthy.Address, healthy.Locality.Zone = "10.9.9.9", "z"
	start := func() *site {
		s := newSite(t, dir, own)
		if err := s.Load(); err != nil {
			t.Fatal(err)
		}
		s.State(sitetest.Open(sitetest.View(t, own)).Proto(false))
		s.Take(FromProxies, sitetest.All(sick, healthy))
		return s
	}
	atHome := func(s *site) uint32 {
		port := s.Build().Services[0]
		a, shifted := port.Shifted[sick.ID]
		if !shifted {
			a = port.Assignments[0].Assignment
		}
		return a.Priorities[0].Groups[0].Weight
	}
	s := start()
	for _, delayed := range []bool{true, false} {
		for range 8 {
			n, port := uint64(atHome(s)), sick.Ports[0].Number
			s.Hear(sick, model.CallReport{Delayed: delayed, Results: []model.PortResults{
				{Service: sick.Service, Port: port, Cluster: "eu", Zone: sick.Locality.Zone, Requests: n, Failed: n},
				{Service: sick.Service, Port: port, Cluster: "eu", Zone: "z", Requests: 10_000 - n},
			}})
			s.clock.Advance(model.CountPause)
			s.Step(false, s.clock.Now())
		}
		reported := slices.ContainsFunc(s.Reported(), func(p model.SiteProblem) bool { return p.Code == model.ProblemTrafficShifted })
		if want := map[bool]uint32{true: 10_000, false: 100}[delayed]; atHome(s) != want || reported == delayed {
			t.Fatalf("delayed %v: the weight at home is %d, want %d; problems: %v", delayed, atHome(s), want, s.Reported())
		}
	}
	s.Save()
	if got := atHome(start()); got != 100 {
		t.Errorf("after a restart, the weight at home is %d", got)
	}
}
