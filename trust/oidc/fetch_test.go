package oidc

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/trust/jwt"
)

func TestKeysAreFoundByDiscovery(t *testing.T) {
	i := newIssuer(t)
	for uri, found := range map[string]bool{i.server.URL + "/keys": true, "http://" + i.server.Listener.Addr().String() + "/keys": false, "": false} {
		i.mu.Lock()
		i.answer = func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/keys" {
				i.publish(w, r)
			} else {
				_, _ = fmt.Fprintf(w, `{"jwks_uri": %q}`, uri)
			}
		}
		i.mu.Unlock()
		if keys, err := fetchKeys(t.Context(), jwt.Source{URL: i.server.URL + policy.DiscoveryPath, Roots: i.roots()}); keys.Has("k1") != found || (err == nil) != found {
			t.Errorf("jwks_uri %q: %v", uri, err)
		}
	}
}
