package keypair

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
)

// Dir is a directory of pairs, each named NAMESPACE/NAME.
type Dir string

const chainFile, keyFile = "/tls.crt", "/tls.key"

// layouts are the endings of a pair's two files, as a Secret, certbot and lego have them.
var layouts = [][2]string{{chainFile, keyFile}, {"/fullchain.pem", "/privkey.pem"}, {".crt", ".key"}}

func (d Dir) path(name string) string { return filepath.Join(string(d), name) }

// Read returns a pair in the first layout whose certificate exists.
func (d Dir) Read(name string) (PEM, error) {
	var missing error
	for _, ends := range layouts {
		chain, err := os.ReadFile(d.path(name + ends[0]))
		if !errors.Is(err, fs.ErrNotExist) {
			key, keyErr := os.ReadFile(d.path(name + ends[1]))
			return PEM{Chain: chain, Key: key}, cmp.Or(err, keyErr)
		}
		missing = cmp.Or(missing, err)
	}
	return PEM{}, missing
}

// Names returns the pairs that have a Secret's layout.
func (d Dir) Names() []string {
	names, _ := fs.Glob(os.DirFS(string(d)), "[^.]*/*"+chainFile) // The pattern is valid.
	for i, file := range names {
		names[i] = path.Dir(file)
	}
	return names
}
