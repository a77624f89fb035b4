// Package svid owns the SPIFFE and OpenID formats of a cluster's identities: JWT-SVIDs and their signing keys, SPIFFE bundles, and discovery documents.
package svid

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
)

const (
	// notice is the time for which a key is published before it signs, because verifiers cache keys.
	notice = 24 * time.Hour
	// retention is the time for which a key stays published after it has stopped signing. It exceeds TokenTTL for verifiers whose clocks are behind.
	retention = time.Hour
)

// Keys are a cluster's JWT signing keys. The zero value has none. Methods return a new value and never change a Key.
type Keys struct {
	Current *Key `json:"current,omitempty"`
	Next    *Key `json:"next,omitempty"`
	Former  *Key `json:"former,omitempty"`
}

// Key is an RSA key, because RS256 is the one algorithm that every cloud accepts.
type Key struct {
	// Private is PKCS #1 DER; a former key has none. Public is PKIX DER.
	Private []byte `json:"private,omitempty"`
	Public  []byte `json:"public"`
	// Since is the time at which the key was made, or for a former key, replaced.
	Since time.Time `json:"since"`
}

func newKey(now time.Time) (*Key, error) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return nil, fmt.Errorf("generate a JWT signing key: %w", err)
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return nil, fmt.Errorf("encode a JWT signing key: %w", err)
	}
	return &Key{Private: x509.MarshalPKCS1PrivateKey(key), Public: public, Since: now.UTC()}, nil
}

func (k *Key) id() string {
	sum := sha256.Sum256(k.Public)
	return base64.RawURLEncoding.EncodeToString(sum[:18])
}

// Step makes the first key, promotes the next key a day after it was made, or drops the former key after its tokens have expired.
func (k Keys) Step(now time.Time) (_ Keys, changed bool, err error) {
	switch {
	case k.Current == nil:
		k.Current, err = newKey(now)
	case k.Next != nil && now.Sub(k.Next.Since) >= notice:
		k = Keys{Current: k.Next, Former: &Key{Public: k.Current.Public, Since: now.UTC()}}
	case k.Former != nil && now.Sub(k.Former.Since) >= retention:
		k.Former = nil
	default:
		return k, false, nil
	}
	return k, err == nil, err
}

// Rotate adds a next key. One that is already waiting stays, so that frequent rotations cannot postpone its use.
func (k Keys) Rotate(now time.Time) (_ Keys, err error) {
	if k.Next == nil {
		k.Next, err = newKey(now)
	}
	return k, err
}

// Public returns the keys to publish, oldest first. A promotion does not change them.
func (k Keys) Public() (out []model.JWTKey) {
	for _, key := range []*Key{k.Former, k.Current, k.Next} {
		if key != nil {
			out = append(out, model.JWTKey{ID: key.id(), PublicKey: key.Public})
		}
	}
	return out
}
