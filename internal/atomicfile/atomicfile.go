// Package atomicfile owns the replacement of files that must survive a crash: after Write the new content is on disk, and at no moment is there half
// of it. It also decides how often a file that changes all the time is written.
package atomicfile

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"
)

// Write replaces path with data: a temporary file beside it is written, flushed, renamed over it, and the folder is flushed. On an
// error the old content is still there.
func Write(path string, data []byte, mode os.FileMode) error {
	return Stream(path, mode, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// Stream is Write for content that the function write produces piece by piece, so that it need not be in memory at once.
func Stream(path string, mode os.FileMode, write func(io.Writer) error) error {
	return StreamWith(path, mode, write, os.Rename)
}

// StreamWith is Stream with a substitute for os.Rename. A caller can thus hold a lock while the file changes, without
// holding it while the disk is flushed.
func StreamWith(path string, mode os.FileMode, write func(io.Writer) error, rename func(from, to string) error) error {
	f, err := os.CreateTemp(filepath.Dir(path), temporaryPrefix(path)+"*")
	if err != nil {
		return fmt.Errorf("replace %s: %w", path, err)
	}
	if err := fill(f, mode, write); err != nil {
		_ = os.Remove(f.Name())
		return fmt.Errorf("replace %s: %w", path, err)
	}
	if err := rename(f.Name(), path); err != nil {
		_ = os.Remove(f.Name())
		return fmt.Errorf("replace %s: %w", path, err)
	}
	return syncDir(filepath.Dir(path))
}

func temporaryPrefix(path string) string { return "." + filepath.Base(path) + "." }

// TargetOf returns the name of the file that a temporary file was to replace, and whether name is that of a temporary file.
func TargetOf(name string) (string, bool) {
	return strings.CutPrefix(strings.TrimSuffix(name, filepath.Ext(name)), ".")
}

// Cause returns the innermost error. The outer ones name a temporary file, which would make each retry a different finding.
func Cause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// RemoveTemporary removes the temporary files that a process left beside path when it was killed during a write. No write may be in progress. Errors are
// ignored: such files only waste space.
func RemoveTemporary(path string) {
	dir := filepath.Dir(path)
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), temporaryPrefix(path)) {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}

func fill(f *os.File, mode os.FileMode, write func(io.Writer) error) error {
	err := write(f)
	if err == nil {
		err = f.Chmod(mode)
	}
	if err == nil {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	return err
}

func syncDir(dir string) error {
	if runtime.GOOS == "windows" {
		return nil // Windows denies the flush of a directory.
	}
	d, err := os.Open(dir)
	if err != nil {
		return fmt.Errorf("flush directory %s: %w", dir, err)
	}
	defer func() { _ = d.Close() }()
	if err := d.Sync(); err != nil {
		return fmt.Errorf("flush directory %s: %w", dir, err)
	}
	return nil
}

// maxDelay is the longest delay between writes, delayShare the delay as a multiple of the time that the last write took.
const (
	maxDelay   = 5 * time.Second
	delayShare = 200
)

// Delay returns the time for which changes of a file should be collected before it is written again: least, or 200 times what the last write took, up
// to 5 s, so that a large file that changes all the time costs little.
func Delay(least, took time.Duration) time.Duration {
	return min(max(least, delayShare*took), maxDelay)
}
