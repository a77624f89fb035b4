package keypair

import (
	"errors"
	"io/fs"
	"os"
	"path"

	"github.com/hanse-mesh/hanse/internal/atomicfile"
)

const passwordsFile = "/htpasswd"

// Passwords returns the htpasswd file of an entry of a Bundle.
func (d Dir) Passwords(name string) ([]byte, error) {
	return fs.ReadFile(os.DirFS(string(d)), name+passwordsFile)
}

// storePasswords replaces all htpasswd files. Unlike a certificate, a password ends with its Secret.
func (d Dir) storePasswords(bundle Bundle) (err error) {
	files, _ := fs.Glob(os.DirFS(string(d)), "*/*"+passwordsFile) // The pattern is valid.
	for _, file := range files {
		if name := path.Dir(file); bundle[name] == nil {
			err = errors.Join(err, os.RemoveAll(d.path(name)))
		}
	}
	for name, entry := range bundle {
		if entry != nil && entry.Passwords != nil && fs.ValidPath(name) {
			err = errors.Join(err, os.MkdirAll(d.path(name), 0o700),
				atomicfile.Write(d.path(name+passwordsFile), entry.Passwords, 0o600))
		}
	}
	return err
}
