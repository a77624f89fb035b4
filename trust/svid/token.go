package svid

import (
	"cmp"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"github.com/hanse-mesh/hanse/api/model"
)

// TokenTTL is the lifetime of a JWT-SVID. It is short because a token cannot be revoked.
const TokenTTL = 5 * time.Minute

const (
	maxAudiences     = 16
	maxAudienceBytes = 2048
)

// CheckAudiences returns an error unless a JWT-SVID can have these audiences.
func CheckAudiences(audiences []string) error {
	if len(audiences) == 0 || len(audiences) > maxAudiences {
		return fmt.Errorf("a JWT-SVID must have 1 to %d audiences, not %d", maxAudiences, len(audiences))
	}
	for _, a := range audiences {
		if a == "" || len(a) > maxAudienceBytes {
			return fmt.Errorf("an audience must have 1 to %d bytes, not %d", maxAudienceBytes, len(a))
		}
	}
	return nil
}

// Sign returns a JWT-SVID. An empty issuer is omitted: SPIFFE verifiers go by the subject's trust domain.
func (k Keys) Sign(issuer, spiffeID string, audiences []string, now time.Time) (string, error) {
	if k.Current == nil {
		return "", errors.New("the cluster has no JWT signing key yet: after an upgrade, run 'hanse upgrade commit'")
	}
	key, err := x509.ParsePKCS1PrivateKey(k.Current.Private)
	if err != nil {
		return "", fmt.Errorf("read the JWT signing key: %w", err)
	}
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.RS256, Key: jose.JSONWebKey{Key: key, KeyID: k.Current.id()}}, new(jose.SignerOptions).WithType("JWT"))
	if err != nil {
		return "", err
	}
	return jwt.Signed(signer).Claims(jwt.Claims{
		Issuer: issuer, Subject: spiffeID, Audience: audiences, ID: rand.Text(), IssuedAt: jwt.NewNumericDate(now), Expiry: jwt.NewNumericDate(now.Add(TokenTTL)),
	}).Serialize()
}

// ParseTokenFiles reads entries of the form NAME=AUDIENCE, and returns the audiences by name.
func ParseTokenFiles(entries []string) (map[string]string, error) {
	out := map[string]string{}
	for _, entry := range entries {
		name, audience, _ := strings.Cut(entry, "=")
		if err := cmp.Or(model.ValidateLabel("name", name), CheckAudiences([]string{audience})); err != nil {
			return nil, fmt.Errorf("%.80q is not NAME=AUDIENCE: %w", entry, err)
		}
		if out[name] != "" {
			return nil, fmt.Errorf("the name %s is used twice", name)
		}
		out[name] = audience
	}
	return out, nil
}
