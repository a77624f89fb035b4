package site

import (
	"fmt"
	"testing"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/federation/state"
)

// tellWriter gives the site a state whose only policy has a single writer, and was last written at an index.
func (s *site) tellWriter(index, modified uint64, writer policy.RegionOrder) {
	const format = `{"name":"db","spec":{"namespace":"shop","services":["db"],` +
		`"failover":[{"from":"*","active":%q,"paused":%t}]}}`
	p := sitetest.View(s.t, s.own).Proto(false)
	p.Index = index
	p.Policies = []*hansev1.Policy{{
		Kind: failoverKind, Name: "db", ModifiedIndex: modified,
		Json: fmt.Appendf(nil, format, writer.Active, writer.Paused),
	}}
	s.State(p)
}

func (s *site) wantWriter(when string, index uint64, want policy.RegionOrder, undone bool) {
	s.t.Helper()
	got, reported := fenceIn(s.view, "db"), reports(s.Core, model.ProblemSwitchoverUndone)
	if s.StateIndex() != index || got.Active != want.Active || got.Paused != want.Paused || reported != undone {
		s.t.Errorf("%s: index %d, writer %+v, reported %t", when, s.StateIndex(), got, reported)
	}
}

func TestARecoveryActivatesNoFormerWriter(t *testing.T) {
	eu, us := policy.RegionOrder{Active: "eu"}, policy.RegionOrder{Active: "us"}
	paused := policy.RegionOrder{Active: "eu", Paused: true}
	for name, c := range map[string]struct {
		recovered, known, want policy.RegionOrder
		undone                 bool
	}{
		"a lost switchover":           {recovered: eu, known: us, want: us, undone: true},
		"a lost pause":                {recovered: eu, known: paused, want: paused, undone: true},
		"a switchover there and back": {recovered: eu, known: eu, want: eu},
		"a state from within a pause": {recovered: paused, known: us, want: paused},
	} {
		t.Run(name, func(t *testing.T) {
			own, dir := sitetest.NewPeer(t, "eu", 1), t.TempDir()
			s := newSite(t, dir, own)
			s.tellWriter(9, 8, c.known)
			index := state.AfterLoss(5, s.clock.Now())
			for _, when := range []string{"at the recovery", "after a restart", "after another restart"} {
				index++
				s.tellWriter(index, 4, c.recovered)
				s.wantWriter(when, index, c.want, c.undone)
				s.Save()
				s = newSite(t, dir, own)
				if err := s.Load(); err != nil {
					t.Fatal(err)
				}
			}
			s.tellWriter(index+1, index+1, eu)
			s.wantWriter("after a later write", index+1, eu, false)
		})
	}
}
