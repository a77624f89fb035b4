package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// OpenDataDir makes the folder and takes its lock, so that no second process writes there. The lock ends with the process.
func OpenDataDir(dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("--data-dir: %w", err)
	}
	f, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_CREATE|os.O_RDWR|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return fmt.Errorf("--data-dir: %w", err)
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		_ = f.Close()
		return fmt.Errorf("--data-dir %s %w: stop it or choose another directory", dir, ErrDataDirInUse)
	}
	// The descriptor stays open on purpose: closing it would give up the lock.
	dataDirLocks = append(dataDirLocks, f)
	return nil
}

// ErrDataDirInUse is returned, wrapped, if another process has locked the data folder.
var ErrDataDirInUse = errors.New("is in use by another process")

// dataDirLocks keeps the locks reachable, so that no finalizer closes them.
var dataDirLocks []*os.File

// UnlockDataDir releases the lock of the last opened data folder, as the end of the process would, so that tests can start a role again in its
// folder.
func UnlockDataDir() {
	last := len(dataDirLocks) - 1
	_ = dataDirLocks[last].Close()
	dataDirLocks = dataDirLocks[:last]
}
