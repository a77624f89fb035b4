package meter

import (
	"fmt"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

func TestResultsAreByPortAndPlace(t *testing.T) {
	e := newEnvoy()
	e.call("p_80_cart_shop", LocalZone("eu", "rack.1"), 500, 0)
	e.call("p_80_cart_shop", LocalZone("eu", "rack.2"), 200, 0)
	e.call("p_80_cart_shop|@local", Zone("us"), 403, 0)
	e.call("p_80_cart_shop|us", Zone("us"), 500, 0)
	e.call("p_81_cart_shop|+h2", Zone("us"), 200, 0)
	d, got := e.read(&Meter{}), ""
	for _, r := range d.Results {
		got += fmt.Sprintf("%s:%d %v %s/%s %d %d %d\n", r.Service.Path(), r.Port, r.Ordinary, r.Cluster, r.Zone, r.Requests, r.Failed, r.Rejected)
	}
	want := `shop/cart:80 false eu/rack.1 1 1 0
shop/cart:80 false eu/rack.2 1 0 0
shop/cart:80 true us/ 1 0 1
shop/cart:81 false us/ 1 0 0
`
	if got != want || len(d.Calls) != 2 || d.Calls[0].ServingCluster != "eu" || d.Calls[0].Requests != 2 {
		t.Errorf("got\n%swant\n%ssums: %+v", got, want, d.Calls)
	}
}

func TestResponsesThatBreakOffFailInTheirPlace(t *testing.T) {
	const stat, sni = "p_80_cart_shop", "p.80.cart.shop.svc.clusterset.local"
	e := newEnvoy()
	for _, zone := range []string{LocalZone("eu", "a"), LocalZone("eu", "b"), Zone("us")} {
		for range 20 {
			e.call(stat, zone, 200, 0)
		}
	}
	e.latencies["cluster."+stat+".zone.eu-a."+LocalZone("eu", "b")+".upstream_rq_time"] = model.Latency{}
	for cluster, n := range map[string]uint64{"eu": 20, "us": 3} {
		e.numbers[outcomePrefix+"out;http;"+sni+";"+sni+";200;;UR;;spiffe://"+cluster+".example.test/ns/shop/sa/cart;;upstream_reset_after_response_started{remote_reset}"] = n
	}
	got := ""
	for _, r := range e.read(&Meter{}).Results {
		got += fmt.Sprintf("%s/%s %d of %d; ", r.Cluster, r.Zone, r.Failed, r.Requests)
	}
	if got != "eu/a 0 of 20; eu/b 20 of 20; us/ 3 of 20; " {
		t.Error(got)
	}
}
