package rest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/federation/rest"
)

// expectServices compares the events of the kind Service that a client has received.
func expectServices(t *testing.T, w *wire, want ...string) {
	t.Helper()
	var got []string
	for _, e := range w.events(t) {
		if e.data.Kind != "Service" {
			continue
		}
		var s rest.WatchedService
		if e.data.Object != nil {
			decode(t, e.data.Object, &s)
		}
		got = append(got, fmt.Sprintf("%s%s %s %d/%d", e.id, e.kind, e.data.Name, s.Ready, s.Total))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWatchListsServicesOnlyOnRequest(t *testing.T) {
	g := newGroup(t)
	eu, us := joined(g, "eu", 1), joined(g, "us", 2)
	publish(g, eu, start, serviceRecord("shop", "cart", "eu", 1, 2), serviceRecord("shop", "pay", "eu", 1, 1))
	publish(g, us, start, serviceRecord("shop", "cart", "us", 3, 3))
	const cart, pay = "put shop/cart 4/5", "put shop/pay 1/1"
	expectServices(t, g.once("follow", ""))
	expectServices(t, g.once("follow", "?kind=Service&kind=Cluster"), cart, pay)
	expectServices(t, g.once("follow", "?kind=Service&name=shop/pay"), pay)
	expectServices(t, g.once("follow", fmt.Sprint("?kind=Service&after=", g.state.View().Index)), cart, pay)
}

func TestWatchFollowsTheHealthOfServices(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t)
		eu := joined(g, "eu", 1)
		steady := serviceRecord("shop", "web", "eu", 1, 1)
		publish(g, eu, start, steady,
			serviceRecord("shop", "cart", "eu", 2, 2), serviceRecord("shop", "pay", "eu", 1, 1))
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w := newWire()
		go g.watch(ctx, "follow", "?kind=Service", w)
		synctest.Wait()

		next := model.Version{Incarnation: eu.Incarnation, Epoch: 4, Seq: 1}
		batch := model.Batch{Origin: eu.Name, To: next, Full: true, ProducedAt: start, Instance: "i1"}
		g.catalog.Merge(sitetest.Unsigned(batch, steady, serviceRecord("shop", "cart", "eu", 1, 2)))
		g.clock.Advance(time.Second)
		synctest.Wait()
		expectServices(t, w, "put shop/cart 2/2", "put shop/pay 1/1", "put shop/web 1/1",
			"put shop/cart 1/2", "delete shop/pay 0/0")
	})
}
