package registry

import (
	"bytes"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
	"google.golang.org/protobuf/types/known/timestamppb"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// renewalSpacing is the mean time between the renewals of two proxies that the renewalQueue does not hold: those that
// were not attached at the rotation, and those that only need the upstream CA's new chain.
const renewalSpacing = 5 * time.Millisecond

// maxKeyID bounds a key identifier in a proxy's report, in bytes.
const maxKeyID = 64

// FollowCA signs the revocations with the CA's present keys, and asks the proxies whose certificates are from former ones, or whose upstream chain is
// missing or expires too soon, to renew.
func (s *Site) FollowCA(formerKeyIDs [][]byte, upstreamExpiry time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if told := s.formerIssuers; len(formerKeyIDs) > 0 && (!slices.EqualFunc(formerKeyIDs, told.GetKeyIds(), bytes.Equal) || !upstreamExpiry.Equal(told.GetUpstreamExpiry().AsTime())) {
		s.formerIssuers = &hansev1.FormerIssuers{
			KeyIds: formerKeyIDs, UpstreamExpiry: timestamppb.New(upstreamExpiry), Within: durationpb.New(time.Duration(len(s.entries)) * renewalSpacing),
		}
		close(s.issuersChanged)
		s.issuersChanged = make(chan struct{})
		s.queueRenewals()
	}
	if s.revoked.Number == 0 {
		return nil
	}
	signatures, err := s.cfg.Signer.SignCRL(s.revoked.Serials())
	if err != nil || slices.EqualFunc(signatures, s.revoked.Signatures, bytes.Equal) {
		return err
	}
	return s.enforce(s.editableRevocations(), true)
}

func (s *Site) tellIssuers(stream hansev1.SiteService_AttachServer, a *attachment) error {
	s.mu.Lock()
	former := s.formerIssuers
	_, waiting := s.renewals.waiting[a.id]
	_, renewing := s.renewals.renewing[a.id]
	s.mu.Unlock()
	if former == a.formerIssuers || waiting {
		return nil
	}
	a.formerIssuers = former
	if renewing {
		former = proto.CloneOf(former)
		former.Within = nil
	}
	return stream.Send(&hansev1.AttachResponse{Message: &hansev1.AttachResponse_FormerIssuers{FormerIssuers: former}})
}

// WatchIssuers sends the former issuers, and each change of them, to a workload that does not attach. They are public,
// so any certificate of the site suffices; Renew decides who gets a new one.
func (s *Site) WatchIssuers(_ *hansev1.WatchIssuersRequest, stream hansev1.SiteService_WatchIssuersServer) error {
	if _, err := s.peer(stream.Context()); err != nil {
		return err
	}
	for {
		s.mu.Lock()
		former, changed := s.formerIssuers, s.issuersChanged
		s.mu.Unlock()
		if err := stream.Send(&hansev1.WatchIssuersResponse{FormerIssuers: former}); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-stream.Context().Done():
			return stream.Context().Err()
		}
	}
}

// Issued is a summary of the site's certificates, for a rotation of its CA.
type Issued struct {
	// Proxies is the number of connected proxies, and Renewed of those with a certificate from the given key.
	Proxies, Renewed int
	// LastExpiry is that of the longest certificate.
	LastExpiry time.Time
	// Revocations is set if other clusters may hold a CRL of this one.
	Revocations bool
}

// Issued summarises the site's certificates.
func (s *Site) Issued(keyID []byte) (out Issued) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.entries {
		if e.stream == nil {
			continue
		}
		out.Proxies++
		if e.report.issuer == string(keyID) {
			out.Renewed++
		}
	}
	for _, e := range s.enrolments {
		out.LastExpiry = clock.Later(out.LastExpiry, e.lastExpiry())
	}
	out.Revocations = slices.ContainsFunc(s.revoked.Workloads, func(w model.RevokedWorkload) bool {
		// A machine's name stays in the list for ever, but not in the CRL.
		return w.Active() || s.cfg.Clock.Now().Sub(w.At) < model.RevocationKept
	})
	return out
}

// Stranded returns the disconnected machines whose newest certificate is unexpired and ends by a time, sorted. Pods are left out: they enrol again by themselves.
func (s *Site) Stranded(by time.Time) (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Clock.Now()
	for id, e := range s.enrolments {
		if e.Pod == nil && !s.attached(id) && e.CertificateExpiry.After(now) && !e.CertificateExpiry.After(by) {
			names = append(names, id)
		}
	}
	slices.Sort(names)
	return names
}

// IsEnrolled reports whether a certificate has the key and the identity with which its workload is enrolled.
func (s *Site) IsEnrolled(c model.WorkloadCertificate) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, known := s.enrolments[c.Workload]
	return known && c.SPIFFEID == e.spiffeID(s.cfg.TrustDomain) && (bytes.Equal(e.KeyHash, c.KeyHash) || bytes.Equal(e.PreviousKeyHash, c.KeyHash))
}
