package recovery

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/hanse-mesh/hanse/federation/node"
)

// copyLog copies what a dry run reads and changes. Segments of a log are mostly empty, so zeros are left out.
func copyLog(to, from string) error {
	if err := copyFile(filepath.Join(to, node.MarkFile), filepath.Join(from, node.MarkFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	root := filepath.Join(from, node.RaftFolder)
	return filepath.WalkDir(root, func(path string, e fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) && path == root {
			return nil // The log's absence is reported where it is opened.
		}
		if err != nil {
			return err
		}
		inside, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if e.IsDir() {
			return os.MkdirAll(filepath.Join(to, inside), 0o700)
		}
		return copyFile(filepath.Join(to, inside), path)
	})
}

func copyFile(to, from string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer func() { _ = in.Close() }()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	size, err := copySparse(out, in)
	return errors.Join(err, out.Truncate(size), out.Close())
}

func copySparse(out io.WriterAt, in io.Reader) (size int64, err error) {
	buffer := make([]byte, 64<<10)
	for {
		n, err := io.ReadFull(in, buffer)
		if slices.ContainsFunc(buffer[:n], func(b byte) bool { return b != 0 }) {
			if _, err := out.WriteAt(buffer[:n], size); err != nil {
				return size, err
			}
		}
		size += int64(n)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return size, nil
		}
		if err != nil {
			return size, err
		}
	}
}
