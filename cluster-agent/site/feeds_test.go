package site

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
	"github.com/hanse-mesh/hanse/gateway/route"
)

func shops(first, last int) []string {
	var out []string
	for n := first; n < last; n++ {
		out = append(out, fmt.Sprint("s", n))
	}
	return out
}

// callable counts the services of others that the site could call, and those of them that are stale.
func (s *site) callable() (services, stale int) {
	s.t.Helper()
	in, _ := s.Inputs()
	for _, i := range in.Imports {
		services++
		if i.Stale {
			stale++
		}
	}
	return services, stale
}

func TestAMassRemovalIsHeldAndReported(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	s.Import(us.Offers(t, 1, shops(0, 20)...))
	s.run()
	s.await("complete")
	s.Import(us.Offers(t, 2, shops(15, 20)...))
	s.rest()
	if n, _ := s.callable(); n != 20 {
		t.Errorf("%d of 20 services in force", n)
	}
	r, _ := s.out.Record(model.StatusKey)
	if held := r.Status.Held; len(held) != 1 || !strings.Contains(held[0], "15 of 20 services of cluster us vanished at once") || !strings.Contains(held[0], "hanse agent confirm-removals") {
		t.Errorf("the status says %q", held)
	}
	if i := s.Importing(s.clock.Now()); len(i) != 1 || i[0].HeldRecords != 15 || i[0].Services != 20 || len(i[0].Held) != 1 {
		t.Errorf("imports are %+v", i)
	}
	for range 16 {
		s.rest()
	}
	if n, _ := s.callable(); n != 5 {
		t.Errorf("%d services in force after the hold", n)
	}
	if r, _ := s.out.Record(model.StatusKey); len(r.Status.Held) != 0 {
		t.Errorf("the status still says %q", r.Status.Held)
	}
}

func TestWhatPolicyClosesIsGoneAtOnce(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	s.Import(us.Offers(t, 1, shops(0, 20)...))
	s.State(sitetest.View(t, own, us).Proto(false))
	if n, _ := s.callable(); n != 0 {
		t.Errorf("%d services in force that no rule opens", n)
	}
	// What the node says next, of whichever version, holds nothing.
	s.OriginDropped("us")
	if i := s.Importing(s.clock.Now()); i[0].Complete || i[0].HeldRecords != 0 {
		t.Errorf("imports are %+v", i)
	}
}

// says is a sign of life by a clock of the cluster's own.
func says(of model.Batch, at time.Duration) model.Batch {
	of.Full, of.Upserts, of.From, of.ProducedAt = false, nil, of.To, sitetest.Start.Add(at)
	return of
}

func TestStalenessBeginsAndEndsByItself(t *testing.T) {
	own, us, ap := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2), sitetest.NewPeer(t, "ap", 3)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All(sitetest.Workload("cart-1", "cart")))
	s.State(sitetest.Open(sitetest.View(t, own, us, ap)).Proto(false))
	ofUs, ofAp := us.Offers(t, 1, "pay"), ap.Offers(t, 1, "pay")
	s.Import(ofUs)
	s.Import(ofAp)
	s.run()
	s.await("complete")
	s.clock.Advance(route.StaleAfter - time.Minute)
	s.Import(says(ofAp, time.Second))
	s.rest()
	s.clock.Advance(time.Minute)
	s.await("kick")
	if n, stale := s.callable(); n != 2 || stale != 1 {
		t.Errorf("%d of %d services are stale after %v", stale, n, route.StaleAfter)
	}
	s.rest()
	// The cluster's clock is far behind: what counts is that it has spoken.
	s.Import(says(ofUs, time.Second))
	s.await("kick")
	if n, stale := s.callable(); n != 2 || stale != 0 {
		t.Errorf("%d of %d services are stale after a sign of life", stale, n)
	}
}

