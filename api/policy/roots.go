package policy

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
)

// maxRoots bounds a document's own certificate authorities, in bytes.
const maxRoots = 256 << 10

// validateRoots checks the certificate authorities of a field, as PEM; it may be empty.
func validateRoots(field, text string) error {
	if len(text) > maxRoots {
		return fmt.Errorf("%s has %d bytes, more than the %d allowed: include only this server's CA", field, len(text), maxRoots)
	}
	if _, err := certificates(text); err != nil {
		return fmt.Errorf("%s: %w", field, err)
	}
	return nil
}

// certificates returns the certificates of a PEM text, DER, each once.
func certificates(text string) ([][]byte, error) {
	var out [][]byte
	for rest := bytes.ReplaceAll([]byte(text), []byte("\ufeff"), nil); ; {
		var block *pem.Block
		if block, rest = pem.Decode(rest); block == nil {
			if bytes.Contains(rest, []byte("-----BEGIN")) {
				return nil, fmt.Errorf("the data after certificate %d is malformed: copy it again, including its line breaks", len(out))
			}
			break
		}
		if block.Type != "CERTIFICATE" {
			return nil, fmt.Errorf("has a PEM block of type %.40q: include only certificates", block.Type)
		}
		if _, err := x509.ParseCertificate(block.Bytes); err != nil {
			return nil, fmt.Errorf("certificate %d cannot be read: %w", len(out)+1, err)
		}
		if !slices.ContainsFunc(out, func(der []byte) bool { return string(der) == string(block.Bytes) }) {
			out = append(out, block.Bytes)
		}
	}
	if len(out) == 0 && text != "" {
		return nil, errors.New("has no certificate: specify PEM data, which starts with -----BEGIN CERTIFICATE-----, or omit it to use the system roots")
	}
	return out, nil
}
