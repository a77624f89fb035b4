// Package pki owns the details of X.509 that the issuers and the readers of workloads' certificates share.
package pki

import (
	"bytes"
	"crypto/x509"
)

// Signed reports whether a certificate names an issuer and has its signature. It checks none of the issuer's constraints.
func Signed(issuer, c *x509.Certificate) bool {
	return bytes.Equal(c.RawIssuer, issuer.RawSubject) && issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
}
