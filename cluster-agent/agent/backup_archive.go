package agent

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/hanse-mesh/hanse/cluster-agent/pair"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
)

// archive returns a directory as a tar file compressed with gzip, with record as its site.BackupFile.
func archive(dir string, record []byte) ([]byte, error) {
	var out bytes.Buffer
	compressed := gzip.NewWriter(&out)
	files := tar.NewWriter(compressed)
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	top := filepath.Base(dir)
	// The record gets the owner and mode of a file that every agent has.
	like, err := os.Stat(filepath.Join(dir, site.MemberFile))
	if err == nil {
		err = errors.Join(addTree(files, dir, top), writeEntry(files, like, top+"/"+site.BackupFile, record), files.Close(), compressed.Close())
	}
	return out.Bytes(), err
}

// addTree adds a file or directory under a name. It follows links, and skips sockets, unfinished files and those that vanish meanwhile.
func addTree(files *tar.Writer, path, name string) error {
	info, err := os.Stat(path)
	var data []byte
	if err == nil && info.Mode().IsRegular() {
		data, err = os.ReadFile(path)
	}
	_, unfinished := atomicfile.TargetOf(filepath.Base(path))
	switch {
	case errors.Is(err, fs.ErrNotExist), unfinished, filepath.Base(path) == site.BackupFile, filepath.Base(path) == pair.KeyFile:
		return nil
	case err != nil:
		return err
	case info.Mode().IsRegular():
		return writeEntry(files, info, name, data)
	case !info.IsDir():
		return nil
	}
	entries, err := os.ReadDir(path)
	err = errors.Join(err, writeEntry(files, info, name+"/", nil))
	for _, e := range entries {
		err = errors.Join(err, addTree(files, filepath.Join(path, e.Name()), name+"/"+e.Name()))
	}
	return err
}

func writeEntry(files *tar.Writer, info fs.FileInfo, name string, data []byte) error {
	header, err := tar.FileInfoHeader(info, "")
	if err != nil {
		return err
	}
	header.Name, header.Size = name, int64(len(data))
	if err := files.WriteHeader(header); err != nil {
		return err
	}
	_, err = files.Write(data)
	return err
}
