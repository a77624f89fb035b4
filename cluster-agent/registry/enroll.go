package registry

import (
	"bytes"
	"cmp"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/sha256"
	"crypto/x509"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/problems"
	"github.com/hanse-mesh/hanse/internal/run"
)

// maxCSR bounds a certificate request, in bytes.
const maxCSR = 16 << 10

// peer is the caller of a request, as its certificate names it.
type peer struct {
	id, spiffeID string
	keyHash      []byte
	generation   uint64
	certificate  certificate
}

func (s *Site) peer(ctx context.Context) (peer, error) {
	if err := s.available(); err != nil {
		return peer{}, err
	}
	c, err := s.cfg.Peer(ctx)
	if status.Code(err) == codes.Unavailable {
		return peer{}, err
	}
	if err != nil {
		return peer{}, status.Errorf(codes.Unauthenticated, "this request requires the workload's certificate: %v", err)
	}
	return peerWith(c), nil
}

// available returns a status while the agent is outdated. Proxies keep their certificates and configuration, and retry.
func (s *Site) available() error {
	if err := s.cfg.Outdated(); err != nil {
		return status.Error(codes.Unavailable, err.Error())
	}
	return nil
}

func peerWith(c model.WorkloadCertificate) peer {
	return peer{id: c.Workload, spiffeID: c.SPIFFEID, keyHash: c.KeyHash, generation: c.Generation, certificate: certificate{c.Serial, c.NotAfter}}
}

// Enroll redeems a workload token, a machine's proof, or a pod's service-account token. The use of a workload token is bound to the workload and its key, and is
// on disk before the certificate is sent: the same key may ask again, so that a lost answer burns nothing.
func (s *Site) Enroll(ctx context.Context, req *hansev1.EnrollRequest) (*hansev1.EnrollResponse, error) {
	if err := s.mayEnrol(s.cfg.Standby); err != nil {
		return nil, err
	}
	if req.GetMachine() != nil {
		return s.enrollMachine(ctx, req)
	}
	if req.GetServiceAccountToken() != "" {
		return s.enrollPod(ctx, req)
	}
	if err := s.checkSecret(req); err != nil {
		return nil, err
	}
	if err := model.ValidateLabel("workload", req.GetWorkload()); err != nil {
		return nil, status.Error(codes.InvalidArgument, err.Error())
	}
	keyHash, err := readCSR(req.GetCsr())
	if err != nil {
		return nil, err
	}
	const returned = "workload returned with its enrolled key"
	e, resumed := s.resume(req, keyHash)
	if resumed && len(req.GetLastCertificate()) > 0 {
		// This is a late renewal. Without a certificate, it may be the retry of an enrolment whose commit failed.
		return s.respond(req.GetCsr(), e, s.cfg.Standby, returned)
	}
	if err := s.mayEnrol(s.replica()); err != nil {
		return nil, err
	}
	if resumed {
		return s.respond(req.GetCsr(), e, s.replica(), returned)
	}
	e, err = s.redeem(req.GetTokenId(), Use{Workload: req.GetWorkload(), KeyHash: keyHash}, req.GetIntent())
	if err != nil {
		return nil, err
	}
	return s.respond(req.GetCsr(), e, s.replica(), "workload enrolled", "token", e.TokenID)
}

// respond issues a new enrolment's certificate, and returns it once the enrolment is on disk and committed.
func (s *Site) respond(
	csr []byte, e enrolment, to store.Replica, event string, attrs ...any,
) (*hansev1.EnrollResponse, error) {
	chain, err := s.issue(csr, e)
	if err != nil {
		return nil, err
	}
	if err := s.saveRecent(e.Workload, to); err != nil {
		return nil, s.diskError(err)
	}
	s.cfg.Logger.With("workload", e.Workload, "spiffe_id", e.spiffeID(s.cfg.TrustDomain)).Info(event, attrs...)
	return &hansev1.EnrollResponse{Certificates: chain, Roots: s.cfg.Signer.Roots(), SpiffeId: e.spiffeID(s.cfg.TrustDomain)}, nil
}

// Renew signs a new certificate for the caller, for its present key or the next one.
func (s *Site) Renew(ctx context.Context, req *hansev1.RenewRequest) (*hansev1.RenewResponse, error) {
	who, err := s.peer(ctx)
	if err == nil {
		defer s.endRenewal(who.id)
		err = s.mayProlong(who)
	}
	if err != nil {
		return nil, err
	}
	keyHash, err := readCSR(req.GetCsr())
	if err != nil {
		return nil, err
	}
	e, err := s.prolong(who, keyHash)
	if err != nil {
		return nil, err
	}
	chain, err := s.issue(req.GetCsr(), e)
	if err != nil {
		return nil, err
	}
	if err := s.saveRecent(e.Workload, s.cfg.Standby); err != nil {
		// The commit may just have shown that this agent is cut off.
		if err := s.mayProlong(who); err != nil {
			return nil, err
		}
		// A full disk must not let certificates expire. After a crash, holder recognises this one as newer than the agent's files.
		s.cfg.Logger.Error("a renewal is not on disk yet, or not on the standby", "workload", e.Workload, "error", err)
	}
	return &hansev1.RenewResponse{Certificates: chain, Roots: s.cfg.Signer.Roots()}, nil
}

