package foreign

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"unicode"
)

// checkRoot returns why a certificate cannot be a root of a trust domain.
func checkRoot(domain string, der []byte) error {
	c, err := x509.ParseCertificate(der)
	switch {
	case err != nil:
		return err
	case !c.IsCA:
		return errors.New("it is not a CA certificate")
	case !bytes.Equal(c.RawSubject, c.RawIssuer):
		return errors.New("it is an intermediate CA, and Envoy needs the self-signed root")
	case !supportedKey(c.PublicKey):
		return errors.New("its key is neither ECDSA of at least 256 bits nor RSA of 2048 to 8192 bits")
	case c.SignatureAlgorithm == x509.UnknownSignatureAlgorithm || !canonical(c):
		return errors.New("its encoding or signature algorithm is not standard")
	}
	for _, id := range c.URIs {
		if id.Scheme == "spiffe" && id.Host != domain {
			return fmt.Errorf("it is a CA of trust domain %q", id.Host)
		}
	}
	return nil
}

// ambiguous reports whether Envoy cannot tell the roots of two keys apart. It tries only the first one that fits.
func ambiguous(roots []*x509.Certificate) bool {
	return slices.ContainsFunc(roots, func(a *x509.Certificate) bool {
		return slices.ContainsFunc(roots, func(b *x509.Certificate) bool {
			return bytes.Equal(a.RawSubject, b.RawSubject) && !bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo) &&
				(len(a.SubjectKeyId) == 0 || bytes.Equal(a.SubjectKeyId, b.SubjectKeyId))
		})
	})
}

func supportedKey(key any) bool {
	switch k := key.(type) {
	case *ecdsa.PublicKey:
		return k.Params().BitSize >= 256
	case *rsa.PublicKey:
		return k.N.BitLen() >= 2048 && k.N.BitLen() <= 8192
	}
	return false
}

// certificate is the ASN.1 structure of RFC 5280, without unique identifiers.
type certificate struct {
	Signed struct {
		Version    int `asn1:"explicit,tag:0"`
		Serial     *big.Int
		Algorithm  pkix.AlgorithmIdentifier
		Issuer     []attributeSET
		Validity   struct{ NotBefore, NotAfter asn1.RawValue }
		Subject    []attributeSET
		Key        asn1.RawValue
		Extensions []pkix.Extension `asn1:"explicit,tag:3"`
	}
	Algorithm pkix.AlgorithmIdentifier
	Signature asn1.BitString
}

// attributeSET is a part of a name. encoding/asn1 needs the suffix.
type attributeSET []struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// canonical reports whether a certificate is in strict DER. Go's parser skips some malformed parts for which Envoy would reject the whole validation
// context, and with it every later change to the members' roots and revocations.
func canonical(c *x509.Certificate) bool {
	var parsed certificate
	if _, err := asn1.Unmarshal(c.Raw, &parsed); err != nil {
		return false
	}
	// An error leaves no bytes, which fails the comparison.
	encoded, _ := asn1.Marshal(parsed)
	key, _ := x509.MarshalPKIXPublicKey(c.PublicKey)
	parameters := parsed.Algorithm.Parameters.FullBytes
	const sequence = 0x30
	return bytes.Equal(encoded, c.Raw) && bytes.Equal(key, c.RawSubjectPublicKeyInfo) && parsed.Signature.BitLength%8 == 0 &&
		(len(parameters) == 0 || bytes.Equal(parameters, asn1.NullBytes) || parameters[0] == sequence) &&
		canonicalTime(parsed.Signed.Validity.NotBefore) && canonicalTime(parsed.Signed.Validity.NotAfter) && !slices.ContainsFunc(parsed.Signed.Subject, attributeSET.malformed)
}

func canonicalTime(t asn1.RawValue) bool {
	length := map[int]int{asn1.TagUTCTime: len("YYMMDDhhmmssZ"), asn1.TagGeneralizedTime: len("YYYYMMDDhhmmssZ")}
	return len(t.Bytes) == length[t.Tag] && string(bytes.TrimLeft(t.Bytes, "0123456789")) == "Z"
}

func (set attributeSET) malformed() bool {
	for _, a := range set {
		isText := slices.Contains([]byte{asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagIA5String, asn1.TagT61String}, a.Value.FullBytes[0])
		if !isText || strings.ContainsFunc(string(a.Value.Bytes), func(r rune) bool { return !unicode.IsGraphic(r) }) {
			return true
		}
	}
	return len(set) == 0
}
