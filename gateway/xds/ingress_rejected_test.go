package xds

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	routev3 "github.com/envoyproxy/go-control-plane/envoy/config/route/v3"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/conf"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

var triedHosts = flag.Int("tried-hosts", 20, "the number of valid hosts beside one whose routes Envoy rejects")

// startGuardedEdge has valid hosts with each kind of filter, z.example, and a policy that denies 127.0.0.2.
func startGuardedEdge(t *testing.T) *edge {
	denial := edgePolicy("AuthorizationPolicy", "action: Deny, rules: [{from: [{addresses: [127.0.0.2]}]}]")
	const filters = "limit-rps: '9999', proxy-body-size: 1k, auth-url: 'http://next.shop.svc', enable-cors: 'true'"
	e := startEdge(t, gatewayWith("", plainListener), denial)
	e.envoy.MayReject = true
	all := []string{ingressObject("z.example", "", "", "Prefix / cart")}
	for i := range *triedHosts {
		all = append(all, ingressObject(fmt.Sprintf("h%d.example", i), filters, "", "Prefix / cart"))
	}
	e.serveIngresses(all...)
	e.want(e.get, visit{host: "h0.example"}, "200 cart")
	e.want(e.get, visit{host: "h0.example", from: "127.0.0.2"}, "403")
	return e
}

// changeRoutes gives Envoy a changed route configuration, past all validation.
func (e *edge) changeRoutes(change func(*routev3.RouteConfiguration)) {
	set := generate(e.T, snapshot.Build(e.in), "edge")
	var config routev3.RouteConfiguration
	suite.Must(e.T, set[resource.RouteType][0].Body.UnmarshalTo(&config))
	change(&config)
	set[resource.RouteType] = []*resource.Resource{resource.Encode(config.GetName(), &config)}
	set[resource.SecretType] = append(slices.Clip(set[resource.SecretType]), e.secrets[""])
	e.envoy.Set(set)
}

func TestARejectedRouteClosesOnlyItsHost(t *testing.T) {
	e := startGuardedEdge(t)
	e.changeRoutes(func(config *routev3.RouteConfiguration) {
		config.ResponseHeadersToAdd = append(config.ResponseHeadersToAdd, conf.SetHeader("x-version", "2"))
		for _, host := range config.GetVirtualHosts() {
			if host.GetName() == "z.example" {
				host.Routes[0].RequestHeadersToRemove = []string{":path"}
			}
		}
	})
	eventually(t, "the update of another host", func() error {
		got := e.whole(visit{host: "h0.example"})
		if !strings.Contains(got, "200 OK") {
			t.Fatal(got)
		}
		return suite.Expect(strings.Contains(got, "X-Version: 2"), "%s", got)
	})
	e.want(e.get, visit{host: "z.example"}, "503", "rejected the routes")
	e.want(e.get, visit{host: "h0.example", from: "127.0.0.2"}, "403")
	if closed := e.envoy.Closures(); len(closed) != 1 || !strings.Contains(closed[0].Reason, "z.example get 503") {
		t.Errorf("reported: %v", closed)
	}
	e.apply()
	e.want(e.get, visit{host: "z.example"}, "200 cart")
}

func TestARejectionOutsideAllHostsClosesAGuardedPort(t *testing.T) {
	e := startGuardedEdge(t)
	e.changeRoutes(func(config *routev3.RouteConfiguration) { config.RequestHeadersToRemove = []string{":path"} })
	e.want(e.get, visit{host: "h0.example"}, "503", "this port is closed")
	if closed := e.envoy.Closures(); len(closed) != 1 || !strings.Contains(closed[0].Reason, "cannot be enforced") {
		t.Errorf("reported: %v", closed)
	}
	e.apply()
	e.want(e.get, visit{host: "h0.example"}, "200 cart")
}
