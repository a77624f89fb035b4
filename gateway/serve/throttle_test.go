package serve

import (
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// crowded returns a rig in which clients that have not acknowledged their first response hold all slots, and one client that is synced.
func crowded(t *testing.T) (r *rig, synced *client, slow []*client) {
	t.Helper()
	r = newRig(t)
	r.cache.Set("synced", resource.Set{cds: set(cds, "a=1")})
	r.cache.Set("slow", resource.Set{cds: set(cds, "a=1")})
	synced = r.open(t, "synced")
	synced.subscribe(cds)
	synced.expect("Cluster a=1")
	for range maxTransfers {
		c := r.open(t, "slow")
		c.subscribe(cds)
		c.expectNoAck("Cluster a=1")
		slow = append(slow, c)
	}
	equal(t, "the number of slots in use", len(r.server.slots), maxTransfers)
	return r, synced, slow
}

func TestAStreamGetsTheSlotOfAnother(t *testing.T) {
	for name, free := range map[string]func(*rig, *client){
		"that is synced":   func(_ *rig, c *client) { c.ack() },
		"that has refused": func(_ *rig, c *client) { c.nack("no") },
		"that has ended":   func(_ *rig, c *client) { c.cancel() },
		"that is too slow": func(r *rig, _ *client) { r.clock.Advance(maxTransferTime) },
	} {
		t.Run(name, func(t *testing.T) {
			r, _, slow := crowded(t)
			next := r.open(t, "slow")
			next.subscribe(cds)
			free(r, slow[0])
			next.expect("Cluster a=1")
		})
	}
}

func TestOnlyALargeChangeNeedsASlot(t *testing.T) {
	r, synced, slow := crowded(t)
	r.cache.Set("synced", resource.Set{cds: set(cds, "a=2")})
	synced.expect("Cluster a=2")
	for _, c := range slow {
		c.ack()
	}
	r.events.wait(t, "acked slow Cluster", maxTransfers)
	r.events.wait(t, "acked synced Cluster", 2)
	large := "a=" + strings.Repeat("3", largeTransfer)
	r.cache.Set("synced", resource.Set{cds: set(cds, large)})
	synced.expectNoAck("Cluster " + large)
	equal(t, "the number of slots in use", len(r.server.slots), 1)
}
