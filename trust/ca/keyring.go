package ca

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/pemtext"
	"github.com/hanse-mesh/hanse/trust/svid"
)

// keyringBlock follows the active key and its certificate in the CA's file. So each step is one atomic write, and
// backups and Secrets need no further file. Redaction recognises the type by its ending.
const keyringBlock = "HANSE KEYRING PRIVATE KEY"

// Keyring holds the keys of a cluster's CA. It is a value: its methods return the next one.
type Keyring struct {
	// Active signs certificates.
	Active Key `json:"active"`
	// Next is to replace it; NextStep is what it waits for, and empty if there is none.
	Next     Key          `json:"next,omitzero"`
	NextStep model.CAStep `json:"nextStep,omitempty"`
	// Former are its predecessors, newest first.
	Former []Key     `json:"former,omitempty"`
	JWT    svid.Keys `json:"jwt,omitzero"`
}

// Key is one key of a cluster's CA with its certificates, DER.
type Key struct {
	// Private is PKCS #8. It is erased when the key leaves the bundle.
	Private []byte `json:"private,omitempty"`
	// Root is the newest self-signed certificate, and First the original, which tokens pin.
	Root  []byte `json:"root"`
	First []byte `json:"first"`
	// Cross is signed by the predecessor.
	Cross []byte `json:"cross,omitempty"`
	// Upstream is the chain from an upstream CA, the key's own certificate first.
	Upstream [][]byte `json:"upstream,omitempty"`
	// Since is the start of its last step, and Until the expiry of a former key's last certificate.
	Since       time.Time `json:"since"`
	Until       time.Time `json:"until,omitzero"`
	Compromised bool      `json:"compromised,omitempty"`
	// Linked is set while unexpired chains may lead to a key that was erased.
	Linked bool `json:"linked,omitempty"`
}

// NewKeyring returns the keyring of a CA that has only its first key.
func NewKeyring(first *Authority) (Keyring, error) {
	k, err := keyOf(first, first.cert.NotBefore.Add(Skew))
	return Keyring{Active: k}, err
}

func keyOf(a *Authority, since time.Time) (Key, error) {
	private, err := x509.MarshalPKCS8PrivateKey(a.key)
	return Key{Private: private, Root: a.Root(), First: a.Root(), Since: since}, err
}

// Authority returns the key with its newest self-signed certificate.
func (k Key) Authority() (*Authority, error) {
	key, err := parseSigner(k.Private)
	if err != nil {
		return nil, err
	}
	return NewAuthority(key, [][]byte{k.Root})
}

// Certificate returns Root, parsed.
func (k Key) Certificate() *x509.Certificate { return certificate(k.Root) }

// certificate parses a certificate that was validated before. A missing one is empty.
func certificate(der []byte) *x509.Certificate {
	if c, err := x509.ParseCertificate(der); err == nil {
		return c
	}
	return &x509.Certificate{}
}

// Has reports whether a certificate, DER, is for this key.
func (k Key) Has(der []byte) bool {
	return k.Root != nil && bytes.Equal(k.Certificate().RawSubjectPublicKeyInfo, certificate(der).RawSubjectPublicKeyInfo)
}

func (k Key) selfSigned() [][]byte { return slices.CompactFunc([][]byte{k.Root, k.First}, bytes.Equal) }

// Knows reports whether a certificate, DER, is for one of the keys.
func (r Keyring) Knows(der []byte) bool {
	return r.Next.Has(der) || slices.ContainsFunc(r.lineage(), func(k Key) bool { return k.Has(der) })
}

// lineage returns the keys that sign or have signed, newest first.
func (r Keyring) lineage() []Key { return append([]Key{r.Active}, r.Former...) }

// sound returns the lineage since the last compromise.
func (r Keyring) sound() []Key {
	return slices.DeleteFunc(r.lineage(), func(k Key) bool { return k.Compromised })
}

// published returns the keys of the bundle. The active one is first.
func (r Keyring) published() []Key {
	keys := slices.DeleteFunc(r.lineage(), func(k Key) bool { return k.Private == nil })
	if r.NextStep == model.CAPublishing {
		keys = append(keys, r.Next)
	}
	return keys
}

// signers returns the private keys of published.
func (r Keyring) signers() (out []crypto.Signer, err error) {
	for _, k := range r.published() {
		key, err := parseSigner(k.Private)
		if err != nil {
			return nil, err
		}
		out = append(out, key)
	}
	return out, nil
}

// Text returns the content of the CA's file.
func (r Keyring) Text() ([]byte, error) {
	whole, err := json.Marshal(r)
	return slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: keyBlock, Bytes: r.Active.Private}),
		pem.EncodeToMemory(&pem.Block{Type: certBlock, Bytes: r.Active.First}),
		pem.EncodeToMemory(&pem.Block{Type: keyringBlock, Bytes: whole})), err
}

// ParseKeyring reads the CA's file, also that of formats 1 and 2, which has one key.
func ParseKeyring(text []byte) (Keyring, error) {
	active, err := Parse(text)
	if err != nil {
		return Keyring{}, err
	}
	at := bytes.Index(text, []byte("-----BEGIN "+keyringBlock))
	if at < 0 {
		return NewKeyring(active)
	}
	var r Keyring
	if rings := pemtext.OfType(text[at:], keyringBlock); rings == nil || json.Unmarshal(rings[0], &r) != nil || !r.Active.Has(active.Root()) {
		return Keyring{}, errors.New("its keyring is damaged, or belongs to another key")
	}
	for _, k := range append(r.published(), r.Active) {
		if _, err := k.Authority(); err != nil {
			return Keyring{}, fmt.Errorf("its keyring is damaged: %w", err)
		}
	}
	return r, nil
}

// Continues reports whether one file of a CA is a later state of another, so that it may overwrite it.
func Continues(before, after []byte) bool {
	was, unread := ParseKeyring(before)
	is, err := ParseKeyring(after)
	return unread == nil && err == nil && slices.ContainsFunc(is.lineage(), func(k Key) bool { return k.Has(was.Active.Root) })
}
