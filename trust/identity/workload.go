package identity

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/pki"
)

var errApplication = errors.New("the certificate is an application's, from the Workload API: only its proxy's is accepted")

// isApplication reports whether a certificate was issued for the Workload API. The mark is a key usage that the X509-SVID standard allows.
func isApplication(cert *x509.Certificate) bool { return cert.KeyUsage&x509.KeyUsageKeyAgreement != 0 }

// WorkloadPeer identifies the calling proxy by its certificate. It rejects an application's.
func WorkloadPeer(ctx context.Context) (model.WorkloadCertificate, error) {
	_, cert, err := PeerID(ctx)
	if err != nil {
		return model.WorkloadCertificate{}, err
	}
	if isApplication(cert) {
		return model.WorkloadCertificate{}, errApplication
	}
	return DescribeWorkload(cert), nil
}

// DescribeWorkload returns what a verified certificate says of a workload.
func DescribeWorkload(cert *x509.Certificate) model.WorkloadCertificate {
	sum := sha256.Sum256(cert.RawSubjectPublicKeyInfo)
	workload, generation := pki.Workload(cert.Subject, cert.Extensions)
	return model.WorkloadCertificate{
		Workload: workload, SPIFFEID: name(cert), Generation: generation, KeyHash: sum[:], Serial: cert.SerialNumber.Bytes(), NotAfter: cert.NotAfter,
		Application: isApplication(cert),
	}
}
