package rpc

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"slices"

	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// CSRFor returns a certificate request for the key in a file, which is made if there is none.
func CSRFor(keyPath, name string) ([]byte, error) {
	key, err := identity.LoadOrCreateKey(keyPath)
	if err != nil {
		return nil, err
	}
	return ca.CSR(key, name)
}

// LoadCredentials sets an identity source's credentials from a key and a chain on disk.
func LoadCredentials(src *identity.Source, keyPath, chainPath string) error {
	key, err := identity.LoadOrCreateKey(keyPath)
	if err != nil {
		return err
	}
	chain, err := identity.LoadChain(chainPath)
	if err != nil {
		return err
	}
	return SetCredentials(src, key, chain)
}

// SetCredentials sets an identity source's credentials. It trusts the first root in the chain: those behind it were replaced, and may have ended.
func SetCredentials(src *identity.Source, key crypto.Signer, chain [][]byte) error {
	at := slices.IndexFunc(chain, func(der []byte) bool {
		c, err := x509.ParseCertificate(der)
		return err == nil && bytes.Equal(c.RawIssuer, c.RawSubject)
	})
	if at < 0 {
		at = len(chain) - 1
	}
	return src.Set(identity.Credentials{Chain: chain, Key: key, Roots: chain[at : at+1]})
}
