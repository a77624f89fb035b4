package identity

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/pemtext"
	"github.com/hanse-mesh/hanse/internal/textfile"
)

// maxFile is the largest file that is read, in bytes.
const maxFile = 256 << 10

const (
	keyBlock  = "PRIVATE KEY"
	certBlock = "CERTIFICATE"
)

// LoadOrCreateKey reads an ECDSA key (PKCS#8, PEM) from path, or makes one there on P-256, readable by its owner only. A file that
// holds no key is an error: it is never overwritten.
func LoadOrCreateKey(path string) (crypto.Signer, error) {
	data, err := readBounded(path)
	if errors.Is(err, fs.ErrNotExist) {
		return createKey(path)
	}
	if err != nil {
		return nil, fmt.Errorf("load key: %w", err)
	}
	key, err := ParseKey(data)
	if err != nil {
		return nil, fmt.Errorf("load key from %s: %w", path, err)
	}
	return key, nil
}

// ParseKey parses an ECDSA key (PKCS#8, PEM).
func ParseKey(text []byte) (crypto.Signer, error) {
	keys := pemtext.OfType(text, keyBlock)
	if keys == nil {
		return nil, fmt.Errorf("it has no PEM block %q", keyBlock)
	}
	parsed, err := x509.ParsePKCS8PrivateKey(keys[0])
	if err != nil {
		return nil, err
	}
	key, ok := parsed.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("it is %T, not ECDSA", parsed)
	}
	return key, nil
}

// NewKey generates a key on P-256, and returns it with the text that ParseKey reads.
func NewKey() (crypto.Signer, []byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, nil, err
	}
	return key, pem.EncodeToMemory(&pem.Block{Type: keyBlock, Bytes: der}), nil
}

func createKey(path string) (crypto.Signer, error) {
	key, text, err := NewKey()
	if err != nil {
		return nil, fmt.Errorf("generate key %s: %w", path, err)
	}
	if err := write(path, text); err != nil {
		return nil, fmt.Errorf("generate key: %w", err)
	}
	return key, nil
}

// SaveChain writes certificates (DER) to path as PEM, in order.
func SaveChain(path string, chain [][]byte) error {
	if err := write(path, pemtext.Encode(chain...)); err != nil {
		return fmt.Errorf("save certificates: %w", err)
	}
	return nil
}

// LoadChain reads what SaveChain wrote. The error satisfies errors.Is(err, fs.ErrNotExist) when there is no file.
func LoadChain(path string) ([][]byte, error) {
	data, err := readBounded(path)
	if err != nil {
		return nil, fmt.Errorf("load certificates: %w", err)
	}
	chain := pemtext.OfType(data, certBlock)
	if _, err := parseCertificates(chain); err != nil {
		return nil, fmt.Errorf("load certificates from %s: %w", path, err)
	}
	return chain, nil
}

func write(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(path, data, 0o600)
}

// readBounded reads a file of PEM blocks in any encoding that editors save. Bytes that are no text are accepted if there are PEM blocks all the same:
// other programs write comments between them, perhaps in an old encoding.
func readBounded(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.Size() > maxFile {
		return nil, fmt.Errorf("%s has %d bytes, more than %d", path, info.Size(), maxFile)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	text, err := textfile.Text(data)
	if err == nil {
		return []byte(text), nil
	}
	if blocks, _ := pemtext.Blocks(data); blocks != nil {
		return data, nil
	}
	return nil, fmt.Errorf("%s: %w", path, err)
}
