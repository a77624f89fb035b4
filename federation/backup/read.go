package backup

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/state"
)

var errDamaged = errors.New("it is damaged or incomplete: copy it again, or use another one")

// Take reads a backup's file from a stream, for Parse. It stops as soon as what it has read cannot be a backup, and returns that much: Parse then says
// what is wrong. The error is the stream's own.
func Take(from io.Reader) ([]byte, error) {
	kept := &keeper{from: io.LimitReader(from, MaxState+1)}
	_, _ = scan(kept)
	return kept.data, kept.err
}

// keeper is a reader that keeps what it has read, and the error that ended it.
type keeper struct {
	from io.Reader
	data []byte
	err  error
}

// Read reads and keeps.
func (k *keeper) Read(p []byte) (int, error) {
	n, err := k.from.Read(p)
	if k.data = append(k.data, p[:n]...); err != nil && !errors.Is(err, io.EOF) {
		k.err = err
	}
	return n, err
}

// Read is Take and Parse.
func Read(from io.Reader) (Backup, error) {
	data, err := Take(from)
	if err != nil {
		return Backup{}, err
	}
	return Parse(data)
}

// Parse decodes a backup. It allocates memory for the state only after it has found the file whole.
func Parse(data []byte) (Backup, error) {
	l, err := scan(bytes.NewReader(data))
	if err != nil {
		return Backup{}, err
	}
	end := len(data) - sha256.Size
	if sum := sha256.Sum256(data[:end]); !bytes.Equal(sum[:], data[end:]) {
		return Backup{}, errDamaged
	}
	if l.CommandVersion > model.CurrentVersion {
		return Backup{}, fmt.Errorf("it is from a newer release of Hanse (command version %d, "+
			"this one supports %d): upgrade first", l.CommandVersion, model.CurrentVersion)
	}
	content := make([]byte, l.stateSize)
	packed, err := gzip.NewReader(bytes.NewReader(data[l.headerSize:end]))
	if err == nil {
		_, err = io.ReadFull(packed, content)
	}
	if err != nil {
		return Backup{}, errDamaged
	}
	v, err := state.FromSnapshot(content)
	if err != nil {
		return Backup{}, fmt.Errorf("its content cannot be read: %w", err)
	}
	return Backup{Header: l.Header, View: v}, nil
}

// layout is a file's header, and the sizes of its first two lines and of its uncompressed state.
type layout struct {
	Header
	headerSize, stateSize int
}

// scan checks the form of a file in constant memory.
func scan(from io.Reader) (layout, error) {
	// gzip reads no further than its own end from a reader that can give single bytes.
	in := bufio.NewReaderSize(from, maxHeader)
	l, err := scanHeader(in)
	if err != nil {
		return l, err
	}
	packed, err := gzip.NewReader(in)
	if err != nil {
		return l, errDamaged
	}
	packed.Multistream(false)
	content := &io.LimitedReader{R: packed, N: MaxState + 1}
	if !wellFormed(bufio.NewReader(content)) || content.N == 0 {
		return l, errDamaged
	}
	l.stateSize = int(MaxState + 1 - content.N)
	if sum, _ := in.Peek(sha256.Size + 1); len(sum) != sha256.Size {
		return l, errDamaged
	}
	return l, nil
}

func scanHeader(in *bufio.Reader) (l layout, err error) {
	switch first, _ := in.Peek(len(magic)); {
	case len(first) == 0:
		return l, errors.New("it is empty")
	case string(first) != magic[:len(first)]:
		return l, errors.New("it is not a Hanse backup: use a file written by 'hanse snapshot save'")
	}
	if _, err := in.Discard(len(magic)); err != nil {
		return l, errDamaged
	}
	line, err := in.ReadSlice('\n')
	if err != nil || json.Unmarshal(line, &l.Header) != nil {
		return l, errDamaged
	}
	if l.Format > format {
		return l, fmt.Errorf("it has format %d, and this release of Hanse reads formats up to %d: use the release that wrote it, or a newer one", l.Format, format)
	}
	l.headerSize = len(magic) + len(line)
	return l, nil
}

// wellFormed reports whether a stream is a sequence of protobuf fields up to its end.
func wellFormed(in *bufio.Reader) bool {
	fixed := map[protowire.Type]uint64{protowire.Fixed32Type: 4, protowire.Fixed64Type: 8}
	for {
		tag, err := binary.ReadUvarint(in)
		if err != nil {
			return errors.Is(err, io.EOF)
		}
		number, kind := protowire.DecodeTag(tag)
		size, known := fixed[kind]
		switch kind {
		case protowire.VarintType:
			_, err = binary.ReadUvarint(in)
		case protowire.BytesType:
			size, err = binary.ReadUvarint(in)
		default:
			if !known {
				return false
			}
		}
		if err != nil || !number.IsValid() || size > MaxState {
			return false
		}
		if _, err := in.Discard(int(size)); err != nil {
			return false
		}
	}
}
