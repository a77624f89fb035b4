package svid

import (
	"bytes"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/spiffe/go-spiffe/v2/bundle/spiffebundle"
	"github.com/spiffe/go-spiffe/v2/spiffeid"

	"github.com/hanse-mesh/hanse/api/model"
)

// RefreshHint is the interval at which peers are asked to fetch a bundle.
const RefreshHint = 5 * time.Minute

// The paths of an issuer's documents, relative to its URL.
const (
	DiscoveryPath = ".well-known/openid-configuration"
	KeysPath      = "jwks.json"
)

// EndpointID returns the SPIFFE ID with which all nodes serve the https_spiffe profile, so that they can share an address.
func EndpointID(federation string) string { return "spiffe://" + federation + "/bundle-endpoint" }

// MarshalBundle returns a bundle in the SPIFFE bundle format, with its linked roots.
func MarshalBundle(b model.Bundle) ([]byte, error) {
	domain, err := spiffeid.TrustDomainFromString(b.TrustDomain)
	if err != nil {
		return nil, err
	}
	roots, err := x509.ParseCertificates(bytes.Join(slices.Concat(b.Roots, b.LinkedRoots()), nil))
	if err != nil {
		return nil, fmt.Errorf("bundle of %s: %w", domain, err)
	}
	keys, err := signatureKeys(b)
	if err != nil {
		return nil, err
	}
	out := spiffebundle.FromX509Authorities(domain, roots)
	for _, k := range keys {
		if err := out.AddJWTAuthority(k.KeyID, k.Key); err != nil {
			return nil, fmt.Errorf("bundle of %s: %w", domain, err)
		}
	}
	if out.Empty() {
		return nil, fmt.Errorf("bundle of %s has no keys", domain)
	}
	if b.Sequence > 0 {
		out.SetSequenceNumber(b.Sequence)
	}
	out.SetRefreshHint(RefreshHint)
	return out.Marshal()
}

// signatureKeys returns a bundle's JWT keys with the use that OpenID verifiers require.
func signatureKeys(b model.Bundle) ([]jose.JSONWebKey, error) {
	out := []jose.JSONWebKey{}
	for _, k := range b.JWTKeys {
		public, err := x509.ParsePKIXPublicKey(k.PublicKey)
		if err != nil {
			return nil, fmt.Errorf("bundle of %s: JWT key %.80q: %w", b.TrustDomain, k.ID, err)
		}
		out = append(out, jose.JSONWebKey{Key: public, KeyID: k.ID, Use: "sig", Algorithm: string(jose.RS256)})
	}
	return out, nil
}

// CheckIssuer returns an error unless a URL can be an OpenID issuer. Verifiers compare issuers as strings, so a trailing slash is rejected, not removed.
func CheckIssuer(issuer string) error {
	u, err := url.Parse(issuer)
	if err != nil || !strings.HasPrefix(issuer, "https://") || u.Hostname() == "" || u.User != nil || strings.ContainsAny(issuer, "?# ") || strings.HasSuffix(issuer, "/") {
		return fmt.Errorf("%q is not an https URL without user, query and trailing slash, such as https://trust.example.org/eu", issuer)
	}
	return nil
}

// OIDCDocuments returns the discovery document and the key set of a member's issuer, by their paths.
func OIDCDocuments(issuer string, b model.Bundle) (map[string][]byte, error) {
	keys, err := signatureKeys(b)
	if err != nil {
		return nil, err
	}
	set, err := json.Marshal(jose.JSONWebKeySet{Keys: keys})
	if err != nil {
		return nil, err
	}
	discovery, err := json.Marshal(struct {
		Issuer     string   `json:"issuer"`
		Keys       string   `json:"jwks_uri"`
		Responses  []string `json:"response_types_supported"`
		Subjects   []string `json:"subject_types_supported"`
		Algorithms []string `json:"id_token_signing_alg_values_supported"`
	}{issuer, issuer + "/" + KeysPath, []string{"id_token"}, []string{"public"}, []string{string(jose.RS256)}})
	return map[string][]byte{DiscoveryPath: discovery, KeysPath: set}, err
}
