// Package recorded owns the data directories that releases have written, as test data that later builds must read.
package recorded

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

//go:embed testdata
var files embed.FS

// The roles of which each recording has a data folder, which are also the names of their archives.
const (
	Node  = "node"
	Agent = "agent"
	Proxy = "proxy"
)

// Recording is what a release has written, and what it said of that.
type Recording struct {
	// Format is the number of the format in which the folders are, and the name of the recording.
	Format string `json:"-"`
	// At is when it was made: certificates and tokens have ended since.
	At time.Time
	// Operator is an admin's token of the recorded federation.
	Operator string
	// Answers are what the recorded node and agent answered, by role and path.
	Answers map[string]map[string]any
	// Resources are the names of what the recorded proxy's Envoy had, by type.
	Resources map[string][]string
}

// All returns all recordings.
func All(t testing.TB) []Recording {
	t.Helper()
	names, err := fs.Glob(files, "testdata/*/"+AnswersFile)
	if err != nil || len(names) == 0 {
		t.Fatalf("no recordings: %v", err)
	}
	var out []Recording
	for _, name := range names {
		r := Recording{Format: filepath.Base(filepath.Dir(name))}
		if err := r.load(name); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		out = append(out, r)
	}
	return out
}

// AnswersFile is the name of the file with everything of a recording but its folders: JSON, compressed by gzip.
const AnswersFile = "answers.json.gz"

func (r *Recording) load(name string) error {
	data, err := files.ReadFile(name)
	if err != nil {
		return err
	}
	text, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return err
	}
	return json.NewDecoder(text).Decode(r)
}

// Save writes the file with everything of a recording but its folders.
func (r Recording) Save(dir string) error {
	var data bytes.Buffer
	text := gzip.NewWriter(&data)
	if err := errors.Join(json.NewEncoder(text).Encode(r), text.Close()); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, AnswersFile), data.Bytes(), 0o644)
}

// Archive is the name of the file with a role's folder: a tar, compressed by gzip.
func Archive(role string) string { return role + ".tar.gz" }

// Open returns a new copy of a role's data folder. Its path is short, as sockets in it have paths of at most 107 bytes.
func (r Recording) Open(t testing.TB, role string) string {
	t.Helper()
	data, err := files.ReadFile("testdata/" + r.Format + "/" + Archive(role))
	if err != nil {
		t.Fatal(err)
	}
	dir, err := os.MkdirTemp("", "hanse-recorded-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := unpack(dir, data); err != nil {
		t.Fatalf("%s of format %s: %v", role, r.Format, err)
	}
	return dir
}

func unpack(dir string, data []byte) error {
	compressed, err := gzip.NewReader(bytes.NewReader(data))
	if err != nil {
		return err
	}
	archive := tar.NewReader(compressed)
	for {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if !filepath.IsLocal(entry.Name) {
			return fmt.Errorf("%q leads out of the folder", entry.Name)
		}
		path := filepath.Join(dir, entry.Name)
		switch entry.Typeflag {
		case tar.TypeDir:
			err = os.MkdirAll(path, 0o700)
		case tar.TypeReg, tar.TypeGNUSparse:
			err = writeSparse(path, archive)
		case tar.TypeFifo:
			err = syscall.Mkfifo(path, 0o600)
		default:
			err = fmt.Errorf("%s is no file, directory or pipe", entry.Name)
		}
		if err != nil {
			return err
		}
	}
}

// writeSparse writes a file and leaves out blocks of zeros: a log's files are 64 MiB long and mostly empty.
func writeSparse(path string, from io.Reader) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	block, empty := make([]byte, 64<<10), make([]byte, 64<<10)
	for size := int64(0); ; {
		n, err := io.ReadFull(from, block)
		if !bytes.Equal(block[:n], empty[:n]) {
			if _, err := file.WriteAt(block[:n], size); err != nil {
				return err
			}
		}
		size += int64(n)
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return file.Truncate(size)
		case err != nil:
			return err
		}
	}
}
