// Package foreign owns the bundles of SPIFFE trust domains outside the federation: how they are fetched and parsed, and which of them replaces the last good one.
package foreign

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/spiffe/go-spiffe/v2/bundle/spiffebundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/pemtext"
)

// maxRoots bounds a bundle, whose roots are copied into many validation contexts of every Envoy.
const maxRoots = 32

const byteOrderMark = "\ufeff"

// Bundle is the usable part of a published bundle. Sequence is 0 if it has none.
type Bundle struct {
	model.Bundle
	RefreshHint time.Duration
	// Ignored describes the first unusable entry, if there is one.
	Ignored string
}

// Parse reads a SPIFFE bundle, or PEM certificates.
func Parse(domain, text string) (Bundle, error) {
	text = strings.TrimSpace(strings.ReplaceAll(text, byteOrderMark, ""))
	if strings.HasPrefix(text, "{") {
		return parseJSON(domain, []byte(text))
	}
	b := Bundle{Bundle: model.Bundle{TrustDomain: domain}}
	blocks, err := pemtext.Blocks(text)
	for i, block := range blocks {
		if block.Type != "CERTIFICATE" {
			return Bundle{}, fmt.Errorf("it has a PEM block of type %.40q: include only certificates", block.Type)
		}
		b.ignore(i+1, b.addRoot(block.Bytes))
	}
	if err != nil || len(blocks) == 0 {
		return Bundle{}, errors.New("it is neither complete PEM certificates nor a SPIFFE bundle")
	}
	return b.finish()
}

func parseJSON(domain string, data []byte) (Bundle, error) {
	td, err := spiffeid.TrustDomainFromString(domain)
	if err != nil {
		return Bundle{}, err
	}
	var set struct {
		Keys     json.RawMessage `json:"keys"`
		Sequence uint64          `json:"spiffe_sequence"`
		Hint     int64           `json:"spiffe_refresh_hint"`
	}
	if err := json.Unmarshal(bytes.TrimPrefix(data, []byte(byteOrderMark)), &set); err != nil {
		return Bundle{}, fmt.Errorf("it is not a SPIFFE bundle: %w", err)
	}
	// go-spiffe encodes an empty bundle's keys as null.
	var keys []json.RawMessage
	if json.Unmarshal(set.Keys, &keys) != nil {
		return Bundle{}, errors.New(`it is not a SPIFFE bundle: "keys" is missing, or not a list`)
	}
	b := Bundle{Bundle: model.Bundle{TrustDomain: domain, Sequence: set.Sequence}}
	b.RefreshHint = time.Duration(min(max(set.Hint, 0), int64(longestRefresh/time.Second))) * time.Second
	for i, key := range keys {
		b.ignore(i+1, b.addKey(td, key))
	}
	if len(keys) > 0 && len(b.Roots)+len(b.JWTKeys) == 0 && b.Ignored == "" {
		return Bundle{}, errors.New("it is not a SPIFFE bundle: no key has the use x509-svid or jwt-svid")
	}
	return b.finish()
}

// addKey parses one key by itself, because go-spiffe rejects a whole bundle for one key that it cannot read.
func (b *Bundle) addKey(td spiffeid.TrustDomain, key json.RawMessage) error {
	// A bundle would skip a key of an unknown type without a word.
	if err := new(jose.JSONWebKey).UnmarshalJSON(key); err != nil {
		return err
	}
	one, err := spiffebundle.Parse(td, fmt.Appendf(nil, `{"keys":[%s]}`, key))
	if err != nil {
		return err
	}
	for id, public := range one.JWTAuthorities() {
		der, err := x509.MarshalPKIXPublicKey(public)
		if err != nil {
			return err
		}
		b.JWTKeys = append(b.JWTKeys, model.JWTKey{ID: id, PublicKey: der})
	}
	if roots := one.X509Authorities(); len(roots) > 0 {
		return b.addRoot(roots[0].Raw)
	}
	return nil
}

func (b *Bundle) addRoot(der []byte) error {
	err := checkRoot(b.TrustDomain, der)
	if err == nil {
		b.Roots = append(b.Roots, der)
	}
	return err
}

func (b *Bundle) ignore(entry int, why error) {
	if why != nil && b.Ignored == "" {
		b.Ignored = fmt.Sprintf("entry %d is unusable: %.200v", entry, why)
	}
}

// finish sorts the entries, so that their order changes no configuration. A damaged bundle must not pass for an empty one, which withdraws trust.
func (b *Bundle) finish() (Bundle, error) {
	slices.SortFunc(b.Roots, bytes.Compare)
	slices.SortStableFunc(b.JWTKeys, func(x, y model.JWTKey) int { return strings.Compare(x.ID, y.ID) })
	switch b.Roots = slices.CompactFunc(b.Roots, bytes.Equal); {
	case len(b.Roots) == 0 && b.Ignored != "":
		return Bundle{}, errors.New(b.Ignored)
	case len(b.Roots) > maxRoots:
		return Bundle{}, fmt.Errorf("it has %d roots, more than the %d allowed", len(b.Roots), maxRoots)
	case b.Ignored == "" && ambiguous(certificates(b.Roots)):
		b.Ignored = "two roots have the same subject and no distinct key identifiers, so Envoy uses only one of them"
	}
	return *b, nil
}

// ValidAt returns an error if the bundle has roots, and none is valid at a time.
func (b Bundle) ValidAt(now time.Time) error {
	switch {
	case len(b.Roots) == 0 || slices.ContainsFunc(certificates(b.Roots), func(c *x509.Certificate) bool { return !now.Before(c.NotBefore) && !now.After(c.NotAfter) }):
		return nil
	case now.After(b.Expiry()):
		return fmt.Errorf("its last root expired at %s", b.Expiry().Format(time.RFC3339))
	}
	return errors.New("none of its roots is valid yet: compare the clocks")
}

// Expiry returns the time at which the last root expires.
func (b Bundle) Expiry() (last time.Time) {
	for _, c := range certificates(b.Roots) {
		if c.NotAfter.After(last) {
			last = c.NotAfter
		}
	}
	return last
}

func certificates(roots [][]byte) (out []*x509.Certificate) {
	for _, der := range roots {
		if c, err := x509.ParseCertificate(der); err == nil {
			out = append(out, c)
		}
	}
	return out
}
