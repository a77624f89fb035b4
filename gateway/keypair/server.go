package keypair

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/authz"
	"github.com/hanse-mesh/hanse/trust/identity"
)

const (
	keysPath = "/v1/keys"
	// pollTime is the longest time for which a request waits for a change.
	pollTime = 20 * time.Second
)

// Bundle holds the certificates that a Gateway may use, by NAMESPACE/NAME. One without a usable pair is nil.
type Bundle map[string]*PEM

// Server gives each identity of its trust domain the Bundle that is set for it. A request has no parameter by which to ask for another.
type Server struct {
	identity *identity.Source

	mu      sync.Mutex
	bundles map[model.ServiceKey]Bundle
	// changed is closed and replaced with the bundles.
	changed chan struct{}
}

// NewServer returns a Server without bundles.
func NewServer(id *identity.Source) *Server {
	return &Server{identity: id, changed: make(chan struct{})}
}

// Set replaces all bundles. The keys are service accounts.
func (s *Server) Set(bundles map[model.ServiceKey]Bundle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.changed)
	s.bundles, s.changed = bundles, make(chan struct{})
}

// Serve accepts mutual TLS until ctx ends.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+keysPath, s.poll)
	return process.ServeHTTP(ctx, identity.Listen(l, s.identity.ServerTLS(identity.ServerOptions{RequireClient: true})), mux, func(h *http.Server) {
		h.BaseContext = func(net.Listener) context.Context { return ctx }
	})
}

// poll responds as soon as the client's bundle differs from the one that it has.
func (s *Server) poll(w http.ResponseWriter, r *http.Request) {
	// The certificate may have expired since the handshake.
	id, err := s.identity.VerifyState(*r.TLS)
	_, namespace, account, _ := authz.SplitWorkloadID(id.String())
	ctx, cancel := context.WithTimeout(r.Context(), pollTime)
	defer cancel()
	for ctx.Err() == nil {
		s.mu.Lock()
		bundle, changed := s.bundles[model.ServiceKey{Namespace: namespace, Name: account}], s.changed
		s.mu.Unlock()
		if err != nil || !id.MemberOf(s.identity.ID().TrustDomain()) || bundle == nil {
			http.Error(w, "no Gateway has the identity "+id.String(), http.StatusForbidden)
			return
		}
		body, _ := json.Marshal(bundle) // Its types always encode.
		if version := fmt.Sprintf(`"%x"`, sha256.Sum256(body)); version != r.Header.Get("If-None-Match") {
			w.Header().Set("ETag", version)
			_, _ = w.Write(body)
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	w.WriteHeader(http.StatusNotModified)
}
