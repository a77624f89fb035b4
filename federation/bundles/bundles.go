// Package bundles owns what nodes publish without authentication: each member's SPIFFE bundle and OpenID discovery documents.
package bundles

import (
	"fmt"
	"net/http"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/state"
	"github.com/hanse-mesh/hanse/trust/bundle"
	"github.com/hanse-mesh/hanse/trust/svid"
)

// Handler serves a member's documents under /CLUSTER, and the federation's own bundle, which verifies an https_spiffe endpoint, at /. Members have paths and
// not ports of their own, so that a new member needs no change of nodes or firewalls.
func Handler(view func() *state.View) http.Handler {
	mux := http.NewServeMux()
	handle := func(pattern string, encode func(*http.Request, model.Bundle) ([]byte, error)) {
		mux.HandleFunc("GET "+pattern, func(w http.ResponseWriter, r *http.Request) {
			b, code := lookUp(view(), model.ClusterName(r.PathValue("cluster")))
			if code != http.StatusOK {
				http.Error(w, http.StatusText(code)+": this node has no such bundle", code)
				return
			}
			body, err := encode(r, b)
			if err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
				return
			}
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Cache-Control", fmt.Sprint("max-age=", svid.RefreshHint.Seconds()))
			_, _ = w.Write(body)
		})
	}
	for _, pattern := range []string{"/{$}", "/{cluster}"} {
		handle(pattern, func(_ *http.Request, b model.Bundle) ([]byte, error) { return svid.MarshalBundle(b) })
	}
	for _, path := range []string{svid.DiscoveryPath, svid.KeysPath} {
		handle("/{cluster}/"+path, func(r *http.Request, b model.Bundle) ([]byte, error) {
			// A verifier requests the issuer's own URL, so nodes need no setting that must agree with the agent's.
			documents, err := svid.OIDCDocuments("https://"+r.Host+"/"+r.PathValue("cluster"), b)
			return documents[path], err
		})
	}
	return mux
}

// lookUp returns the bundle of a member, or that of the federation for an empty name, with an HTTP status.
func lookUp(v *state.View, name model.ClusterName) (model.Bundle, int) {
	member, isMember := v.Clusters[name]
	switch {
	case v.Federation == "":
		return model.Bundle{}, http.StatusServiceUnavailable
	case name == "":
		return model.Bundle{TrustDomain: v.Federation, Roots: [][]byte{v.Root}}, http.StatusOK
	case !isMember:
		return model.Bundle{}, http.StatusNotFound
	}
	b, err := bundle.Parse(v.Bundles[member.TrustDomain])
	if err != nil {
		// The member's agent has not announced one yet.
		return b, http.StatusServiceUnavailable
	}
	return b, http.StatusOK
}
