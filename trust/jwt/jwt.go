// Package jwt owns which JSON Web Tokens (RFC 7519) of identity providers prove who an operator is.
//
// A token counts when a provider of the federation names its issuer and one of its audiences, when it is valid now, and when a key of
// the provider has signed it by an algorithm with public keys. The package is pure: keys and time are arguments. No error repeats a token.
package jwt

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/json"
	josejwt "github.com/go-jose/go-jose/v4/jwt"

	"github.com/hanse-mesh/hanse/api/policy"
)

// Leeway is the largest difference between the clocks of an issuer and of a node.
const Leeway = time.Minute

const (
	// maxToken is the longest text of a token, in bytes.
	maxToken = 16 << 10
	// maxShown is the longest part of a claim that an error repeats, in characters.
	maxShown = 80
)

// algorithms are the accepted signature algorithms (RFC 7518, RFC 8037): none whose key is a shared secret, because an issuer's keys are public.
var algorithms = []jose.SignatureAlgorithm{
	jose.RS256, jose.RS384, jose.RS512, jose.PS256, jose.PS384, jose.PS512, jose.ES256, jose.ES384, jose.ES512, jose.EdDSA,
}

// Algorithms returns the names of the accepted signature algorithms.
func Algorithms() []string {
	var names []string
	for _, a := range algorithms {
		names = append(names, string(a))
	}
	return names
}

var (
	// ErrUnknownKey means that no held key is the one that the token names: the issuer may have a newer one.
	ErrUnknownKey = errors.New("it is signed with a key that the provider does not publish")
	// ErrNoKeys means that a token could not be verified, because a provider's keys have never been fetched.
	ErrNoKeys = errors.New("the provider's keys are not known yet")
)

// Identity is the user and the groups that a token names.
type Identity struct {
	// Provider is the name of the IdentityProvider that accepts the token, Issuer its issuer.
	Provider, Issuer string
	User             string
	Groups           []string
}

// Token is a token that was parsed, but not verified: its claims must not be trusted yet.
type Token struct {
	signed *jose.JSONWebSignature
	issuer string
}

// LooksLikeToken reports whether a text has the form of a token: three parts with points between them.
func LooksLikeToken(text string) bool { return strings.Count(text, ".") == 2 }

var errUnreadable = errors.New("the JWT cannot be parsed: copy the entire token")

// Read parses a token's text; white space around it is ignored. Errors tell what is wrong with its form or its algorithm.
func Read(text string) (Token, error) {
	if len(text) > maxToken {
		return Token{}, fmt.Errorf("the JWT has more than %d bytes", maxToken)
	}
	text = strings.TrimSpace(text)
	if !canonical(text) {
		return Token{}, errUnreadable
	}
	signed, err := jose.ParseSignedCompact(text, algorithms)
	var algorithm *jose.ErrUnexpectedSignatureAlgorithm
	switch {
	case errors.As(err, &algorithm):
		return Token{}, fmt.Errorf("the JWT is signed with algorithm %.20q: only %v are accepted", algorithm.Got, algorithms)
	case err != nil:
		return Token{}, errUnreadable
	}
	var claims struct {
		Issuer string `json:"iss"`
	}
	if err := json.Unmarshal(signed.UnsafePayloadWithoutVerification(), &claims); err != nil || claims.Issuer == "" {
		return Token{}, errors.New(`the JWT has no "iss" (issuer) claim`)
	}
	return Token{signed: signed, issuer: claims.Issuer}, nil
}

// canonical reports whether each part is base64url as RFC 7515 writes it: without padding, white space or stray bits at its end. The library decodes
// more than that, but a token must have one text only, as its text may serve as its name elsewhere.
func canonical(text string) bool {
	for part := range strings.SplitSeq(text, ".") {
		data, err := base64.RawURLEncoding.DecodeString(part)
		if err != nil || base64.RawURLEncoding.EncodeToString(data) != part {
			return false
		}
	}
	return true
}

// SignedBy reports whether one of the keys has signed the token.
func (t Token) SignedBy(keys Keys) bool {
	_, err := t.verify(keys)
	return err == nil
}

// Providers returns those of the list whose issuer the token names, or an error when there are none.
func (t Token) Providers(list []policy.IdentityProvider) ([]policy.IdentityProvider, error) {
	var out []policy.IdentityProvider
	for _, p := range list {
		if p.Spec.Issuer == t.issuer {
			out = append(out, p)
		}
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("the JWT's issuer %q is not an identity provider of this federation: see 'hanse get identity-providers'", shown(t.issuer))
	}
	return out, nil
}

