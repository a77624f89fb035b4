package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/subtle"
	"crypto/tls"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/token"
)

// unfounded is the node name under which a rollCall responds, so that a running federation does not take it for its first node.
const unfounded = "unfounded"

// rollCall is the node service of a first node that has not founded yet. It admits nobody, and records which peers ask to join.
type rollCall struct {
	hansev1.UnimplementedNodeServiceServer
	seed  seed
	clock clock.Clock

	mu sync.Mutex
	// asked has the time of the last request with each token.
	asked map[string]time.Time
}

func newRollCall(s seed, c clock.Clock) *rollCall {
	return &rollCall{seed: s, clock: c, asked: map[string]time.Time{}}
}

// serve responds until ctx ends, with a certificate that the peers' tokens accept. It closes l.
func (r *rollCall) serve(ctx context.Context, l net.Listener, issuing *ca.Authority) error {
	defer func() { _ = l.Close() }()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	chain, err := issuing.Issue(ca.LeafRequest{
		PublicKey: key.Public(), SPIFFEID: model.NodeID(issuing.TrustDomain(), unfounded), CommonName: unfounded, TTL: model.NodeTTL, Now: r.clock.Now(),
	})
	if err != nil {
		return err
	}
	config := &tls.Config{MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{{Certificate: chain, PrivateKey: key}}}
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		// Raft would take the alert for an unknown protocol as a sign of another Raft group.
		if !slices.Contains(hello.SupportedProtos, "h2") {
			return nil, errors.New("only gRPC is served")
		}
		return nil, nil
	}
	return rpc.NewServer(config, rpc.Starting, func(s grpc.ServiceRegistrar) { hansev1.RegisterNodeServiceServer(s, r) }).Serve(ctx, l)
}

// GetProgress returns the command version, which a node reads before it joins.
func (r *rollCall) GetProgress(context.Context, *hansev1.GetProgressRequest) (*hansev1.GetProgressResponse, error) {
	return &hansev1.GetProgressResponse{Node: unfounded, CommandVersion: model.CurrentVersion}, nil
}

// JoinNode records a request with one of the seed's tokens. Every caller is told to try again, because its token may be valid at another node.
func (r *rollCall) JoinNode(_ context.Context, req *hansev1.JoinNodeRequest) (*hansev1.JoinNodeResponse, error) {
	if slices.ContainsFunc(r.seed.Founding.NodeTokens, func(t FoundingToken) bool {
		return t.ID == req.GetTokenId() && subtle.ConstantTimeCompare(t.SecretHash, token.Hash(req.GetSecret())) == 1
	}) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.asked[req.GetTokenId()] = r.clock.Now()
	}
	return nil, status.Error(codes.Unavailable, "the first node creates the federation once all rendered nodes ask to join")
}

// waitsFor names the peers that have not asked recently; it is empty if all have. An older request does not count, because that peer may have joined
// elsewhere since. The limit lets a peer try each of its token's addresses once.
func (r *rollCall) waitsFor() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	peers := r.seed.Guard.Peers
	since := r.clock.Now().Add(-time.Duration(len(peers)+2) * rpc.CallTimeout)
	var missing []string
	for _, p := range peers {
		if r.asked[p.Token].Before(since) {
			missing = append(missing, p.Name)
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return "waiting for the nodes " + strings.Join(missing, ", ") + " to ask to join, which shows that the federation does not exist yet"
}
