package serve

import (
	"testing"
	"time"

	discovery "github.com/envoyproxy/go-control-plane/envoy/service/discovery/v3"

	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// switching returns a client that stands for an Envoy. It has routes to the cluster "old" and for its own port, and has just been sent the cluster "new" for
// a change of both. A body here is a name and a version, so the version names the cluster.
func switching(t *testing.T) (*rig, *client) {
	t.Helper()
	r := newEnvoyRig(t)
	r.cache.Set("w", resource.Set{cds: set(cds, "old=1"), rds: set(rds, "own=1", "to=old")})
	c := r.open(t, "w")
	c.subscribe(cds)
	c.expect("Cluster old=1")
	c.subscribe(rds, "own", "to")
	c.expect("RouteConfiguration own=1 to=old")
	c.silent()
	r.cache.Set("w", resource.Set{cds: set(cds, "new=1"), rds: set(rds, "own=2", "to=new")})
	c.expectNoAck("Cluster new=1")
	return r, c
}

func TestARouteWaitsForItsClusterAndARemovalForTheRoute(t *testing.T) {
	r, c := switching(t)
	warm := c.last
	c.expect("RouteConfiguration own=2")
	c.silent()
	equal(t, "being settled", r.cache.Settled("w"), false)
	c.last = warm
	c.ack()
	c.expectNoAck("RouteConfiguration to=new")
	switched := c.last
	c.silent()
	c.last = switched
	c.ack()
	c.expect("Cluster -old")
}

func TestRouteChangesAreMergedWhileEnvoyLoadsOne(t *testing.T) {
	r := newEnvoyRig(t)
	r.cache.Set("w", resource.Set{rds: set(rds, "hosts=1")})
	c := r.open(t, "w")
	c.subscribe(rds, "hosts")
	c.expectNoAck("RouteConfiguration hosts=1")
	loading := c.last
	for _, next := range []string{"hosts=2", "hosts=3"} {
		r.cache.Set("w", resource.Set{rds: set(rds, next)})
		c.silent()
	}
	c.last = loading
	c.ack()
	c.expect("RouteConfiguration hosts=3")
}

func TestAWarmingListenerGetsItsRoutesBeforeItsNextVersion(t *testing.T) {
	r := newEnvoyRig(t)
	routes := set(rds, "a=1", "b=1")
	r.cache.Set("w", resource.Set{lds: set(lds, "in=1"), rds: routes})
	c := r.open(t, "w")
	c.subscribe(rds, "a")
	c.expectNoAck("RouteConfiguration a=1")
	c.subscribe(lds)
	c.expectNoAck("Listener in=1")
	warming := c.last
	r.cache.Set("w", resource.Set{lds: set(lds, "in=2"), rds: routes})
	c.subscribe(rds, "b")
	c.silent()
	c.last = warming
	c.ack()
	c.expect("RouteConfiguration b=1", "Listener in=2")
}

func TestAClusterThatStaysColdDelaysARouteOnly(t *testing.T) {
	r, c := switching(t)
	c.expect("RouteConfiguration own=2")
	c.silent()
	r.clock.Advance(patience)
	// The request makes the server look at the time, also if it had not set its timer yet.
	c.subscribe(cds)
	c.expect("RouteConfiguration to=new", "Cluster -old")
}

func TestClustersThatKeepComingDelayARouteOnlyOnce(t *testing.T) {
	r, c := switching(t)
	c.expect("RouteConfiguration own=2")
	c.silent()
	r.clock.Advance(patience - time.Second)
	r.cache.Set("w", resource.Set{cds: set(cds, "new=1", "newer=1"), rds: set(rds, "own=2", "to=newer")})
	c.expectNoAck("Cluster newer=1")
	c.silent()
	r.clock.Advance(time.Second)
	c.subscribe(cds)
	c.expect("RouteConfiguration to=newer", "Cluster -old")
}

func TestAClusterStaysUntilAnEnvoyThatReconnectsHasItsRoutes(t *testing.T) {
	r := newEnvoyRig(t)
	r.cache.Set("w", resource.Set{cds: set(cds, "new=1"), rds: set(rds, "to=new")})
	c := r.open(t, "w")
	c.send(&discovery.DeltaDiscoveryRequest{TypeUrl: cds, InitialResourceVersions: map[string]string{"old": "1"}})
	c.expect("Cluster new=1")
	c.silent()
	c.send(&discovery.DeltaDiscoveryRequest{TypeUrl: rds, ResourceNamesSubscribe: []string{"to"}, InitialResourceVersions: map[string]string{"to": "old"}})
	c.expect("RouteConfiguration to=new", "Cluster -old")
}

func TestAnAuthorizerStaysForTheChecksInFlight(t *testing.T) {
	const authorizer = resource.AuthorizerPrefix + "opa"
	r := newEnvoyRig(t)
	r.cache.Set("w", resource.Set{cds: set(cds, authorizer+"=1", "old=1")})
	c := r.open(t, "w")
	c.subscribe(cds)
	c.expect("Cluster " + authorizer + "=1 old=1")
	r.cache.Set("w", resource.Set{})
	c.expect("Cluster -old")
	c.silent()
	r.clock.Advance(patience)
	c.subscribe(cds)
	c.expect("Cluster -" + authorizer)
}

func TestAnEnvoyGetsSecretsOneByOne(t *testing.T) {
	r := newEnvoyRig(t)
	r.cache.Set("w", resource.Set{sds: set(sds, "default=1", "trust=1")})
	c := r.open(t, "w")
	c.subscribe(sds, "default", "trust")
	c.expect("Secret default=1", "Secret trust=1")
}
