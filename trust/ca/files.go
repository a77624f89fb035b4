package ca

import (
	"cmp"
	"crypto"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/pemtext"
)

// maxFile is the largest file that Load reads, in bytes.
const maxFile = 256 << 10

const (
	keyBlock  = "PRIVATE KEY"
	certBlock = "CERTIFICATE"
)

// Save writes the authority to DIR/NAME.pem, readable by its owner only. Key and chain are in one file, so that a crash can never
// leave one without the other.
func (a *Authority) Save(dir, name string) error {
	text, err := a.Text()
	if err == nil {
		err = os.MkdirAll(dir, 0o700)
	}
	if err == nil {
		err = atomicfile.Write(path(dir, name), text, 0o600)
	}
	if err != nil {
		return fmt.Errorf("save authority %s: %w", name, err)
	}
	return nil
}

// Text returns the private key and the chain as PEM, which Parse reads.
func (a *Authority) Text() ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(a.key)
	if err != nil {
		return nil, err
	}
	return append(pem.EncodeToMemory(&pem.Block{Type: keyBlock, Bytes: der}), pemtext.Encode(a.chain...)...), nil
}

// Load reads what Save wrote. The error satisfies errors.Is(err, fs.ErrNotExist) when there is none.
func Load(dir, name string) (*Authority, error) {
	info, err := os.Stat(path(dir, name))
	if err != nil {
		return nil, fmt.Errorf("load authority %s: %w", name, err)
	}
	if info.Size() > maxFile {
		return nil, fmt.Errorf("load authority %s: %d bytes are more than %d", name, info.Size(), maxFile)
	}
	data, err := os.ReadFile(path(dir, name))
	if err != nil {
		return nil, fmt.Errorf("load authority %s: %w", name, err)
	}
	a, err := Parse(data)
	if err != nil {
		return nil, fmt.Errorf("load authority from %s: %w", path(dir, name), err)
	}
	return a, nil
}

// Parse reads the content of a file that Save wrote.
func Parse(data []byte) (*Authority, error) {
	key, chain, err := decode(data)
	if err != nil {
		return nil, err
	}
	return NewAuthority(key, chain)
}

func decode(data []byte) (crypto.Signer, [][]byte, error) {
	keys := pemtext.OfType(data, keyBlock)
	if len(keys) == 0 {
		return nil, nil, cmp.Or(pemtext.UnsupportedKey(data), errors.New("it has no private key"))
	}
	key, err := parseSigner(keys[len(keys)-1])
	return key, pemtext.OfType(data, certBlock), err
}

func path(dir, name string) string { return filepath.Join(dir, name+".pem") }

func parseSigner(pkcs8 []byte) (crypto.Signer, error) {
	parsed, err := x509.ParsePKCS8PrivateKey(pkcs8)
	if err != nil {
		return nil, fmt.Errorf("private key: %w", err)
	}
	signer, ok := parsed.(crypto.Signer)
	if !ok {
		return nil, fmt.Errorf("private key is %T, which cannot sign", parsed)
	}
	return signer, nil
}
