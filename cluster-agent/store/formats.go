package store

import (
	"bytes"
	"crypto"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"time"

	"github.com/hanse-mesh/hanse/internal/pemtext"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
)

func parseList(data []byte) error   { return parseJSON(data, '[') }
func parseObject(data []byte) error { return parseJSON(data, '{') }

// parseJSON checks the syntax and the outermost type; the fields are up to the file's owner. It accepts null, which
// is how an empty list or a withdrawal is stored.
func parseJSON(data []byte, opening byte) error {
	if !json.Valid(data) {
		return errors.New("it is not valid JSON")
	}
	value := bytes.TrimSpace(data)
	if value[0] != opening && string(value) != "null" {
		return fmt.Errorf("it does not begin with %c", opening)
	}
	return nil
}

func parseKey(data []byte) error {
	_, err := identity.ParseKey(data)
	return err
}

func parseChain(data []byte) error {
	_, err := pemtext.Certificates(data)
	return err
}

func parseKeyring(data []byte) error {
	_, err := ca.ParseKeyring(data)
	return err
}

func parseEpoch(data []byte) error {
	_, err := epochOf(data)
	return err
}

func epochOf(data []byte) (uint64, error) {
	return strconv.ParseUint(string(bytes.TrimSpace(data)), 10, 64)
}

func parseTime(data []byte) error {
	_, err := time.Parse(time.RFC3339, string(data))
	return err
}

// parseCache checks for a line of JSON, followed by messages that each begin with their length.
func parseCache(data []byte) error {
	head, rest, found := bytes.Cut(data, []byte("\n"))
	if !found {
		return io.ErrUnexpectedEOF
	}
	for len(rest) > 0 {
		length, prefix := binary.Uvarint(rest)
		if prefix <= 0 || length > uint64(len(rest)-prefix) {
			return io.ErrUnexpectedEOF
		}
		rest = rest[prefix+int(length):]
	}
	return parseObject(head)
}

// ErrCorrupt is returned, wrapped, for a file that ReadJSON cannot decode.
var ErrCorrupt = errors.New(corrupt)

// ReadJSON decodes a file. The error is fs.ErrNotExist if there is none.
func (s *Store) ReadJSON(name string, into any) error {
	data, err := s.Read(name)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(data, into); err != nil {
		return fmt.Errorf("%s %w: %w", s.path(name), ErrCorrupt, err)
	}
	return nil
}

// WriteJSON replaces a file with the encoding of a value.
func (s *Store) WriteJSON(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return fmt.Errorf("encode %s: %w", name, err)
	}
	return s.WriteBytes(name, data)
}

// ReadKey returns the private key in a file.
func (s *Store) ReadKey(name string) (crypto.Signer, error) {
	data, err := s.Read(name)
	if err != nil {
		return nil, fmt.Errorf("load key: %w", err)
	}
	key, err := identity.ParseKey(data)
	if err != nil {
		return nil, fmt.Errorf("load key from %s: %w", s.path(name), err)
	}
	return key, nil
}

// ReadOrCreateKey is ReadKey that generates a missing key. It never overwrites a corrupt one.
func (s *Store) ReadOrCreateKey(name string) (crypto.Signer, error) {
	key, err := s.ReadKey(name)
	if !errors.Is(err, fs.ErrNotExist) {
		return key, err
	}
	key, text, err := identity.NewKey()
	if err != nil {
		return nil, fmt.Errorf("generate %s: %w", name, err)
	}
	return key, s.WriteBytes(name, text)
}

// ReadChain returns the certificates in a file, as DER.
func (s *Store) ReadChain(name string) ([][]byte, error) { return identity.LoadChain(s.path(name)) }

// WriteChain replaces a file with certificates, given as DER.
func (s *Store) WriteChain(name string, chain [][]byte) error {
	return s.WriteBytes(name, pemtext.Encode(chain...))
}