// Judge verifies the token by the rules of a provider, and returns the identity that it names. The error is ErrUnknownKey when none of the keys is
// the one that the token names.
func (t Token) Judge(p policy.IdentityProvider, keys Keys, now time.Time) (Identity, error) {
	payload, err := t.verify(keys)
	if err != nil {
		return Identity{}, err
	}
	var registered josejwt.Claims
	var all map[string]any
	// The library's own decoder refuses repeated names and takes none for another that differs in case.
	if json.Unmarshal(payload, &registered) != nil || json.Unmarshal(payload, &all) != nil {
		return Identity{}, errors.New("its claims cannot be read")
	}
	if err := judge(registered, p.Spec, now); err != nil {
		return Identity{}, err
	}
	id := Identity{Provider: p.Name, Issuer: registered.Issuer}
	if id.User, err = userOf(all, claimName(p.Spec.UserClaim, "sub")); err != nil {
		return Identity{}, err
	}
	if id.Groups, err = groupsOf(all, claimName(p.Spec.GroupsClaim, "groups")); err != nil {
		return Identity{}, err
	}
	return id, nil
}

// verify returns the token's content if one of the keys has signed it.
func (t Token) verify(keys Keys) ([]byte, error) {
	header := t.signed.Signatures[0].Header
	signers := keys.candidates(header.KeyID, header.Algorithm)
	if len(signers) == 0 {
		return nil, ErrUnknownKey
	}
	for _, k := range signers {
		if payload, err := t.signed.Verify(k.Key); err == nil {
			return payload, nil
		}
	}
	return nil, errors.New("its signature is invalid")
}

// judge checks the registered claims.
func judge(c josejwt.Claims, spec policy.IdentityProviderSpec, now time.Time) error {
	if c.Expiry == nil {
		return errors.New(`it has no expiry: the "exp" claim is missing`)
	}
	err := c.ValidateWithLeeway(josejwt.Expected{Issuer: spec.Issuer, AnyAudience: spec.Audiences, Time: now}, Leeway)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, josejwt.ErrInvalidIssuer):
		return fmt.Errorf("its issuer is %q, not the provider's", shown(c.Issuer))
	case errors.Is(err, josejwt.ErrInvalidAudience):
		return fmt.Errorf("its audience %q is not among the provider's audiences", shown(strings.Join(c.Audience, " ")))
	case errors.Is(err, josejwt.ErrExpired):
		return fmt.Errorf("it expired at %s, and the local time is %s: get a new one", stamp(c.Expiry.Time()), stamp(now))
	case errors.Is(err, josejwt.ErrNotValidYet):
		return fmt.Errorf("it is not valid before %s, and the local time is %s: clocks may differ", stamp(c.NotBefore.Time()), stamp(now))
	default:
		return fmt.Errorf("it was issued in the future, and the local time is %s: clocks may differ", stamp(now))
	}
}

func claimName(given, usual string) string {
	if given != "" {
		return given
	}
	return usual
}

// maxUser is the longest name of a user or group, in bytes; role bindings have the same limit.
const maxUser = 256

func userOf(claims map[string]any, name string) (string, error) {
	user, ok := claims[name].(string)
	if !ok || user == "" {
		return "", fmt.Errorf("it has no claim %q with the user name: see the provider's userClaim", shown(name))
	}
	// Without verification, anybody could claim this address. Some issuers, such as Cognito, write the value as a string.
	if verified, said := claims["email_verified"]; name == "email" && said && verified != true && verified != "true" {
		return "", errors.New(`its claim "email" is not verified by the issuer`)
	}
	return user, checkName(name, user)
}

// groupsOf returns the groups in a claim, which may be one name or a list; without the claim there are none.
func groupsOf(claims map[string]any, name string) ([]string, error) {
	var out []string
	switch v := claims[name].(type) {
	case nil:
	case string:
		out = []string{v}
	case []any:
		for _, e := range v {
			group, ok := e.(string)
			if !ok {
				return nil, fmt.Errorf("its claim %q contains values that are not group names", shown(name))
			}
			out = append(out, group)
		}
	default:
		return nil, fmt.Errorf("its claim %q is neither a name nor a list of names", shown(name))
	}
	for _, group := range out {
		if err := checkName(name, group); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// checkName refuses names that are too long, or could not be shown in one line.
func checkName(claim, name string) error {
	if len(name) > maxUser || strings.ContainsFunc(name, func(r rune) bool { return r < ' ' || r == 0x7f }) {
		return fmt.Errorf("its claim %q is not a string of at most %d bytes", shown(claim), maxUser)
	}
	return nil
}

func shown(text string) string {
	if runes := []rune(text); len(runes) > maxShown {
		return string(slices.Clip(runes[:maxShown])) + "…"
	}
	return text
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }
