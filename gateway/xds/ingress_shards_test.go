package xds

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// shardedTests holds the tests whose ingress shards its first route configurations, however small.
var shardedTests sync.Map

// sharded does to a set what a proxy does.
func (e *edge) sharded(set Resources) Resources {
	if _, ok := shardedTests.Load(e.T); !ok {
		return set
	}
	for _, r := range set[RouteType] {
		e.shards.Running = fmt.Appendf(e.shards.Running, "%q %q", routesOfShard(r.Name, 0), routesOfShard(r.Name, unsharded))
	}
	set = ForEnvoy(set, minorOf(e.T, findEnvoy(e.T)))
	if e.shards.Apply(set); len(set[ScopeType]) == 0 {
		e.Fatal("nothing is sharded")
	}
	return set
}

func TestShardsChangeNoResponse(t *testing.T) {
	findEnvoy(t)
	for name, test := range map[string]func(*testing.T){
		"routes": TestIngressRoutes, "balancers": TestIngressTrustsOnlyItsBalancers, "policies": TestIngressPolicies,
		"websockets": TestIngressChangesKeepWebsockets, "reroute": TestIngressReadsVouchedHeaders,
	} {
		t.Run(name, func(t *testing.T) {
			shardedTests.Store(t, true)
			test(t)
		})
	}
}

func hostsRoute(name, backend string, hosts ...string) string {
	return edgeRoute("HTTPRoute", name, "", "hostnames: ['"+strings.Join(hosts, "', '")+"'], rules: [{backendRefs: [{name: "+backend+", port: 80}]}]")
}

// startShardedEdge returns an ingress with hosts in all shards, whose names have every permitted character.
func startShardedEdge(t *testing.T) (*edge, []string) {
	shardedTests.Store(t, true)
	documents := []string{gatewayWith("", plainListener), hostsRoute("rest", "next", "*.example")}
	var hosts []string
	for i, c := range strings.Repeat("abcdefghijklmnopqrstuvwxyz", 5) {
		hosts = append(hosts, fmt.Sprintf("%c-%d.example", c, i))
		documents = append(documents, hostsRoute(fmt.Sprint("site-", i), "cart", hosts[i]))
	}
	e := startEdge(t, documents...)
	e.want(e.get, visit{host: hosts[0]}, "200 cart")
	return e, hosts
}

func TestShardsFindEveryHost(t *testing.T) {
	e, hosts := startShardedEdge(t)
	for _, host := range hosts {
		for spelling, want := range map[string]string{
			host: "200 cart", strings.ToUpper(host) + ".:8071": "200 cart", "www." + host: "200 next", host + "_": "404 hanse: no route",
		} {
			if got := e.get(visit{host: spelling, headers: []string{scopeHeader + ": forged"}}); !strings.HasPrefix(got, want) {
				t.Errorf("%s: got %q, want %q", spelling, got, want)
			}
		}
	}
	if got := e.want(e.get, visit{host: hosts[0], path: "/headers"}, "X-Real-Ip"); strings.Contains(strings.ToLower(got), scopeHeader) {
		t.Errorf("the application got the scope key:\n%s", got)
	}

	// A replaced listener shares the scopes that are loaded.
	e.apply(gatewayWith("clients: {trustedAddresses: [127.0.0.2], proxyProtocol: true}", plainListener))
	e.want(e.get, visit{host: hosts[1], from: "127.0.0.2", proxied: "192.0.2.1"}, "200 cart")
}

func TestShardsMergeForARateLimitWithoutAFailure(t *testing.T) {
	e, hosts := startShardedEdge(t)
	conn, err := e.dial(visit{})
	suite.Must(t, err)
	const limit = 300
	e.apply(edgePolicy("RateLimit", fmt.Sprintf("limits: [{per: Workload, requests: %d, every: 24h}]", limit)))
	sent := 0
	status := func() int {
		sent++
		response, err := visit{host: hosts[sent%len(hosts)]}.send(conn)
		suite.Must(t, err)
		_, err = io.Copy(io.Discard, response.Body)
		suite.Must(t, err, response.Body.Close())
		suite.Must(t, suite.Expect(response.StatusCode == http.StatusOK || response.StatusCode == http.StatusTooManyRequests, "status %d", response.StatusCode))
		return response.StatusCode
	}
	for status() == http.StatusOK {
	}
	for range hosts {
		if status() == http.StatusOK {
			t.Fatal("a host has a bucket of its own")
		}
	}
}

