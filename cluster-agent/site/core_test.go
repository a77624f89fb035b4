package site

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/records"
)

func TestNothingIsPublishedBeforeSourceAndStateAreKnown(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	for name, steps := range map[string][2]func(*site){
		"source first": {
			func(s *site) { s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart"))) },
			func(s *site) { s.State(sitetest.Open(sitetest.View(t, own)).Proto(false)) },
		},
		"state first": {
			func(s *site) { s.State(sitetest.Open(sitetest.View(t, own)).Proto(false)) },
			func(s *site) { s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart"))) },
		},
		"a part of the source is not the source": {
			func(s *site) {
				s.State(sitetest.Open(sitetest.View(t, own)).Proto(false))
				s.Take(FromProxies, source.Update{Upserts: []model.Workload{sitetest.Workload("cart-1", "cart")}})
			},
			func(s *site) { s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart"))) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSite(t, t.TempDir(), own)
			s.t = t
			s.run()
			steps[0](s)
			s.rest()
			if _, ok := s.out.Record("status"); ok || s.Ready() {
				t.Fatal("published before everything is known")
			}
			steps[1](s)
			s.await("publish")
			s.await("complete")
			if _, ok := s.out.Record("service/shop/cart"); !ok || !s.Ready() {
				t.Errorf("not published: %v", s.out.Published)
			}
		})
	}
}

func TestWhatDoesNotCountIsInTheStatus(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.run()
	s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart")))
	if err := s.Introduce(us.Bundle(t), true, true); err != nil {
		t.Fatal(err)
	}
	// Without a rule that opens it, the export is dropped.
	s.State(sitetest.View(t, own, us).Proto(false))
	forged := us.Offers(t, 1, "pay")
	forged.Upserts[1].Signature = slices.Clone(forged.Upserts[1].Signature)
	forged.Upserts[1].Signature[10] ^= 1
	s.Import(forged)
	s.Refused([]model.Refusal{{Key: "service/shop/old", Reason: "not in the token"}})
	s.rest()
	r, ok := s.out.Record("status")
	if !ok {
		t.Fatal("no status record")
	}
	text := strings.Join(r.Status.Dropped, "\n")
	for _, want := range []string{"shop/cart", "the federation refuses service/shop/old: not in the token", "service/shop/pay of us"} {
		if !strings.Contains(strings.ReplaceAll(text, "cart.shop", "shop/cart"), want) {
			t.Errorf("%q is missing in:\n%s", want, text)
		}
	}
	if !slices.IsSorted(r.Status.Dropped) {
		t.Error("the reasons are not sorted: the record would change without news")
	}
	if want := []string{"us.example.org (by one node: no second one could be asked)"}; !slices.Equal(r.Status.Introduced, want) {
		t.Errorf("introduced: %q", r.Status.Introduced)
	}
	s.Refused(nil)
	s.rest()
	if r, _ := s.out.Record("status"); strings.Contains(strings.Join(r.Status.Dropped, ""), "refuses") {
		t.Errorf("a refusal that was taken back stays: %q", r.Status.Dropped)
	}
}

func TestOnlyTheMembersOwnIncarnationCounts(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	again := us
	again.Incarnation = 9
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	s.Import(us.Offers(t, 1, "pay"))
	if in, _ := s.Inputs(); len(in.Imports) != 0 {
		t.Error("a cluster that is no member offers something")
	}
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	if in, _ := s.Inputs(); len(in.Imports) != 1 {
		t.Fatalf("imports of a member: %+v", in.Imports)
	}
	s.State(sitetest.Open(sitetest.View(t, own, again)).Proto(false))
	if in, _ := s.Inputs(); len(in.Imports) != 0 {
		t.Error("what an earlier incarnation offered still counts")
	}
	s.Import(again.Offers(t, 1, "pay"))
	if in, _ := s.Inputs(); len(in.Imports) != 1 {
		t.Error("what the new incarnation offers does not count")
	}
	if s.Import(model.Batch{Origin: "us", From: model.Version{Incarnation: 9, Epoch: 5}, To: model.Version{Incarnation: 9, Epoch: 5, Seq: 1}}) != true {
		t.Error("a gap is not reported")
	}
	s.OriginDropped("us")
	if in, _ := s.Inputs(); len(in.Imports) != 0 {
		t.Error("an origin that may not be seen any more still counts")
	}
}

func TestAReplacedAgentKeyJudgesRecordsAnew(t *testing.T) {
	own, us, stranger := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	s.Import(us.Offers(t, 1, "pay"))
	s.State(sitetest.View(t, own, stranger).Proto(false))
	if in, _ := s.Inputs(); len(in.Imports) != 0 {
		t.Error("records that the key in force has not signed still count")
	}
}

func TestARemovedMemberIsNotTrusted(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	for _, p := range []sitetest.Peer{own, us} {
		if err := s.Introduce(p.Bundle(t), p.Name == us.Name, false); err != nil {
			t.Fatal(err)
		}
	}
	domains := func() (out []string) {
		in, _ := s.Inputs()
		for _, b := range in.Bundles {
			out = append(out, b.TrustDomain)
		}
		return out
	}
	if got := domains(); !slices.Equal(got, []string{own.TrustDomain}) {
		t.Errorf("before the members are known: %v", got)
	}
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	if got := domains(); !slices.Equal(got, []string{own.TrustDomain, us.TrustDomain}) {
		t.Errorf("with the member: %v", got)
	}
	s.State(sitetest.View(t, own).Proto(false))
	if got := domains(); !slices.Equal(got, []string{own.TrustDomain}) {
		t.Errorf("after its removal: %v", got)
	}
}

func TestNewTrustDomainsAreAskedAboutWithWhoShowedThem(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	if err := s.Introduce(own.Bundle(t), false, false); err != nil {
		t.Fatal(err)
	}
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	if want := []string{"us.example.org by n1:7700"}; !slices.Equal(s.out.Sights, want) {
		t.Fatalf("asked about %v", s.out.Sights)
	}
	if err := s.Introduce(us.Bundle(t), true, false); err != nil {
		t.Fatal(err)
	}
	s.out.Sights = nil
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	if len(s.out.Sights) != 0 {
		t.Errorf("asked again about what is believed: %v", s.out.Sights)
	}
	replaced := sitetest.NewPeer(t, "us", 2)
	s.out.Node = "n2:7700"
	s.State(sitetest.View(t, own, replaced).Proto(false))
	if len(s.out.Sights) != 0 || s.log.Count("hanse trust accept") != 1 {
		t.Errorf("a replaced CA is not refused: %v", s.out.Sights)
	}
	refused := func() bool { return strings.Contains(s.disbelieved["us.example.org"].Text, "CA was replaced") }
	if !refused() {
		t.Errorf("what is refused is not told: %q", s.disbelieved)
	}
	// The session has moved on: the operator's word does not make its node the one that has shown the bundle.
	s.out.Node = "n3:7700"
	if err := s.ForgetBundle("us.example.org"); err != nil {
		t.Fatal(err)
	}
	if want := []string{"us.example.org by n2:7700"}; !slices.Equal(s.out.Sights, want) || refused() {
		t.Errorf("asked about %v, and still refused: %v", s.out.Sights, refused())
	}
	for domain, want := range map[string]string{"us.example.org": "no bundle", "eu.example.org": "own trust domain"} {
		if err := s.ForgetBundle(domain); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("forget %s: %v", domain, err)
		}
	}
	if got := s.Believed(); len(got) != 1 || got[0].TrustDomain != own.TrustDomain || got[0].Belief != "pinned" {
		t.Errorf("believed: %+v", got)
	}
}

// A cluster that has left with its CA's word comes back with another CA, and no operator needs to say anything here.
func TestAClusterThatLeftInGoodOrderComesBack(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	for _, p := range []sitetest.Peer{own, us} {
		if err := s.Introduce(p.Bundle(t), false, false); err != nil {
			t.Fatal(err)
		}
	}
	end := func(p sitetest.Peer) model.EndedCA {
		e, err := bundle.End(p.TrustDomain, p.Authority.Signer())
		if err != nil {
			t.Fatal(err)
		}
		return e
	}
	// This site's own CA goes on whatever is said.
	view := sitetest.View(t, own, sitetest.NewPeer(t, "us", 3))
	view.EndedCAs = []model.EndedCA{end(us), end(own)}
	s.State(view.Proto(false))
	if want := []string{"us.example.org by n1:7700"}; !slices.Equal(s.out.Sights, want) || len(s.disbelieved) != 0 {
		t.Errorf("asked about %v, refused %v", s.out.Sights, s.disbelieved)
	}
	if got := s.Believed(); len(got) != 1 || got[0].TrustDomain != own.TrustDomain {
		t.Errorf("believed: %+v", got)
	}
}

func TestServersPreferTheOwnRegion(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	s := newSite(t, t.TempDir(), own)
	if got := s.Servers(nil); !slices.Equal(got, []string{"told:7700"}) {
		t.Errorf("before the state is known: %v", got)
	}
	s.State(sitetest.View(t, own).Proto(false))
	if got := s.Servers(nil); !slices.Equal(got, []string{"told:7700"}) {
		t.Errorf("a state without nodes: %v", got)
	}
	v := sitetest.View(t, own)
	v.Nodes = map[string]model.Node{}
	for _, n := range []model.Node{{Name: "a", Region: "us"}, {Name: "b", Region: "eu"}, {Name: "c", Region: "asia"}, {Name: "d", Region: "eu"}} {
		n.GRPCAddress, n.RESTAddress, n.RaftAddress, n.GossipAddress = n.Name+":1", n.Name+":2", n.Name+":3", n.Name+":4"
		v.Nodes[n.Name] = n
	}
	s.State(v.Proto(false))
	if got, want := s.Servers(nil), []string{"b:1", "d:1", "a:1", "c:1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if got := s.Servers([]string{"named:1"}); !slices.Equal(got, []string{"named:1"}) {
		t.Errorf("the operator's word does not count: %v", got)
	}
}

func TestAnUnreadableStateLeavesTheLastInForce(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	s := newSite(t, t.TempDir(), own)
	s.State(sitetest.View(t, own).Proto(false))
	bad := sitetest.View(t, own).Proto(false)
	bad.Clusters[0].Name = "NOT A LABEL"
	s.State(bad)
	if s.memberOf("eu").Incarnation != 1 || s.log.Count("cannot be read") != 1 {
		t.Error("the last state is lost, or nobody is told")
	}
}

func TestTheLoopComesToRest(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.run()
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart"), sitetest.Workload("cart-2", "cart")))
	s.Import(us.Offers(t, 1, "cart", "pay"))
	s.await("complete")
	s.rest()
	const periods = 20
	for range periods {
		s.tick()
	}
	passes := 0
	for _, said := range s.drain() {
		if said == "pass" {
			passes++
		} else {
			t.Errorf("nothing has happened, and the core says %q", said)
		}
	}
	if passes > periods {
		t.Errorf("%d passes in %d idle periods", passes, periods)
	}
	// It still hears.
	s.Touch()
	s.await("targets")
	s.await("kick")
}

func TestTheLoopFollowsTheWorkloads(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	s := newSite(t, t.TempDir(), own)
	s.run()
	s.State(sitetest.Open(sitetest.View(t, own)).Proto(false))
	s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart")))
	s.await("complete")
	down := sitetest.Workload("cart-1", "cart")
	down.Health = model.WorkloadHealth{Reason: "refused"}
	s.Take(FromProxies, source.Update{Upserts: []model.Workload{down}})
	s.await("publish")
	if r, _ := s.out.Record("service/shop/cart"); len(r.Service.Capacity) != 1 || r.Service.Capacity[0].Ready != 0 {
		t.Errorf("published %+v", r.Service.Capacity)
	}
	s.Take(FromProxies, source.Update{Removals: []string{"cart-1"}})
	s.await("publish")
	s.rest()
	if !slices.Equal(s.out.Removed, []string{"service/shop/cart"}) {
		t.Errorf("removed %v", s.out.Removed)
	}
}

func TestWhatTheDiskKnewIsServedAtOnce(t *testing.T) {
	dir, own, _, _ := saved(t)
	s := newSite(t, dir, own)
	if err := s.Load(); err != nil {
		t.Fatal(err)
	}
	s.run()
	s.await("targets")
	s.await("kick")
	if len(s.out.Aims) != 1 {
		t.Errorf("gateways to probe: %+v", s.out.Aims)
	}
}

// TestGatewaysThatCannotBeDialledDoNotCount has a record pass by a node that did not judge it: only the one that a cluster publishes at does.
func TestGatewaysThatCannotBeDialledDoNotCount(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	b := us.Offers(t, 1, "pay")
	zoned, err := records.Sign(us.Agent, model.Record{Cluster: us.Name, Version: b.To, Gateways: []model.Gateway{
		{Name: "gw", Address: "fe80::1%eth0", Port: 7722, Locality: model.Locality{Region: "us"}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	b.Upserts[0] = zoned
	s.Import(b)
	if got := s.targets(); len(got) != 0 || len(s.imports.All()[0].Refused) != 1 {
		t.Errorf("probed: %+v, refused: %q", got, s.imports.All()[0].Refused)
	}
}

// TestNewNamesDoNotUseUpTheVirtualAddresses is about a cluster whose services have ever new names.
func TestNewNamesDoNotUseUpTheVirtualAddresses(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart")))
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	s.allot()
	cart := model.ServiceKey{Namespace: "shop", Name: "cart"}
	address := s.vips[cart]
	gone := map[model.ServiceKey]netip.Addr{cart: address}
	for a := model.VIPRange.Addr().Next(); len(gone) < maxVIPs; a = a.Next() {
		if a != address {
			gone[model.ServiceKey{Namespace: "shop", Name: fmt.Sprint("s", len(gone))}] = a
		}
	}
	s.vips = gone
	if s.allot(); len(s.vips) != maxVIPs {
		t.Errorf("%d addresses although nothing is new", len(s.vips))
	}
	s.Import(us.Offers(t, 1, "pay"))
	if s.allot(); len(s.vips) != 2 || s.vips[cart] != address {
		t.Errorf("%d addresses, cart has %v and had %v", len(s.vips), s.vips[cart], address)
	}
}
