package xds

import (
	"errors"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// Every resource that carries a port's authorization is a guard, and Envoy accepts the replacements.
func TestClosedGuardsAdmitNobody(t *testing.T) {
	for _, target := range []string{"web", "gate"} {
		t.Run(target, func(t *testing.T) {
			g := startGuarded(t, target)
			client, url := g.callers[anyCaller].http, "https://"+g.address+"/"
			eventually(t, "an open port", expect(client, "GET", url, 200, ""))
			g.envoy.MayReject = true
			closeAll := func(typeURL string) {
				for _, r := range g.envoy.Adapted()[typeURL] {
					g.envoy.Reject(r.Name, r.Version, model.Nack{TypeURL: typeURL})
				}
			}
			closeAll(resource.RouteType)
			eventually(t, "closed routes", expect(client, "GET", url, 503, "this port is closed"))
			for _, typeURL := range []string{resource.SecretType, resource.ListenerType} {
				eventually(t, "the replacements", g.envoy.Settled)
				g.envoy.Reopen()
				eventually(t, "an open port", expect(client, "GET", url, 200, ""))
				closeAll(typeURL)
				eventually(t, "no connection without "+typeURL, func() error {
					client.CloseIdleConnections()
					if _, err := call(client, "GET", url, ""); err == nil {
						return errors.New("a request is answered")
					}
					return nil
				})
			}
		})
	}
}
