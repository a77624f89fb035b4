package pair

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
)

// directories are those that are mirrored, in the order in which they are read. An enrolment moves from the first to the second, so a copy that is
// taken meanwhile cannot miss it.
var directories = []string{site.SiteFolder + "/recent", site.SiteFolder, "."}

// topFiles are the mirrored files of the data directory itself, which may also hold an operator's. MemberFile is written last: it marks a complete copy.
var topFiles = []string{
	site.NextKeyFile, site.NextChainFile, site.AgentKeyFile, site.AgentChainFile, site.SiteCAName + ".pem", site.SiteKeyFile, site.EpochFile, site.AuthoritiesFile,
	site.BundlesFile, site.CacheFile, site.BackupFile, site.MemberFile,
}

// mirrored reports whether a slash-separated name is that of a mirrored file.
func mirrored(name string) bool {
	_, unfinished := atomicfile.TargetOf(path.Base(name))
	dir := path.Dir(name)
	return fs.ValidPath(name) && !unfinished && (slices.Contains(topFiles, name) || dir != "." && slices.Contains(directories, dir))
}

// manifest has the SHA-256 of each file, by name.
type manifest map[string]string

// coarsestTime is the resolution of modification times in the worst case. A file that is younger may be replaced by one that looks the same.
const coarsestTime = 2 * time.Second

// directory is an agent's data directory. It is safe for concurrent use.
type directory struct {
	path string
	// damage describes what the guard found in the last scan.
	damage atomic.Pointer[string]

	mu sync.Mutex
	// hashed saves reading the files that have not changed since the last scan.
	hashed map[string]hashedFile
	// guard is nil unless the agent is active.
	guard *guard
}

type hashedFile struct {
	info fs.FileInfo
	hash string
}

func (d *directory) at(name string) string { return filepath.Join(d.path, filepath.FromSlash(name)) }

// scan returns the manifest, and the contents of the files that another one lacks; none if that is nil.
func (d *directory) scan(other manifest) (manifest, map[string][]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.guard == nil {
		return d.readAll(other)
	}
	d.guard.damaged = map[string]string{}
	all, contents, err := d.readAll(other)
	if err == nil {
		err = d.guard.complete(all, other)
		text := describe(d.guard.damaged)
		d.damage.Store(&text)
	}
	return all, contents, err
}

// readAll is scan without the files that the guard rejects.
func (d *directory) readAll(other manifest) (manifest, map[string][]byte, error) {
	all, contents, hashed := manifest{}, map[string][]byte{}, map[string]hashedFile{}
	for _, dir := range directories {
		entries, err := os.ReadDir(d.at(dir))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, nil, err
		}
		for _, e := range entries {
			name := path.Join(dir, e.Name())
			if e.IsDir() || !mirrored(name) {
				continue
			}
			f, data, err := d.read(name, other)
			if errors.Is(err, errDamaged) || errors.Is(err, fs.ErrNotExist) && dir != "." {
				continue
			} else if err != nil {
				return nil, nil, err
			}
			if all[name] = f.hash; other != nil && other[name] != f.hash {
				contents[name] = data
			}
			if time.Since(f.info.ModTime()) > coarsestTime {
				hashed[name] = f
			}
		}
	}
	d.hashed = hashed
	return all, contents, nil
}

var errDamaged = errors.New("the file is damaged")

// read hashes a file. It returns no content if the hash is known, and the other manifest does not lack it.
func (d *directory) read(name string, other manifest) (hashedFile, []byte, error) {
	info, err := os.Stat(d.at(name))
	if err != nil {
		return hashedFile{}, nil, err
	}
	if f, ok := d.hashed[name]; ok && os.SameFile(f.info, info) && f.info.ModTime().Equal(info.ModTime()) && (other == nil || other[name] == f.hash) {
		return f, nil, nil
	}
	open, err := os.Open(d.at(name))
	if err != nil {
		return hashedFile{}, nil, err
	}
	content := bytes.NewBuffer(make([]byte, 0, info.Size()+bytes.MinRead))
	if info, err = open.Stat(); err == nil {
		_, err = content.ReadFrom(open)
	}
	f := hashedFile{info, fmt.Sprintf("%x", sha256.Sum256(content.Bytes()))}
	if err != nil || d.guard == nil {
		_ = open.Close()
	} else if !d.guard.admit(name, f, content.Bytes(), open) {
		err = errDamaged
	}
	return f, content.Bytes(), err
}

// apply makes the directory equal to a manifest. It changes nothing if a content is missing, and removes files only after all others are written.
func (d *directory) apply(wanted manifest, contents map[string][]byte) error {
	held, _, err := d.scan(nil)
	if err != nil {
		return err
	}
	for name, hash := range wanted {
		if _, sent := contents[name]; !mirrored(name) {
			return fmt.Errorf("it does not know the file %.100q: upgrade it", name)
		} else if !sent && held[name] != hash {
			return errors.New("its files have changed")
		}
	}
	for _, name := range slices.SortedFunc(maps.Keys(wanted), byWriteOrder) {
		if held[name] == wanted[name] {
			continue
		}
		if err := cmp.Or(os.MkdirAll(filepath.Dir(d.at(name)), 0o700), atomicfile.Write(d.at(name), contents[name], 0o600)); err != nil {
			return writeError(err)
		}
	}
	for _, name := range slices.Backward(slices.SortedFunc(maps.Keys(held), byWriteOrder)) {
		if wanted[name] != "" {
			continue
		}
		if err := os.Remove(d.at(name)); err != nil {
			return writeError(err)
		}
	}
	return nil
}

// byWriteOrder puts the registry's files before its recent ones, and those before topFiles.
func byWriteOrder(a, b string) int {
	rank := func(name string) int {
		if path.Dir(name) == site.SiteFolder {
			return -2
		}
		return slices.Index(topFiles, name)
	}
	return rank(a) - rank(b)
}

func writeError(err error) error {
	return fmt.Errorf("it cannot write to its data directory: %w", atomicfile.Cause(err))
}
