// Package keypairtest owns the certificates that tests give to ingresses.
package keypairtest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/gateway/keypair"
)

// New returns a self-signed pair for a host name. It is valid for two hours, of which so much is left.
func New(t testing.TB, host string, left time.Duration) keypair.PEM {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	end := time.Now().Add(left)
	template := &x509.Certificate{DNSNames: []string{host}, NotBefore: end.Add(-2 * time.Hour), NotAfter: end}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := keypair.Encode([][]byte{der}, key)
	if err != nil {
		t.Fatal(err)
	}
	return pair
}