func TestARestartTakesNothingForFresherThanTheDiskSays(t *testing.T) {
	dir, own, us := t.TempDir(), sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	before := newSite(t, dir, own)
	before.Take(FromProxies, sitetest.All())
	before.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	full := us.Offers(t, 1, "pay")
	before.Import(full)
	before.run()
	before.await("complete")
	before.rest()
	for n := range 90 {
		before.rest()
		before.Import(says(full, time.Duration(n+1)*time.Second))
	}
	// Signs of life reach the disk once a minute, a while after the loop has said so.
	onDisk := func() bool {
		after := newSite(t, dir, own)
		after.clock.Advance(time.Hour)
		if err := after.Load(); err != nil {
			t.Fatal(err)
		}
		all := after.imports.All()
		return len(all) == 1 && all[0].ConfirmedAt.Sub(sitetest.Start) >= confirmedEvery
	}
	for deadline := sitetest.Patience(t); !onDisk(); before.rest() {
		if deadline.Err() != nil {
			t.Fatal("the signs of life of 90 s are not on disk")
		}
	}
	after := newSite(t, dir, own)
	after.clock.Advance(route.StaleAfter + 10*time.Minute)
	if err := after.Load(); err != nil {
		t.Fatal(err)
	}
	after.Take(FromProxies, sitetest.All())
	if n, stale := after.callable(); n != 1 || stale != 1 {
		t.Errorf("%d of %d services are stale after ten minutes without the federation", stale, n)
	}
}

// A cluster that has been silent for long may have ready workloads again: the importer hears of that, and does not have connections refused.
func TestASilentClusterIsNotADeadOne(t *testing.T) {
	own, us := sitetest.NewPeer(t, "eu", 1), sitetest.NewPeer(t, "us", 2)
	s := newSite(t, t.TempDir(), own)
	s.Take(FromProxies, sitetest.All())
	s.State(sitetest.Open(sitetest.View(t, own, us)).Proto(false))
	s.Connected("n1", true)
	s.Import(us.Offers(t, 1, "pay"))
	s.Import(us.Counts(t, s.Imported(), 0))
	noneReady := func() bool {
		f, known := s.FederationState(nil, s.clock.Now())
		if !known || len(f.Remotes) != 1 {
			t.Fatalf("known %v: %+v", known, f)
		}
		return f.Remotes[0].NoneReady
	}
	if !noneReady() {
		t.Error("a workload counts as ready although its cluster says that none is")
	}
	for len(s.FederationChanged()) > 0 {
		<-s.FederationChanged()
	}
	s.age(s.clock.Now().Add(route.StaleAfter))
	if noneReady() || len(s.FederationChanged()) == 0 {
		t.Error("what a silent cluster said long ago counts")
	}
}

// Of the cluster's own services, too, the importer hears when the first pod becomes ready or the last one is lost.
func TestTheLastReadyPodOfAnOwnServiceIsNews(t *testing.T) {
	own := sitetest.NewPeer(t, "eu", 1)
	s := siteOf(t, t.TempDir(), own, FromProxies, FromKubernetes)
	cart := sitetest.ExportOf("cart")
	pods := func(ready ...bool) source.Update {
		u := model.ServicePods{Service: cart.Service}
		for i, r := range ready {
			u.Workloads = append(u.Workloads, model.Workload{
				ID: fmt.Sprint("shop/cart/", i), Service: cart.Service, Namespace: "shop", Plain: true, Export: true, Locality: model.Locality{Region: "eu"}, Health: model.WorkloadHealth{Ready: r},
				Ports: []model.WorkloadPort{{Port: model.Port{Number: 80, Protocol: model.ProtocolTCP}, Target: fmt.Sprintf("10.0.0.%d:80", i+1)}},
			})
		}
		return source.Update{Pods: []model.ServicePods{u}}
	}
	s.Take(FromProxies, sitetest.All())
	s.Take(FromKubernetes, source.Update{Full: true, Exports: []model.ServiceExport{cart}, Pods: pods(true, true).Pods})
	s.State(sitetest.Open(sitetest.View(t, own)).Proto(false))
	s.Connected("n1", true)
	if f, _ := s.FederationState(nil, s.clock.Now()); len(f.NoneReady) > 0 {
		t.Errorf("%v have no ready pod, although not all was heard", f.NoneReady)
	}
	s.settle(s.clock.Now().Add(settleTime))
	for _, step := range []struct {
		ready     []bool
		news, any bool
	}{{[]bool{true, false}, false, true}, {[]bool{false, false}, true, false}, {[]bool{false, true}, true, true}} {
		s.records(nil, model.SiteStatus{})
		for len(s.FederationChanged()) > 0 {
			<-s.FederationChanged()
		}
		s.Take(FromKubernetes, pods(step.ready...))
		s.records(nil, model.SiteStatus{})
		f, _ := s.FederationState(nil, s.clock.Now())
		if news := len(s.FederationChanged()) > 0; news != step.news || f.NoneReady[cart.Service] == step.any {
			t.Errorf("pods %v: news %v, none ready %v", step.ready, news, f.NoneReady)
		}
	}
}
