package site

import (
	"slices"
	"testing"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// selectedFor returns a state whose policies a node has selected for some namespaces.
func (s *site) selectedFor(index uint64, namespaces ...string) *hansev1.State {
	p := sitetest.View(s.t, s.own).Proto(false)
	p.Index = index
	p.SelectedFor = &hansev1.LocalNamespaces{Names: namespaces}
	return p
}

func TestTheFirstConfigurationWaitsForTheSitesPolicies(t *testing.T) {
	s := newSite(t, t.TempDir(), sitetest.NewPeer(t, "eu", 1))
	var reported []string
	s.Core.out.Namespaces = func(names []string) { reported = names }
	s.Connected("n1", true)
	s.State(s.selectedFor(7))
	s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart")))
	if s.Build() != nil {
		t.Error("proxies are configured without the policies of their namespace")
	}
	s.State(s.selectedFor(7, "shop"))
	if s.Build() == nil {
		t.Fatal("proxies are not configured")
	}
	s.State(s.selectedFor(8))
	if s.StateIndex() != 7 {
		t.Error("a state without the namespace's policies has replaced one with them")
	}
	var local capture.Cluster
	db := model.ServiceKey{Namespace: "bank", Name: "db"}
	local.Services = local.Services.With(db.Path(), &capture.Service{Key: db})
	s.Take(FromKubernetes, source.Update{Capture: &local})
	if _, complete := s.Inputs(); !complete || !slices.Equal(reported, []string{"bank", "shop"}) {
		t.Errorf("after a new namespace: configured %t, reported %v", complete, reported)
	}
}

func TestASiteWithoutANodeDoesNotWaitForPolicies(t *testing.T) {
	s := newSite(t, t.TempDir(), sitetest.NewPeer(t, "eu", 1))
	s.State(s.selectedFor(7))
	s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart")))
	if s.Build() == nil {
		t.Error("proxies are not configured")
	}
}
