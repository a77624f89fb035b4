package registry

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/svid"
)

// reservedCertificates is the part of a workload's certificates that its application cannot use, so that the proxy can still renew.
const reservedCertificates = 16

// SVIDs is the site's SVIDService: it issues what proxies pass on to their applications.
type SVIDs struct {
	hansev1.UnimplementedSVIDServiceServer
	site   *Site
	issuer string
	keys   func() svid.Keys
	// signing limits RSA signatures to one core, however many tokens applications request.
	signing sync.Mutex
	trusted atomic.Pointer[trustedBundles]
}

// trustedBundles is one version of the bundles and revocation lists that WatchBundles sends.
type trustedBundles struct {
	bundles []model.Bundle
	crls    [][]byte
	// encoded is lazy, because most sites have no watcher. It is nil before the first SetBundles.
	encoded  func() *hansev1.WatchBundlesResponse
	replaced chan struct{}
}

// NewSVIDs returns the service of a site. The issuer of JWT-SVIDs may be empty.
func NewSVIDs(site *Site, issuer string, keys func() svid.Keys) *SVIDs {
	v := &SVIDs{site: site, issuer: issuer, keys: keys}
	v.trusted.Store(&trustedBundles{replaced: make(chan struct{})})
	return v
}

// Register offers the SVIDService.
func (v *SVIDs) Register(r grpc.ServiceRegistrar) { hansev1.RegisterSVIDServiceServer(r, v) }

// SetBundles replaces what the site trusts.
func (v *SVIDs) SetBundles(bundles []model.Bundle, crls [][]byte) {
	if held := v.trusted.Load(); reflect.DeepEqual(held.bundles, bundles) && reflect.DeepEqual(held.crls, crls) {
		return
	}
	encoded := sync.OnceValue(func() *hansev1.WatchBundlesResponse {
		out := &hansev1.WatchBundlesResponse{Bundles: map[string][]byte{}, Crls: crls}
		for _, b := range bundles {
			if text, err := svid.MarshalBundle(b); err != nil {
				v.site.cfg.Logger.Warn("a bundle is not given to applications", "trust_domain", b.TrustDomain, "error", err)
			} else {
				out.Bundles[b.TrustDomain] = text
			}
		}
		return out
	})
	close(v.trusted.Swap(&trustedBundles{bundles, crls, encoded, make(chan struct{})}).replaced)
}

// WatchBundles streams the site's bundles. A revocation changes the CRLs, and so ends the stream of the revoked workload.
func (v *SVIDs) WatchBundles(_ *hansev1.WatchBundlesRequest, stream hansev1.SVIDService_WatchBundlesServer) error {
	for {
		t := v.trusted.Load()
		if _, err := v.caller(stream.Context()); err != nil {
			return err
		}
		if t.encoded != nil {
			if err := stream.Send(t.encoded()); err != nil {
				return err
			}
		}
		select {
		case <-t.replaced:
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
	}
}

// caller authenticates a request. It checks the expiry because a connection can outlast its certificate.
func (v *SVIDs) caller(ctx context.Context) (peer, error) {
	s := v.site
	who, err := s.peer(ctx)
	if err != nil {
		return peer{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	e, err := s.holder(who)
	if err != nil {
		return peer{}, err
	}
	if !who.certificate.NotAfter.After(s.cfg.Clock.Now()) || who.spiffeID != e.spiffeID(s.cfg.TrustDomain) || who.generation != e.Generation {
		return peer{}, status.Errorf(codes.Unauthenticated, "the certificate of workload %q has expired, or is from an earlier enrollment", who.id)
	}
	return who, nil
}

// SignJWT issues a JWT-SVID with the caller's identity.
func (v *SVIDs) SignJWT(ctx context.Context, req *hansev1.SignJWTRequest) (*hansev1.SignJWTResponse, error) {
	who, err := v.caller(ctx)
	if err != nil {
		return nil, err
	}
	if err := svid.CheckAudiences(req.GetAudiences()); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	v.signing.Lock()
	defer v.signing.Unlock()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	token, err := v.keys().Sign(v.issuer, who.spiffeID, req.GetAudiences(), v.site.cfg.Clock.Now())
	if err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	return &hansev1.SignJWTResponse{Token: token}, nil
}

// SignX509 issues the application's certificate. It expires with the caller's, so that only Renew, which detects a copied key, extends an identity.
func (v *SVIDs) SignX509(ctx context.Context, req *hansev1.SignX509Request) (*hansev1.SignX509Response, error) {
	s := v.site
	who, err := v.caller(ctx)
	if err != nil {
		return nil, err
	}
	if _, err := readCSR(req.GetCsr()); err != nil {
		return nil, err
	}
	wanted := model.WorkloadCertificate{Workload: who.id, SPIFFEID: who.spiffeID, Generation: who.generation, Application: true}
	// The caller's certificate may be from a compromised CA, and then have any expiry.
	chain, c, err := s.cfg.Signer.Issue(req.GetCsr(), wanted, min(s.cfg.SVIDTTL, who.certificate.NotAfter.Sub(s.cfg.Clock.Now())))
	if err != nil {
		return nil, status.Errorf(codes.Unavailable, "the cluster's CA cannot sign now: %v", err)
	}
	if err := s.listApplication(who, c); err != nil {
		return nil, err
	}
	if err := s.saveRecent(who.id, s.cfg.Standby); err != nil {
		// As in Renew, a full disk must not let certificates expire.
		s.cfg.Logger.Error("an application's certificate is not on disk yet", "workload", who.id, "error", err)
	}
	return &hansev1.SignX509Response{Certificates: chain}, nil
}

// listApplication adds a certificate to the caller's enrolment, so that a revocation covers it. It fails if the workload was revoked during the signing.
func (s *Site) listApplication(who peer, c model.WorkloadCertificate) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, err := s.holder(who)
	if err != nil {
		return err
	}
	if n := len(e.unexpired(s.cfg.Clock.Now())); n >= model.MaxWorkloadCertificates-reservedCertificates {
		return status.Errorf(codes.ResourceExhausted, "workload %q has %d unexpired certificates: keep the proxy's --data-dir across restarts", who.id, n)
	}
	s.list(e, certificate{Serial: c.Serial, NotAfter: c.NotAfter})
	return nil
}
