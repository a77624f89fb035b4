package bundle

import (
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

// A CRL travels as its serial numbers and its signature, and each holder encodes it again. So no other cluster's bytes reach Envoy, which would reject a whole
// validation context for one CRL that it cannot parse. The encoding is therefore part of the protocol and must not change.
//
// Its dates are fixed, because Envoy rejects every certificate of a CA whose CRL has expired or is not valid yet.
var (
	crlFrom         = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)
	crlUntil        = time.Date(9999, 12, 31, 23, 59, 59, 0, time.UTC)
	ecdsaWithSHA256 = pkix.AlgorithmIdentifier{Algorithm: asn1.ObjectIdentifier{1, 2, 840, 10045, 4, 3, 2}}
)

// crlContent returns the signed part of a CA's CRL (TBSCertList of RFC 5280), DER.
func crlContent(root *x509.Certificate, serials [][]byte) ([]byte, error) {
	list := struct {
		Version                int
		Algorithm              pkix.AlgorithmIdentifier
		Issuer                 asn1.RawValue
		ThisUpdate, NextUpdate time.Time
		Revoked                []pkix.RevokedCertificate `asn1:"optional"`
	}{Version: 1, Algorithm: ecdsaWithSHA256, Issuer: asn1.RawValue{FullBytes: root.RawSubject}, ThisUpdate: crlFrom, NextUpdate: crlUntil}
	for _, serial := range serials {
		list.Revoked = append(list.Revoked, pkix.RevokedCertificate{SerialNumber: new(big.Int).SetBytes(serial), RevocationTime: crlFrom})
	}
	return asn1.Marshal(list)
}

// SignCRL returns a CA's signature over the CRL that lists the serial numbers. root is its certificate, DER.
func SignCRL(root []byte, key crypto.Signer, serials [][]byte) ([]byte, error) {
	cert, err := x509.ParseCertificate(root)
	if err != nil {
		return nil, fmt.Errorf("sign CRL: %w", err)
	}
	content, err := crlContent(cert, serials)
	if err != nil {
		return nil, fmt.Errorf("sign CRL: %w", err)
	}
	digest := sha256.Sum256(content)
	return key.Sign(nil, digest[:], crypto.SHA256)
}

// CRLs returns a CRL, DER, for each root of a bundle that has signed the list, and fails if none has. During a rotation the list and the bundle arrive
// separately. Envoy rejects all certificates of a root without a CRL meanwhile, so revocations stay in force.
func CRLs(b model.Bundle, r model.Revocations) (out [][]byte, err error) {
	for _, der := range b.Roots {
		var crl []byte
		if crl, err = crlOf(der, r); err == nil {
			out = append(out, crl)
		}
	}
	if out == nil {
		return nil, fmt.Errorf("CRL of %s: %w", b.TrustDomain, err)
	}
	return out, nil
}

func crlOf(root []byte, r model.Revocations) ([]byte, error) {
	cert, err := x509.ParseCertificate(root)
	if err != nil {
		return nil, err
	}
	content, err := crlContent(cert, r.Serials())
	if err != nil {
		return nil, err
	}
	i := slices.IndexFunc(r.Signatures, func(s []byte) bool { return cert.CheckSignature(x509.ECDSAWithSHA256, content, s) == nil })
	if i < 0 {
		return nil, errors.New("the CA has not signed it")
	}
	return asn1.Marshal(struct {
		Content   asn1.RawValue
		Algorithm pkix.AlgorithmIdentifier
		Signature asn1.BitString
	}{asn1.RawValue{FullBytes: content}, ecdsaWithSHA256, asn1.BitString{Bytes: r.Signatures[i], BitLength: 8 * len(r.Signatures[i])}})
}
