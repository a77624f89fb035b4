package upstream

import (
	"bytes"
	"crypto"
	"crypto/x509"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/internal/pemtext"
	"github.com/hanse-mesh/hanse/internal/pki"
	"github.com/hanse-mesh/hanse/internal/textfile"
)

const (
	// MaxText is the size limit of a CA's response, in bytes.
	MaxText = 256 << 10
	// maxChain and maxCertificate (in bytes) bound what every TLS handshake of the cluster carries.
	maxChain       = 5
	maxCertificate = 8 << 10
)

// Chain reads the certificates that a company's CA has returned for a key, in any order, and checks that workloads of the trust domain can be certified under them.
// It returns them as DER, from the intermediate upwards. The root is optional.
func Chain(text []byte, key crypto.PublicKey, trustDomain string, now time.Time) ([][]byte, error) {
	certs, err := Parse(text)
	if err != nil {
		return nil, err
	}
	if certs, err = order(certs, key); err != nil {
		return nil, err
	}
	// Some CAs drop requested names, so a certificate may have none.
	for _, uri := range certs[0].URIs {
		if want := "spiffe://" + trustDomain; uri.Scheme == "spiffe" && uri.String() != want {
			return nil, fmt.Errorf("%s is for another trust domain: it names %.100q instead of %s", named(certs[0]), uri, want)
		}
	}
	var out [][]byte
	for below, c := range certs {
		if err := checkCA(c, below, trustDomain, now); err != nil {
			return nil, fmt.Errorf("%s %w", named(c), err)
		}
		out = append(out, c.Raw)
	}
	return out, nil
}

func named(c *x509.Certificate) string { return fmt.Sprintf("certificate %.100q", c.Subject) }

// Parse returns the distinct certificates of a file: X.509 or PKCS #7, as PEM or DER.
func Parse(data []byte) ([]*x509.Certificate, error) {
	if len(data) > MaxText {
		return nil, fmt.Errorf("the chain has more than %d bytes: include only the intermediate and its issuers", MaxText)
	}
	if c, err := x509.ParseCertificate(data); err == nil {
		return []*x509.Certificate{c}, nil
	}
	if certs := inPKCS7(data); certs != nil {
		data = certs
	}
	text, err := textfile.Text(data)
	if err != nil {
		return nil, fmt.Errorf("the chain is not PEM, and neither one certificate nor PKCS #7 in DER: %w", err)
	}
	// The files of a chain may have been joined without line breaks.
	out, err := pemtext.Certificates(unpacked(strings.ReplaceAll(text, "-----BEGIN", "\n-----BEGIN")))
	switch {
	case err != nil:
		return nil, err
	case len(out) > maxChain:
		return nil, fmt.Errorf("the chain has %d certificates, more than %d: include only the intermediate and its issuers", len(out), maxChain)
	}
	return out, nil
}

// order returns the path from the key's certificate upwards. Other certificates for the keys on that path are dropped: Vault returns every version of a
// reissued or cross-signed CA.
func order(certs []*x509.Certificate, key crypto.PublicKey) ([]*x509.Certificate, error) {
	slices.SortStableFunc(certs, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	public, ok := key.(interface{ Equal(crypto.PublicKey) bool })
	at := slices.IndexFunc(certs, func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) })
	if at < 0 {
		return nil, errors.New("the certificates are for another key: have the CA sign this cluster's latest request")
	}
	if pki.Signed(certs[at], certs[at]) {
		return nil, fmt.Errorf("%s is self-signed: have your CA sign the request", named(certs[at]))
	}
	var path, dropped []*x509.Certificate
	for at >= 0 {
		c := certs[at]
		path = append(path, c)
		certs = slices.DeleteFunc(certs, func(o *x509.Certificate) bool {
			same := bytes.Equal(o.RawSubjectPublicKeyInfo, c.RawSubjectPublicKeyInfo)
			if same {
				dropped = append(dropped, o)
			}
			return same
		})
		at = slices.IndexFunc(certs, func(issuer *x509.Certificate) bool { return pki.Signed(issuer, c) })
	}
	for _, c := range certs {
		if !slices.ContainsFunc(dropped, func(o *x509.Certificate) bool { return pki.Signed(c, o) }) {
			last := path[len(path)-1]
			if slices.ContainsFunc(certs, func(issuer *x509.Certificate) bool { return unverifiable(issuer, last) }) {
				return nil, fmt.Errorf("the signature of %s cannot be checked, because its algorithm or its issuer's key type is not supported. "+
					"RSA-PSS needs an ordinary RSA key, and a salt as long as the hash (openssl: -sigopt rsa_pss_saltlen:digest)", named(last))
			}
			return nil, fmt.Errorf("%s did not sign %s: remove it, or add the missing issuer %.100q", named(c), named(last), last.Issuer)
		}
	}
	return path, nil
}

// unverifiable reports whether a certificate names an issuer, but Go cannot check the signature.
func unverifiable(issuer, c *x509.Certificate) bool {
	return bytes.Equal(c.RawIssuer, issuer.RawSubject) && (issuer.PublicKey == nil || c.SignatureAlgorithm == x509.UnknownSignatureAlgorithm)
}

// unpacked returns a PEM text with its PKCS #7 blocks replaced by their certificates. Their label is no guide: Windows uses CERTIFICATE.
func unpacked(text string) string {
	blocks, err := pemtext.Blocks(text)
	if err != nil {
		return text
	}
	var out []byte
	for _, b := range blocks {
		certs := inPKCS7(b.Bytes)
		if certs == nil {
			certs = pem.EncodeToMemory(b)
		}
		out = append(out, certs...)
	}
	return string(out)
}

// inPKCS7 returns the certificates of a SignedData (RFC 5652, section 5.1) as PEM; nil for anything else.
func inPKCS7(der []byte) (text []byte) {
	var message struct {
		Type    asn1.ObjectIdentifier
		Content struct {
			Version          int
			Digests, Payload asn1.RawValue
			Certificates     []asn1.RawValue `asn1:"tag:0"`
		} `asn1:"explicit,tag:0"`
	}
	if _, err := asn1.Unmarshal(der, &message); err != nil {
		return nil
	}
	for _, c := range message.Content.Certificates {
		text = append(text, pemtext.Encode(c.FullBytes)...)
	}
	return text
}
