package ca

import (
	"bytes"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// isCA is the extension basicConstraints with CA:TRUE.
var isCA = pkix.Extension{Id: asn1.ObjectIdentifier{2, 5, 29, 19}, Critical: true, Value: []byte{0x30, 3, 1, 1, 0xff}}

// CSR returns the request, DER, by which an upstream CA certifies the key as an intermediate.
func (k Key) CSR() ([]byte, error) {
	a, err := k.Authority()
	if err != nil {
		return nil, err
	}
	request := &x509.CertificateRequest{RawSubject: a.cert.RawSubject, URIs: a.cert.URIs, ExtraExtensions: []pkix.Extension{isCA}}
	return x509.CreateCertificateRequest(rand.Reader, request, a.key)
}

// UpstreamTimes returns half of the life, and the expiry, of the key's upstream chain, which must not be empty.
func (k Key) UpstreamTimes() (renewal, expiry time.Time) {
	for _, der := range k.Upstream {
		expiry = clock.Sooner(expiry, certificate(der).NotAfter)
	}
	from := certificate(k.Upstream[0]).NotBefore
	return from.Add(expiry.Sub(from) / 2), expiry
}

// upstreamPath returns the upstream chain without a root. Verifiers have that already, and SPIFFE libraries reject a chain whose root has no key usage.
func (k Key) upstreamPath() [][]byte {
	if n := len(k.Upstream); n > 1 {
		if last := certificate(k.Upstream[n-1]); bytes.Equal(last.RawIssuer, last.RawSubject) {
			return k.Upstream[:n-1]
		}
	}
	return k.Upstream
}

// Install takes a validated chain from an upstream CA: for the requested key, which starts a rotation, or a renewed one for the active key. After an error,
// the result must be discarded.
//
// The root in the bundle is a self-signed twin of the intermediate, with its name and key. With the upstream CA's own root there, every intermediate below it
// could sign for this cluster.
func (r Keyring) Install(chain [][]byte, now time.Time) (Keyring, error) {
	given := certificate(chain[0])
	sameName := func(k Key) bool { return bytes.Equal(k.Certificate().RawSubject, given.RawSubject) }
	if r.Active.Has(chain[0]) {
		if !sameName(r.Active) || len(given.SubjectKeyId) > 0 && !bytes.Equal(given.SubjectKeyId, r.Active.Certificate().SubjectKeyId) {
			return r, fmt.Errorf("a renewed certificate must keep the subject %q and its key identifier: have a new key certified instead", r.Active.Certificate().Subject)
		}
		if len(r.Active.Upstream) > 0 {
			if held := certificate(r.Active.Upstream[0]); given.NotAfter.Before(held.NotAfter) && !given.NotBefore.After(held.NotBefore) {
				return r, fmt.Errorf("the certificate is older than the installed one, which lasts until %s", stamp(held.NotAfter))
			}
		}
		r.Active.Upstream = chain
		return r, r.Active.try(now)
	}
	switch {
	case r.NextStep == model.CAPublishing && slices.EqualFunc(r.Next.Upstream, chain, bytes.Equal):
		return r, nil
	case r.NextStep != model.CARequested || !r.Next.Has(chain[0]):
		return r, errors.New("the certificate is not for a requested key: run 'hanse ca request'")
	case slices.ContainsFunc(r.published(), sameName):
		// Envoy finds a CRL by its issuer's name alone.
		return r, fmt.Errorf("a key in use has the same subject %q: let the upstream CA keep the request's common name", given.Subject)
	}
	next, err := r.Next.Authority()
	if err != nil {
		return r, err
	}
	template, err := next.template(given, next.cert.NotBefore, now.Add(RootTTL))
	if err != nil {
		return r, err
	}
	twin, err := x509.CreateCertificate(rand.Reader, template, template, next.key.Public(), next.key)
	if err != nil {
		return r, err
	}
	r.NextStep, r.Next = model.CAPublishing, Key{Private: r.Next.Private, Root: twin, First: twin, Upstream: chain, Since: now}
	return r, r.Next.try(now)
}

// try issues an SVID with a key that an upstream CA has certified, loads it as SPIFFE libraries do, and verifies it with the bundle and with that CA.
func (k Key) try(now time.Time) error {
	a, err := k.Authority()
	if err != nil {
		return err
	}
	id := model.WorkloadID(a.TrustDomain(), "trial", "trial")
	issued, err := a.Issue(LeafRequest{PublicKey: a.key.Public(), SPIFFEID: id, Application: true, TTL: time.Minute, Now: now})
	if err != nil {
		return err
	}
	o := x509.VerifyOptions{Intermediates: x509.NewCertPool(), CurrentTime: now, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	for _, der := range k.upstreamPath() {
		c := certificate(der)
		if c.KeyUsage == 0 {
			return fmt.Errorf("certificate %.100q has no key usage, so SPIFFE libraries would reject the chain: issue it with keyCertSign", c.Subject)
		}
		o.Intermediates.AddCert(c)
	}
	if _, err := x509svid.ParseRaw(slices.Concat(issued[0], slices.Concat(k.upstreamPath()...)), k.Private); err != nil {
		return fmt.Errorf("a trial SVID is invalid: %w", err)
	}
	for _, anchor := range []*x509.Certificate{a.cert, certificate(k.Upstream[len(k.Upstream)-1])} {
		o.Roots = x509.NewCertPool()
		o.Roots.AddCert(anchor)
		if _, err := certificate(issued[0]).Verify(o); err != nil {
			return fmt.Errorf("a trial SVID does not verify with %.100q: %w", anchor.Subject, err)
		}
	}
	return nil
}
