package ca

import (
	"bytes"
	"cmp"
	"crypto/x509"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// WorkloadSigner signs workloads' certificates with a site's CA, and renews that CA's certificate. It is safe for concurrent use.
//
// A renewed certificate has the name and key of the first one. So either verifies all that the CA signs, and nobody has to hear of a renewal before the former
// certificate ends, years later.
type WorkloadSigner struct {
	// Authority is the CA with its first certificate, which workload tokens pin.
	Authority *Authority
	Clock     clock.Clock

	renewed atomic.Pointer[Authority]
}

// Present returns the CA with its newest certificate.
func (s *WorkloadSigner) Present() *Authority { return cmp.Or(s.renewed.Load(), s.Authority) }

// Renew takes the CA's certificate that the site has published, DER, and signs the next one when a third of its life is left. It reports whether it has.
func (s *WorkloadSigner) Renew(published []byte) (renewed bool, err error) {
	a, err := NewAuthority(s.Authority.key, [][]byte{published})
	if err != nil {
		return false, fmt.Errorf("the site's bundle does not match its CA: %w", err)
	}
	now := s.Clock.Now()
	if renewed = a.NotAfter().Sub(now) < RootTTL/3; renewed {
		der, err := a.signOwn(now.Add(RootTTL))
		if err == nil {
			a, err = NewAuthority(a.key, [][]byte{der})
		}
		if err != nil {
			return false, fmt.Errorf("renew the site's CA: %w", err)
		}
	}
	s.renewed.Store(a)
	return renewed, nil
}

// Issue signs a CSR that the registry has checked, for the name and identity in c. It returns the chain, and c with the serial number and the expiry.
func (s *WorkloadSigner) Issue(csr []byte, c model.WorkloadCertificate, ttl time.Duration) ([][]byte, model.WorkloadCertificate, error) {
	chain, err := s.Present().Issue(LeafRequest{CSR: csr, SPIFFEID: c.SPIFFEID, CommonName: c.Workload, Generation: c.Generation, Application: c.Application, TTL: ttl, Now: s.Clock.Now()})
	if err != nil {
		return nil, c, err
	}
	leaf, err := x509.ParseCertificate(chain[0])
	if err != nil {
		return nil, c, err
	}
	c.Serial, c.NotAfter = leaf.SerialNumber.Bytes(), leaf.NotAfter
	return chain, c, nil
}

// SignCRL returns the CA's signature over the CRL that lists the serial numbers.
func (s *WorkloadSigner) SignCRL(serials [][]byte) ([]byte, error) {
	return bundle.SignCRL(s.Authority.Root(), s.Authority.Signer(), serials)
}

// Roots returns the root certificates that the site's workloads trust: the newest, and the first, by which they know that it is their token's site.
func (s *WorkloadSigner) Roots() [][]byte {
	return slices.CompactFunc([][]byte{s.Present().Root(), s.Authority.Root()}, bytes.Equal)
}
