package ca

import (
	"crypto/x509"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// WorkloadSigner signs workloads' certificates with a site's CA. It is safe for concurrent use.
type WorkloadSigner struct {
	// Authority is the CA until Set is called.
	Authority *Authority
	Clock     clock.Clock
	// MembersOnly is set if every peer is known to be a member, and so has the bundle. Others may trust only the root of the upstream CA.
	MembersOnly atomic.Bool

	keys atomic.Pointer[signerKeys]
}

// signerKeys is a keyring with its active key, which is parsed and verified once.
type signerKeys struct {
	Keyring
	active func() (*Authority, error)
}

// Set replaces the CA's keys.
func (s *WorkloadSigner) Set(r Keyring) {
	s.keys.Store(&signerKeys{r, sync.OnceValues(r.Active.Authority)})
}

// Keyring returns the CA's keys.
func (s *WorkloadSigner) Keyring() Keyring { return s.load().Keyring }

func (s *WorkloadSigner) load() *signerKeys {
	if keys := s.keys.Load(); keys != nil {
		return keys
	}
	// An authority's key is ECDSA, which can be marshalled.
	r, _ := NewKeyring(s.Authority)
	return &signerKeys{r, r.Active.Authority}
}

// Issue signs a CSR that the registry has checked, for the name and identity in c. It returns the chain, and c with the serial number and the expiry.
// A proxy's chain ends with the root. An application's has the upstream path and then the cross-certificates, which its proxy serves apart.
func (s *WorkloadSigner) Issue(csr []byte, c model.WorkloadCertificate, ttl time.Duration) ([][]byte, model.WorkloadCertificate, error) {
	r, now := s.load(), s.Clock.Now()
	active, err := r.active()
	if err != nil {
		return nil, c, err
	}
	request, err := ParseCSR(csr)
	if err != nil {
		return nil, c, err
	}
	chain, err := active.Issue(LeafRequest{
		PublicKey: request.PublicKey, SPIFFEID: c.SPIFFEID, CommonName: c.Workload, Generation: c.Generation,
		Naming: InExtension, Application: c.Application, TTL: ttl, Now: now,
	})
	if err != nil {
		return nil, c, err
	}
	leaf, err := x509.ParseCertificate(chain[0])
	if err != nil {
		return nil, c, err
	}
	c.Serial, c.NotAfter = leaf.SerialNumber.Bytes(), leaf.NotAfter
	if c.Application {
		return slices.Concat(chain[:1], r.Active.upstreamPath(), r.crossPath(now)), c, nil
	}
	if r.Active.Upstream != nil && s.MembersOnly.Load() {
		// Java would need the upstream CA's root for its path.
		return chain, c, nil
	}
	return slices.Insert(chain, 1, r.Intermediates(now)...), c, nil
}

// UpstreamExpiry returns the end of the upstream CA's path; zero if proxies need none.
func (s *WorkloadSigner) UpstreamExpiry() time.Time {
	if s.MembersOnly.Load() {
		return time.Time{}
	}
	return s.Keyring().Status().UpstreamExpiry
}

// SignCRL returns each root's signature over the CRL that lists the serial numbers.
func (s *WorkloadSigner) SignCRL(serials [][]byte) (signatures [][]byte, err error) {
	for _, k := range s.Keyring().published() {
		key, err := parseSigner(k.Private)
		if err != nil {
			return nil, err
		}
		signature, err := bundle.SignCRL(k.Root, key, serials)
		if err != nil {
			return nil, err
		}
		signatures = append(signatures, signature)
	}
	return signatures, nil
}

// Roots returns the root certificates that the site's workloads trust. A renewed one is followed by its first, which tokens pin.
func (s *WorkloadSigner) Roots() (roots [][]byte) {
	for _, k := range s.Keyring().published() {
		roots = append(roots, k.selfSigned()...)
	}
	return roots
}
