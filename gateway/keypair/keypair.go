// Package keypair owns users' TLS certificates with their private keys: their validation, their files, and their transfer from the ingress controller
// to a Gateway's pods.
package keypair

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"github.com/hanse-mesh/hanse/internal/pemtext"
)

// PEM is a certificate chain, leaf first, with its private key.
type PEM struct {
	Chain []byte `json:"chain"`
	Key   []byte `json:"key"`
	// Passwords is an htpasswd file. An entry of a Bundle has either that or a pair.
	Passwords []byte `json:"passwords,omitempty"`
}

// Encode returns a DER chain and its key as PEM.
func Encode(chain [][]byte, key crypto.PrivateKey) (PEM, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return PEM{Chain: pemtext.Encode(chain...), Key: pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})}, err
}

// Pair is a PEM that Envoy accepts. It is immutable.
type Pair struct {
	PEM
	NotBefore, NotAfter time.Time
	DNSNames            []string
}

// Covers reports whether clients accept the pair, which may be nil, for a host name.
func (p *Pair) Covers(host string) bool {
	return p != nil && (&x509.Certificate{DNSNames: p.DNSNames}).VerifyHostname(host) == nil
}

func (p *Pair) validAt(now time.Time) bool {
	return p != nil && !now.Before(p.NotBefore) && !now.After(p.NotAfter)
}

// expiryNotice is the longest notice of an expiry. ACME clients renew with a third of the lifetime left, so short-lived certificates get a sixth.
const expiryNotice = 14 * 24 * time.Hour

// Warning returns what is wrong with the pair's dates, as the predicate of a sentence; empty if nothing is.
func (p *Pair) Warning(now time.Time) string {
	switch left := p.NotAfter.Sub(now); {
	case left < 0:
		return "expired at " + p.NotAfter.Format(time.RFC3339) + ": renew it"
	case now.Before(p.NotBefore):
		return "is not valid before " + p.NotBefore.Format(time.RFC3339)
	case left < min(expiryNotice, p.NotAfter.Sub(p.NotBefore)/6):
		return "expires at " + p.NotAfter.Format(time.RFC3339) + ": renew it"
	}
	return ""
}

func parse(text PEM) (*Pair, error) {
	pair, err := pemtext.KeyPair(text.Chain, text.Key)
	if err != nil {
		return nil, err
	}
	if bytes.Count(text.Chain, []byte("-----BEGIN CERTIFICATE-----")) != len(pair.Certificate) {
		return nil, errors.New("its chain has a truncated certificate")
	}
	if !envoyAccepts(pair.Leaf) {
		return nil, errors.New("its key must be RSA with at least 2048 bits, or ECDSA with P-256, P-384 or P-521")
	}
	text, err = Encode(pair.Certificate, pair.PrivateKey)
	return &Pair{text, pair.Leaf.NotBefore, pair.Leaf.NotAfter, pair.Leaf.DNSNames}, err
}

func envoyAccepts(c *x509.Certificate) bool {
	switch key := c.PublicKey.(type) {
	case *rsa.PublicKey:
		return key.N.BitLen() >= 2048
	case *ecdsa.PublicKey:
		return key.Params().BitSize >= 256
	}
	return false
}

// Slot is the last good pair of one name. The zero value has none.
type Slot struct {
	Good *Pair

	// The last offer and its result, because checking an RSA key takes milliseconds.
	digests [2][sha256.Size]byte
	parsed  *Pair
	err     error
}

// Offer makes a pair the good one, unless it is unusable or would replace a valid pair by one that is not valid now.
func (s *Slot) Offer(text PEM, now time.Time) error {
	if digests := [...][sha256.Size]byte{sha256.Sum256(text.Chain), sha256.Sum256(text.Key)}; digests != s.digests {
		s.digests = digests
		s.parsed, s.err = parse(text)
	}
	if s.err != nil {
		return s.err
	}
	if s.Good.validAt(now) && !s.parsed.validAt(now) {
		return fmt.Errorf("the new certificate %s", s.parsed.Warning(now))
	}
	s.Good = s.parsed
	return nil
}
