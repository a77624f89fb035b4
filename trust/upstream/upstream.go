// Package upstream owns the exchange with a company's CA, which certifies a cluster's CA as an intermediate.
package upstream

import "context"

// Signer is a company's CA.
type Signer interface {
	// Sign requests an intermediate CA certificate. The response is unverified: pass it to Chain.
	Sign(ctx context.Context, csrDER []byte) (chainPEM []byte, err error)
}

// Checker is a Signer that can test its credential without getting a certificate.
type Checker interface {
	Check(ctx context.Context) error
}
