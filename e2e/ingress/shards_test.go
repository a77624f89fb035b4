//go:build e2e

package ingress

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// TestAShardedEnvoyIsAdoptedWithoutAFailure upgrades the proxy of an ingress whose routes release 0.4.0 has sharded.
func TestAShardedEnvoyIsAdoptedWithoutAFailure(t *testing.T) {
	f, ctx := suite.Federation(t, "ingress.test"), t.Context()
	released := filepath.Join(t.TempDir(), "hanse")
	_, err := suite.BuildCommit(ctx, suite.Release040, released)
	must(t, err)
	eu := f.NewSite("eu")
	must(t, f.RaiseNodes(ctx, f.NewNode("node", "eu")))
	must(t, f.Join(ctx, eu))
	must(t, f.RaiseWorkloads(ctx, f.Define(&local.Workload{Name: "cart", Site: "eu", Namespace: "shop", Service: "cart"})))
	must(t, f.Apply(ctx, hundredRoutes(16)))
	in, err := f.Using(released).RaiseEntrance(ctx, eu, "[{backendRefs: [{name: cart, port: 8080}]}]")
	must(t, err)
	admin := suite.Socket(f.Data(in.Name)+"/envoy", suite.Timeout)
	hasStat := func(name string, value int) error {
		got, err := suite.Get(ctx, admin, "http://envoy/stats?filter="+name)
		return suite.Expect(strings.Contains(got, fmt.Sprintf("%s: %d", name, value)), "%s, %v", got, err)
	}
	suite.Until(t, func() error { return hasStat("active_scopes", 33) })

	// Each client keeps one connection. Half of them use it again only after the upgrade.
	clients := make([]*http.Client, 40)
	request := func(clients []*http.Client) {
		for _, client := range clients {
			_, err := suite.Get(ctx, client, "http://"+in.Address)
			must(t, err)
		}
	}
	for i := range clients {
		clients[i] = &http.Client{Transport: &http.Transport{}}
	}
	_, err = f.Run(ctx, "wait")
	must(t, err)
	request(clients)
	f.Processes.KillOnly(in.Name)
	flags := []string{"--ingress", "shop/public", "--ingress-bind", "127.0.0.1", "--locality", "eu/eu-a"}
	must(t, f.StartProxy(in.Name, in.Health, "", flags...))
	suite.Until(t, func() error {
		request(clients[:len(clients)/2])
		return hasStat("listener_modified", 1)
	})
	must(t, f.Apply(ctx, hundredRoutes(1)))
	_, err = f.Run(ctx, "wait")
	must(t, err)
	request(append(clients, http.DefaultClient))
}

// hundredRoutes returns HTTPRoutes with some host names each.
func hundredRoutes(hosts int) string {
	var out strings.Builder
	for n := range 100 {
		var names []string
		for h := range hosts {
			names = append(names, fmt.Sprintf("site-%d.team-%d.example", h, n))
		}
		fmt.Fprintf(&out, "---\n{kind: HTTPRoute, name: team-%d, spec: {%s, hostnames: [%s], rules: [{backendRefs: [{name: cart, port: 8080}]}]}}\n", n, parent, strings.Join(names, ", "))
	}
	return out.String()
}
