package oidc

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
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
		if keys, err := fetchKeys(t.Context(), jwt.Source{URL: i.server.URL + policy.DiscoveryPath, Roots: i.roots()}, nil); keys.Has("k1") != found || (err == nil) != found {
			t.Errorf("jwks_uri %q: %v", uri, err)
		}
	}
}

func TestKeysComeFromTheMesh(t *testing.T) {
	const dex = "http://dex.auth.svc.cluster.local"
	i := newIssuer(t)
	routes := http.NewServeMux()
	routes.HandleFunc("/keys", i.publish)
	routes.Handle("/moved", http.RedirectHandler(dex+"/keys", http.StatusFound))
	routes.HandleFunc(policy.DiscoveryPath, func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintf(w, `{"jwks_uri": %q}`, dex+"/keys") })
	i.answer = routes.ServeHTTP
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("X-Forwarded-Proto") == "http" {
			routes.ServeHTTP(w, r)
		}
	}))
	defer service.Close()
	mesh := func(_ context.Context, address string) (net.Conn, error) {
		if address != "dex.auth.svc.cluster.local:80" {
			t.Errorf("the mesh is asked for %s", address)
		}
		return net.Dial("tcp", service.Listener.Addr().String())
	}
	for from, found := range map[string]bool{dex + "/keys": true, dex + policy.DiscoveryPath: true, dex + "/moved": false, i.server.URL + policy.DiscoveryPath: false} {
		if keys, err := fetchKeys(t.Context(), jwt.Source{URL: from, Roots: i.roots()}, mesh); keys.Has("k1") != found || (err == nil) != found {
			t.Errorf("%s: %v", from, err)
		}
	}
}
