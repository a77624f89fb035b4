package bundle

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// Fingerprint returns the SHA-256 of a certificate, DER, in hexadecimal.
func Fingerprint(der []byte) string {
	sum := sha256.Sum256(der)
	return hex.EncodeToString(sum[:])
}

// ParseFingerprint reads a fingerprint as Hanse or OpenSSL prints it.
func ParseFingerprint(text string) (string, error) {
	sum, err := hex.DecodeString(strings.ReplaceAll(strings.TrimSpace(text), ":", ""))
	if err != nil || len(sum) != sha256.Size {
		return "", fmt.Errorf("%q is not a SHA-256 fingerprint of 64 hexadecimal digits", clip(text))
	}
	return hex.EncodeToString(sum), nil
}

// withSuccessors adds to trusted roots the keys that they have certified, directly or in steps. The cross-certificates that workloads present serve as the
// history, so no former bundles need to be kept. An invalid one is skipped, because older nodes accept a bundle without reading them.
func withSuccessors(trusted []*x509.Certificate, b model.Bundle) []*x509.Certificate {
	for _, der := range b.CrossCertificates[:min(len(b.CrossCertificates), maxRoots)] {
		c, err := x509.ParseCertificate(der)
		// A workload's certificate is signed by the same key, and must not lead on.
		if err == nil && c.IsCA && slices.ContainsFunc(trusted, func(by *x509.Certificate) bool { return c.CheckSignatureFrom(by) == nil }) {
			trusted = append(trusted, c)
		}
	}
	return trusted
}

// SignedByRoot reports whether the root with a fingerprint, or a successor of it, has signed a bundle. To list that root is not enough: anybody can.
func SignedByRoot(s model.SignedBundle, fingerprint string) bool {
	b, err := Accept(nil, s)
	if err != nil {
		return false
	}
	for _, der := range slices.Concat(b.Roots, b.Retired) {
		if Fingerprint(der) == fingerprint {
			root, err := x509.ParseCertificate(der)
			return err == nil && signedBy(s, withSuccessors([]*x509.Certificate{root}, b))
		}
	}
	return false
}

// Follow is Offer for a trust domain whose bundle is held, and quick if that is unchanged. It reports whether the bundle was replaced.
func (h Held) Follow(trustDomain string, shown model.SignedBundle) (Held, bool) {
	if e, known := h.Get(trustDomain); !known || slices.Equal(e.Signed.Statement, shown.Statement) {
		return h, false
	}
	next, verdict, _ := h.Offer(shown)
	return next, verdict == Replaced
}

// Expect records the fingerprint of the root that an operator accepts as the next CA of a trust domain. It reports false if no bundle of that domain is held.
func (h Held) Expect(trustDomain, fingerprint string) (Held, bool) {
	e, known := h.Get(trustDomain)
	if !known {
		return h, false
	}
	e.Expected = fingerprint
	return h.with(e), true
}

// Replace holds the bundle that the federation shows for a member if an operator expects it, or, with confirmations, if an admin has confirmed it. It reports
// whether it has.
func (h Held) Replace(m model.Cluster, shown model.SignedBundle, confirmations bool) (Held, bool) {
	e, known := h.Get(m.TrustDomain)
	expected := e.Expected != "" && SignedByRoot(shown, e.Expected)
	confirmed := known && confirmations && e.Superseded(m) && SignedByRoot(shown, m.ConfirmedCA)
	if !expected && !confirmed {
		return h, false
	}
	b, err := Parse(shown)
	// A restored federation may show an earlier confirmation, of a key that was compromised since.
	if err != nil || b.TrustDomain != m.TrustDomain || !expected && b.Sequence <= e.Bundle.Sequence {
		return h, false
	}
	return h.with(Entry{Signed: shown, Bundle: b, Introduced: !expected}), true
}

// Superseded reports whether an admin has declared the bundle's CA compromised. That needs no proof, because nodes could remove the member anyway.
func (e Entry) Superseded(m model.Cluster) bool {
	return m.ConfirmedCA != "" && m.ConfirmedCA != e.Confirmed
}

// RolledBack reports whether the federation shows a member's CA from before an admin replaced it as compromised, as it does after a restore.
func (e Entry) RolledBack(m model.Cluster, shown model.SignedBundle) bool {
	if e.Confirmed == "" || e.Confirmed == m.ConfirmedCA || e.Membership != membership(m) || e.SameCA(shown) {
		return false
	}
	b, err := Parse(shown)
	return err == nil && (m.ConfirmedCA == "" || b.Sequence < e.Bundle.Sequence)
}