func TestALimitBehindAnAuthorizerPreventsShards(t *testing.T) {
	late := lateLimits("edge", snapshot.Limits{Trial: []snapshot.Limit{{Requests: 1, Burst: 1, Every: 1000}}})
	if divide(pack(&routev3.RouteConfiguration{TypedPerFilterConfig: chained(nil, askFilter, late)}).GetValue()) != nil {
		t.Error("each shard has its own bucket")
	}
}

// tableOf returns a set with a listener, and a route configuration of numbered hosts of the usual size.
func tableOf(hosts int, domain string) Resources {
	const name = IngressPrefix + "80"
	c := &routev3.RouteConfiguration{Name: name}
	for i := range hosts {
		c.VirtualHosts = append(c.VirtualHosts, &routev3.VirtualHost{Domains: []string{fmt.Sprintf(domain, i)}, RetryPolicy: callRetry, Routes: callRoutes("cart")[1:]})
	}
	return Resources{RouteType: {resource(name, c)}, ListenerType: {outboundListener(name, address{}, 0, managerFilter(edgeManager(name, true)))}}
}

func TestShardsLeaveARunningEnvoyItsListeners(t *testing.T) {
	const exact, wildcard = "site-%d.example", "*.site-%d.example"
	plain := tableOf(0, exact)[ListenerType][0].Version
	for name, c := range map[string]struct {
		running     []byte
		first, then Resources
		routes      int
	}{
		"large at first":      {nil, tableOf(1000, exact), tableOf(1, exact), routeShards + 1},
		"large later":         {nil, tableOf(1, exact), tableOf(1000, exact), 1},
		"wildcards":           {nil, tableOf(1000, wildcard), tableOf(1000, exact), 1},
		"adopted, not scoped": {[]byte("{}"), tableOf(1000, exact), tableOf(1000, exact), 1},
		"adopted, sharded":    {[]byte(`"ingress|80#0" "ingress|80#32"`), tableOf(1, exact), tableOf(1, exact), routeShards + 1},
	} {
		s := Shards{Running: c.running}
		s.Apply(c.first)
		s.Apply(c.then)
		first, then := c.first[ListenerType][0].Version, c.then[ListenerType][0].Version
		if routes := len(c.then[RouteType]); routes != c.routes || first != then || (then == plain) != (routes == 1) {
			t.Errorf("%s: %d route configurations; the listener was %s, is %s, and would be %s without scopes", name, routes, first, then, plain)
		}
	}
}

func TestANewHostChangesOneSmallShard(t *testing.T) {
	var s Shards
	before, after := tableOf(3000, "site-%d.example"), tableOf(3001, "site-%d.example")
	whole := len(after[RouteType][0].Body.GetValue())
	s.Apply(before)
	s.Apply(after)
	changed := 0
	for i, r := range after[RouteType] {
		if size := len(r.Body.GetValue()); size > whole/20 {
			t.Errorf("%s has %d of %d bytes", r.Name, size, whole)
		}
		if r.Version != before[RouteType][i].Version {
			changed++
		}
	}
	if changed != 1 || !slices.EqualFunc(before[ScopeType], after[ScopeType], func(x, y *Resource) bool { return x.Version == y.Version }) {
		t.Errorf("%d shards have changed, or the scopes", changed)
	}

	removed, again := Resources{}, tableOf(3000, "site-%d.example")
	s.Apply(removed)
	s.Apply(again)
	if !slices.Equal(removed[RouteType], after[RouteType]) || find(again[RouteType], IngressPrefix+"80") == nil {
		t.Error("the shards of a removed table must stay, and not be used for a new one")
	}
}
