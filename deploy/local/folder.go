package local

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/hanse-mesh/hanse/internal/fleet"
	"github.com/hanse-mesh/hanse/proxy/envoy/shm"
)

// lockFile is locked for as long as a temporary folder's owner lives.
const lockFile = "lock"

// longestTemp is how long the path of the temporary folder may be, so that sockets below it have room.
const longestTemp = 40

// Folder is a temporary folder of a federation that leaves nothing behind.
type Folder struct {
	Path string
	lock *os.File
}

// tempDir is the environment's folder for temporary files, unless its path is too long for sockets.
func tempDir() string {
	if dir := os.TempDir(); len(dir) <= longestTemp {
		return dir
	}
	return "/tmp"
}

// NewFolder makes a folder whose name begins with the prefix.
func NewFolder(prefix string) (*Folder, error) {
	path, err := os.MkdirTemp(tempDir(), prefix)
	if err != nil {
		return nil, err
	}
	// The file has its name once it is locked, so that nobody takes the folder for one that was left behind.
	lock, err := lockAt(filepath.Join(path, "new"))
	if err == nil {
		err = os.Rename(lock.Name(), filepath.Join(path, lockFile))
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(path))
	}
	return &Folder{path, lock}, nil
}

// Remove removes the folder with everything in it.
func (f *Folder) Remove() error {
	defer func() { _ = f.lock.Close() }()
	return removeAll(f.Path)
}

func lockAt(path string) (*os.File, error) {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(file.Fd()), unix.LOCK_EX|unix.LOCK_NB); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return file, nil
}

// RemoveLeft removes what owners that were killed have left behind: their folders with that prefix, and processes that still use them. It returns
// the folders.
func RemoveLeft(prefix string) (removed []string, err error) {
	folders, _ := filepath.Glob(filepath.Join(tempDir(), prefix+"*"))
	for _, path := range folders {
		if !ours(path) {
			continue
		}
		lock, locked := lockAt(filepath.Join(path, lockFile))
		if locked != nil {
			continue
		}
		failed := endUsers(path)
		if failed == nil {
			failed = removeAll(path)
		}
		_ = lock.Close()
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("%s was left behind by a run that was killed, and cannot be removed: %w", path, failed))
			continue
		}
		removed = append(removed, path)
	}
	return removed, err
}

// ours reports whether a path is a folder of this user that has, or had, an owner.
func ours(path string) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.IsDir() {
		return false
	}
	owner, ok := info.Sys().(*syscall.Stat_t)
	if !ok || int(owner.Uid) != os.Getuid() {
		return false
	}
	_, err = os.Lstat(filepath.Join(path, lockFile))
	return err == nil
}

// endUsers ends the processes that were started with a file below the folder, and waits until they are gone.
func endUsers(path string) error {
	for deadline := time.Now().Add(5 * time.Second); ; time.Sleep(20 * time.Millisecond) {
		users := fleet.Naming(path + "/")
		if len(users) == 0 {
			return nil
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("processes %v still use it: stop them", users)
		}
		fleet.KillAll(users)
	}
}

// removeSharedMemory removes the shared memory of the Envoys below a directory, which killed proxies leave behind.
func removeSharedMemory(dir string) {
	_ = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.Name() == "envoy" {
			_ = os.Remove(shm.Path(path))
		}
		return nil
	})
}

// removeAll removes a folder. A process that was just killed may have been about to write there.
func removeAll(path string) error {
	removeSharedMemory(path)
	err := os.RemoveAll(path)
	for range 5 {
		if err == nil {
			return nil
		}
		time.Sleep(20 * time.Millisecond)
		err = os.RemoveAll(path)
	}
	return err
}
