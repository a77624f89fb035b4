// Package pemtext owns the reading and writing of PEM, so that whatever validation accepts is also what gets used.
//
// Nodes validate stored policies with it, so all releases must agree on which texts are valid.
package pemtext

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const begin, certificate = "-----BEGIN", "CERTIFICATE"

// ErrSkipped is the error for a damaged block that an intact one follows. Any other error takes precedence.
var ErrSkipped = errors.New("is truncated or damaged: copy it again")

// clean removes byte order marks. Windows editors begin each file of a concatenated chain with one.
func clean[T string | []byte](text T) []byte {
	return []byte(strings.ReplaceAll(string(text), "\ufeff", ""))
}

// Blocks returns the intact blocks of a text, and an error if it has others.
func Blocks[T string | []byte](text T) (out []*pem.Block, err error) {
	for rest := clean(text); bytes.Contains(rest, []byte(begin)); {
		block, next := pem.Decode(rest)
		if block == nil {
			return out, fmt.Errorf("PEM block %d is truncated or damaged: copy it again, including its line breaks", len(out)+1)
		}
		if err == nil && bytes.Count(rest[:len(rest)-len(next)], []byte(begin)) > 1 {
			err = fmt.Errorf("PEM block %d %w", len(out)+1, ErrSkipped)
		}
		out, rest = append(out, block), next
	}
	return out, err
}

// OfType returns the contents of the intact blocks of one type.
func OfType[T string | []byte](text T, kind string) (out [][]byte) {
	blocks, _ := Blocks(text)
	for _, b := range blocks {
		if b.Type == kind {
			out = append(out, b.Bytes)
		}
	}
	return out
}

// Certificates returns the distinct valid certificates of a text, and an error if it has none, or any other block.
func Certificates[T string | []byte](text T) (out []*x509.Certificate, err error) {
	blocks, damage := Blocks(text)
	for i, b := range blocks {
		switch c, invalid := x509.ParseCertificate(b.Bytes); {
		case b.Type != certificate:
			err = cmp.Or(err, fmt.Errorf("PEM block %d has type %.40q: include only certificates", i+1, b.Type))
		case invalid != nil:
			err = cmp.Or(err, fmt.Errorf("PEM block %d is not a certificate (convert a .p7b file with 'openssl pkcs7 -print_certs'): %w", i+1, invalid))
		case !slices.ContainsFunc(out, c.Equal):
			out = append(out, c)
		}
	}
	if err = cmp.Or(err, damage); err == nil && len(out) == 0 {
		err = errors.New("no certificate found: PEM data starts with -----BEGIN CERTIFICATE-----")
	}
	return out, err
}

// DER is Certificates with the result in DER.
func DER[T string | []byte](text T) (out [][]byte, err error) {
	certs, err := Certificates(text)
	for _, c := range certs {
		out = append(out, c.Raw)
	}
	return out, err
}

// Pool returns the valid certificates of a text. It is never nil, which would stand for the system roots.
func Pool(text string) *x509.CertPool {
	pool := x509.NewCertPool()
	certs, _ := Certificates(text)
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool
}

// KeyPair reads a certificate chain and its private key.
func KeyPair[T string | []byte](chain, key T) (tls.Certificate, error) {
	pair, err := tls.X509KeyPair(clean(chain), clean(key))
	if err != nil {
		err = cmp.Or(UnsupportedKey(key), err)
	}
	return pair, err
}

// UnsupportedKey returns an error if a text has an intact private key in a form that cannot be used.
func UnsupportedKey[T string | []byte](text T) error {
	rsaPSS := asn1.ObjectIdentifier{1, 2, 840, 113549, 1, 1, 10}
	blocks, _ := Blocks(text)
	for _, b := range blocks {
		if b.Type == "ENCRYPTED PRIVATE KEY" || strings.Contains(b.Headers["Proc-Type"], "ENCRYPTED") {
			return errors.New("the private key is encrypted: decrypt it with 'openssl pkey'")
		}
		var key struct {
			Version   int
			Algorithm pkix.AlgorithmIdentifier
		}
		if _, err := asn1.Unmarshal(b.Bytes, &key); err == nil && key.Algorithm.Algorithm.Equal(rsaPSS) {
			return errors.New("the private key has the type RSA-PSS, which is not supported: use an ordinary RSA key, or ECDSA")
		}
	}
	return nil
}

// Encode returns DER certificates as PEM.
func Encode(certs ...[]byte) (out []byte) {
	for _, der := range certs {
		out = append(out, pem.EncodeToMemory(&pem.Block{Type: certificate, Bytes: der})...)
	}
	return out
}

// Usable returns only the valid certificates of a text, because Envoy rejects a whole file for one invalid block.
func Usable[T string | []byte](text T) string {
	certs, _ := DER(text)
	return string(Encode(certs...))
}
