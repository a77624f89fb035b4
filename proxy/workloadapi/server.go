package workloadapi

import (
	"bytes"
	"context"
	"net"
	"slices"
	"time"

	"github.com/spiffe/go-spiffe/v2/proto/spiffe/workload"
	"github.com/spiffe/go-spiffe/v2/svid/jwtsvid"
	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/svid"
)

const (
	// securityHeader is required by the standard, so that a forged server-side request cannot reach the API.
	securityHeader = "workload.spiffe.io"
	maxRequest     = 128 << 10
	maxStreams     = 256
	upstreamHint   = "upstream"
)

// Serve serves the Workload API on a listener from Listen until ctx ends.
func (s *Source) Serve(ctx context.Context, l net.Listener) error {
	g := grpc.NewServer(grpc.MaxRecvMsgSize(maxRequest), grpc.MaxConcurrentStreams(maxStreams))
	workload.RegisterSpiffeWorkloadAPIServer(g, server{source: s})
	return rpc.ServeGRPC(ctx, g, l)
}

// server implements the Workload API. The calls for WIT-SVIDs are optional, and return Unimplemented.
type server struct {
	workload.UnimplementedSpiffeWorkloadAPIServer
	source *Source
}

// stateFor authorizes a request, and returns the present identity.
func (s server) stateFor(ctx context.Context) (*state, error) {
	if !slices.Equal(metadata.ValueFromIncomingContext(ctx, securityHeader), []string{"true"}) {
		return nil, status.Errorf(codes.InvalidArgument, "the request lacks the metadata %s: true", securityHeader)
	}
	var c caller
	if p, ok := peer.FromContext(ctx); ok {
		c, _ = p.Addr.(caller)
	}
	if !c.allowed {
		return nil, status.Errorf(codes.PermissionDenied, "%s has no identity: add it to the proxy's --svid-user", c)
	}
	now := s.source.current.Load()
	return now, now.check()
}

// watch sends a response for the present state, and for each later one that changes it.
func watch[R proto.Message](ctx context.Context, s server, send func(R) error, build func(*state) (R, error)) error {
	var last R
	for {
		now, err := s.stateFor(ctx)
		if err != nil {
			return err
		}
		next, err := build(now)
		if err == nil && !proto.Equal(last, next) {
			last, err = next, send(next)
		}
		if err != nil {
			return err
		}
		select {
		case <-now.replaced:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

func (s server) FetchX509SVID(_ *workload.X509SVIDRequest, stream workload.SpiffeWorkloadAPI_FetchX509SVIDServer) error {
	return watch(stream.Context(), s, stream.Send, func(now *state) (*workload.X509SVIDResponse, error) {
		if end := now.expiry(); end.Before(s.source.cfg.Clock.Now()) {
			return nil, status.Errorf(codes.Unavailable,
				"the SVID expired at %s, and the cluster's agent has not renewed it", end.Format(time.RFC3339))
		}
		roots, domain := now.roots(), now.svid.ID.TrustDomain().IDString()
		svids := now.x509SVIDs(roots[domain])
		delete(roots, domain)
		return &workload.X509SVIDResponse{Svids: svids, Crl: now.CRLs, FederatedBundles: roots}, nil
	})
}

// x509SVIDs returns the default SVID and, if its chain differs, the one for peers that trust only an upstream CA.
func (s *state) x509SVIDs(bundle []byte) []*workload.X509SVID {
	id, served, upstream := s.svid.ID.String(), concat(s.svid.Certificates), concat(s.upstream)
	out := []*workload.X509SVID{{SpiffeId: id, X509Svid: served, X509SvidKey: s.Key, Bundle: bundle}}
	// Libraries reject the whole response for one invalid SVID,
	// and a keyring of format 3 may have CAs without a key usage.
	if _, err := x509svid.ParseRaw(upstream, s.Key); err == nil && !bytes.HasPrefix(served, upstream) {
		out = append(out, &workload.X509SVID{SpiffeId: id, X509Svid: upstream, X509SvidKey: s.Key, Bundle: bundle, Hint: upstreamHint})
	}
	return out
}

func (s server) FetchX509Bundles(_ *workload.X509BundlesRequest, stream workload.SpiffeWorkloadAPI_FetchX509BundlesServer) error {
	return watch(stream.Context(), s, stream.Send, func(now *state) (*workload.X509BundlesResponse, error) {
		return &workload.X509BundlesResponse{Crl: now.CRLs, Bundles: now.roots()}, nil
	})
}

func (s server) FetchJWTBundles(_ *workload.JWTBundlesRequest, stream workload.SpiffeWorkloadAPI_FetchJWTBundlesServer) error {
	return watch(stream.Context(), s, stream.Send, func(now *state) (*workload.JWTBundlesResponse, error) {
		out := &workload.JWTBundlesResponse{Bundles: map[string][]byte{}}
		for _, b := range now.bundles.Bundles() {
			keys, err := b.JWTBundle().Marshal()
			if err != nil {
				return nil, err
			}
			out.Bundles[b.TrustDomain().IDString()] = keys
		}
		return out, nil
	})
}

func (s server) FetchJWTSVID(ctx context.Context, req *workload.JWTSVIDRequest) (*workload.JWTSVIDResponse, error) {
	now, err := s.stateFor(ctx)
	if err != nil {
		return nil, err
	}
	if err := svid.CheckAudiences(req.GetAudience()); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	id := now.svid.ID.String()
	if wanted := req.GetSpiffeId(); wanted != "" && wanted != id {
		return nil, status.Errorf(codes.PermissionDenied, "this workload's only identity is %s", id)
	}
	token, err := s.source.token(ctx, now.tokens, req.GetAudience())
	if err != nil {
		return nil, err
	}
	return &workload.JWTSVIDResponse{Svids: []*workload.JWTSVID{{SpiffeId: id, Svid: token}}}, nil
}

func (s server) ValidateJWTSVID(ctx context.Context, req *workload.ValidateJWTSVIDRequest) (*workload.ValidateJWTSVIDResponse, error) {
	now, err := s.stateFor(ctx)
	if err != nil {
		return nil, err
	}
	if req.GetAudience() == "" {
		return nil, status.Error(codes.InvalidArgument, "the audience is required")
	}
	token, err := jwtsvid.ParseAndValidate(req.GetSvid(), now.bundles, []string{req.GetAudience()})
	if err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	claims, err := structpb.NewStruct(token.Claims)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "the token's claims: %v", err)
	}
	return &workload.ValidateJWTSVIDResponse{SpiffeId: token.ID.String(), Claims: claims}, nil
}