// issue signs a certificate and lists it in the enrolment. One whose workload was revoked in between is not handed out.
func (s *Site) issue(csr []byte, e enrolment) ([][]byte, error) {
	s.mu.Lock()
	wanted := model.WorkloadCertificate{Workload: e.Workload, SPIFFEID: e.spiffeID(s.cfg.TrustDomain), Generation: s.enrolments[e.Workload].Generation}
	s.mu.Unlock()
	chain, c, err := s.cfg.Signer.Issue(csr, wanted, s.cfg.SVIDTTL)
	if err != nil {
		return nil, s.signingError(e.Workload, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	held, enrolled := s.enrolments[e.Workload]
	if !enrolled || held.Generation != wanted.Generation || !bytes.Equal(held.KeyHash, e.KeyHash) {
		return nil, status.Errorf(codes.Unavailable, "the enrollment of workload %q was just removed: try again", e.Workload)
	}
	if err := held.mayHaveAnother(s.cfg.Clock.Now()); err != nil {
		return nil, err
	}
	s.list(held, certificate{c.Serial, c.NotAfter})
	return chain, nil
}

// signingFailures is the rate at which the CA's failures are a problem. Proxies retry, so a lasting fault reaches it.
var signingFailures = problems.Threshold{Count: 3, Window: 5 * time.Minute}

// signingError reports that the CA has not signed a workload's certificate, and returns the error for its proxy.
func (s *Site) signingError(workload string, err error) error {
	s.cfg.Logger.Error("certificate not signed", "workload", workload, "error", err)
	s.cfg.Problems.Part("signing").Event(signingFailures, "the CA repeatedly fails to sign certificates: "+err.Error())
	return status.Errorf(codes.Unavailable, "the cluster's CA cannot sign now: %v", err)
}

func (s *Site) diskError(err error) error {
	s.cfg.Logger.Error("enrolment is not on disk, or not on the standby", "error", err)
	return status.Error(codes.Unavailable, "the agent cannot write its state now: check its log and try again")
}

// checkSecret comes before all work that a stranger could cause. The error is the same for an unknown token and for a wrong secret.
// A token that the agent has forgotten passes for the workloads that it has enrolled, which then need their keys.
func (s *Site) checkSecret(req *hansev1.EnrollRequest) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	id := req.GetTokenId()
	if t, ok := s.tokens[id]; ok && t.matches(req.GetSecret()) || !ok && id != "" && s.enrolments[req.GetWorkload()].TokenID == id {
		return nil
	}
	return status.Errorf(codes.NotFound,
		"token is unknown to cluster %s or its secret is wrong: create one at this cluster's agent", s.cfg.Cluster)
}

// resume returns the enrolment of a workload that has its enrolled key, whatever has become of its token, until model.WorkloadGrace after its last certificate.
func (s *Site) resume(req *hansev1.EnrollRequest, keyHash []byte) (enrolment, bool) {
	var last model.WorkloadCertificate
	var signed bool
	if der := req.GetLastCertificate(); s.cfg.Verify != nil && len(der) <= maxCSR {
		last, signed = s.cfg.Verify(der)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if signed && !last.Application && last.Workload == req.GetWorkload() && bytes.Equal(last.KeyHash, keyHash) {
		// A restored agent learns the key that was renewed since its backup. If holder rejects it, it is not the enrolled one.
		_, _ = s.holder(peerWith(last))
	}
	now, e := s.cfg.Clock.Now(), s.enrolments[req.GetWorkload()]
	if e.TokenID != req.GetTokenId() || !bytes.Equal(e.KeyHash, keyHash) || now.After(e.lastExpiry().Add(model.WorkloadGrace)) || e.admitsIntent(req.GetIntent()) != nil {
		return enrolment{}, false
	}
	if s.mayRenew(e) != nil {
		return enrolment{}, false
	}
	e.CertificateExpiry = now.Add(s.cfg.SVIDTTL)
	s.store(e)
	return e, true
}

// redeem binds a use of the token and stores the workload's enrolment. A workload that intends more than the token allows spends no use;
// intent is nil for a proxy that does not send it.
func (s *Site) redeem(tokenID string, u Use, intent *hansev1.EnrollIntent) (enrolment, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.cfg.Clock.Now()
	t, ok := s.tokens[tokenID]
	if !ok {
		return enrolment{}, status.Errorf(codes.PermissionDenied,
			"token %s has expired: create another at the cluster's agent", tokenID)
	}
	if err := t.usable(u, now); err != nil {
		return enrolment{}, err
	}
	e, err := s.admitEnrolment(enrolmentOf(t, u), t.CreatedAt, intent, func(e, held enrolment, known bool) error {
		if !known {
			return nil
		}
		return e.mayReplace(held, s.attached(e.Workload))
	})
	if err == nil {
		s.bind(t, u)
	}
	return e, err
}

// admitEnrolment stores the enrolment that a token, pod or rule vouches for, unless a check of the site rejects it; s.mu is held. since is the time of that
// credential. check adds the credential's own limits, and decides whether it may replace the enrolment that holds the name.
func (s *Site) admitEnrolment(e enrolment, since time.Time, intent *hansev1.EnrollIntent, check func(e, held enrolment, known bool) error) (enrolment, error) {
	now := s.cfg.Clock.Now()
	e = s.succeed(e)
	e.CertificateExpiry = now.Add(s.cfg.SVIDTTL)
	held, known := s.enrolments[e.Workload]
	err := cmp.Or(s.mayRenew(e), s.mayReturn(e, since), e.admitsIntent(intent), s.mayTakeOver(e), e.mayHaveAnother(now))
	if err == nil {
		err = check(e, held, known)
	}
	if err == nil && !known {
		err = s.makeRoom(now)
	}
	if err != nil {
		return enrolment{}, err
	}
	if len(e.Aliases) > 0 {
		e.Aliases = s.usedAliases(e.Aliases)
	}
	s.store(e)
	return e, nil
}

// store puts an enrolment in the place of its name's former one; s.mu is held.
func (s *Site) store(e enrolment) {
	held, known := s.enrolments[e.Workload]
	e.JWTIssued, e.JWTUntil = clock.Later(e.JWTIssued, held.JWTIssued), clock.Later(e.JWTUntil, held.JWTUntil)
	s.enrolments[e.Workload] = e
	s.versions.enrolments++
	run.Signal(s.unsaved)
	if known && !e.sameScope(held) && s.attached(e.Workload) {
		s.entries[e.Workload].stream.stop(status.Error(codes.Unavailable, "the workload was enrolled again: attach with the new certificate"))
	}
}

// bind notes a use of a token, once; s.mu is held.
func (s *Site) bind(t *storedToken, u Use) {
	if t.usedBy(u) {
		return
	}
	bound := *t
	// Readers of the former token do not see beyond its length, and it gets no other use.
	bound.UsedBy = append(bound.UsedBy, u)
	s.tokens[t.ID] = &bound
	s.versions.tokens++
}

// makeRoom keeps the number of enrolments bounded: those whose certificate has run out can neither renew nor attach, those of pods that are
// not there can come back with their tokens, and both go when room is needed. s.mu is held.
func (s *Site) makeRoom(now time.Time) error {
	if len(s.enrolments) < maxWorkloads {
		return nil
	}
	for id, e := range s.enrolments {
		if (clock.Later(e.CertificateExpiry, e.JWTUntil).Before(now) || s.missed(e, now) || s.departed(e, now)) && !s.attached(id) {
			s.unenrol(id)
		}
	}
	if len(s.enrolments) >= maxWorkloads {
		return status.Errorf(codes.ResourceExhausted,
			"the cluster has %d workloads, which is the limit: remove some, or add another cluster", maxWorkloads)
	}
	return nil
}

// prolong returns the caller's enrolment, with the key and the expiry of the new certificate that it gets.
func (s *Site) prolong(who peer, keyHash []byte) (enrolment, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	e, err := s.holder(who)
	if err != nil {
		return enrolment{}, err
	}
	if err := cmp.Or(s.mayRenew(e), e.mayHaveAnother(s.cfg.Clock.Now())); err != nil {
		return enrolment{}, err
	}
	if e, err = s.rekey(e, who, keyHash); err != nil {
		return enrolment{}, err
	}
	e.CertificateExpiry = s.cfg.Clock.Now().Add(s.cfg.SVIDTTL)
	s.enrolments[e.Workload] = e
	s.versions.enrolments++
	run.Signal(s.unsaved)
	return e, nil
}

// certifiable reports whether the site's CA will certify a key. A key that it refuses must not spend a use of the token.
func certifiable(public any) bool {
	key, ok := public.(*ecdsa.PublicKey)
	return ok && (key.Curve == elliptic.P256() || key.Curve == elliptic.P384())
}

// readCSR checks a request's form and its proof of possession, and returns the SHA-256 of its public key. What it says of names is
// ignored: those follow from the token.
func readCSR(der []byte) ([]byte, error) {
	if len(der) == 0 || len(der) > maxCSR {
		return nil, status.Errorf(codes.InvalidArgument, "csr has %d bytes: send a PKCS #10 request in DER of at most %d bytes", len(der), maxCSR)
	}
	csr, err := x509.ParseCertificateRequest(der)
	if err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "csr is not a PKCS #10 request in DER: %v", err)
	}
	if !certifiable(csr.PublicKey) {
		return nil, status.Error(codes.InvalidArgument,
			"csr is not for an ECDSA key on P-256 or P-384: the cluster's CA supports no other key types")
	}
	if err := csr.CheckSignature(); err != nil {
		return nil, status.Errorf(codes.InvalidArgument, "csr is not signed by its own key: %v", err)
	}
	sum := sha256.Sum256(csr.RawSubjectPublicKeyInfo)
	return sum[:], nil
}
