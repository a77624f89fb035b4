// Package coretest owns a core for tests of what surrounds it.
package coretest

import (
	"errors"
	"testing"

	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/gateway/explain"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// Core is a core as the rest of an agent has it, in region eu, with everything around it recorded.
type Core struct {
	*site.Core
	Clock *clock.Fake
	log   *sitetest.LogBook
	Out   *sitetest.Outside
}

// New returns a core that has heard nothing yet; without sources it has proxies alone.
func New(t testing.TB, dir string, own sitetest.Peer, sources ...site.Source) *Core {
	t.Helper()
	if len(sources) == 0 {
		sources = []site.Source{site.FromProxies}
	}
	s := &Core{Clock: clock.NewFake(sitetest.Start), log: &sitetest.LogBook{}, Out: sitetest.NewOutside()}
	s.Out.Quiet = true
	s.Core = site.New(site.Config{
		Member: sitetest.MemberOf(own), Sources: sources, Disk: fixture.Must(store.Open(dir)), Clock: s.Clock,
		Logger: s.log.Logger(),
	})
	s.Core.Connect(site.Outside{Uplink: s.Out, Prober: s.Out, Publisher: s.Out, Witness: s.Out, Status: s.Out.Status})
	return s
}

// Explain says why calls go where they go, as an agent does of a workload without a proxy.
func (c *Core) Explain(q explain.Question) (explain.Explanation, error) {
	facts, ok := c.Inputs()
	if !ok {
		return explain.Explanation{}, errors.New("the agent has not read its registry yet: try again")
	}
	now := c.Clock.Now()
	return explain.Explain(explain.Input{Facts: facts, Origins: c.Origins(now), Gateways: c.Gateways(), Now: now}, q)
}
