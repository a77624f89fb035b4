package node

import (
	"bytes"
	"crypto/sha256"
	"crypto/x509"
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/federation/backup"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// RootKeyFor reads a root key, and passes it to AdoptRoots.
func RootKeyFor(b *backup.Backup, path string) (RootKey, error) {
	root, err := ReadRootKey(path)
	if err != nil {
		return root, fmt.Errorf("--root-key-file: %w", err)
	}
	return root, AdoptRoots(b, "--root-key-file "+path, root.Roots())
}

// AdoptRoots checks that a root key belongs to the backup's federation. If it has replaced the backup's root since,
// the backup comes under it. roots are the key's certificate and those that it has replaced; key names it in errors.
func AdoptRoots(b *backup.Backup, key string, roots [][]byte) error {
	index := func(list [][]byte, der []byte) int {
		return slices.IndexFunc(list, func(other []byte) bool { return bytes.Equal(der, other) })
	}
	switch at := index(roots, b.Root); {
	case at == 0:
		return nil
	case at > 0:
		view, err := b.View.Under(roots)
		if err != nil {
			return fmt.Errorf("%s: %w", key, err)
		}
		b.View = view
		return nil
	case len(roots) > 0 && index(b.View.FormerRoots, roots[0]) >= 0:
		return fmt.Errorf("%s contains the key of a root that was replaced before the backup was taken: "+
			"use the file that 'hanse ca renew --new-root-key-file' wrote", key)
	default:
		return fmt.Errorf("%s does not match the backup, which needs the root key of federation %s whose "+
			"certificate%s has SHA-256 %x. That key was written by 'hanse install', 'hanse server init' or "+
			"'hanse ca renew --new-root-key-file'", key, b.Federation, issueDate(b.Root), sha256.Sum256(b.Root))
	}
}

// issueDate returns a certificate's date for a message; empty if it cannot be parsed.
func issueDate(der []byte) string {
	c, err := x509.ParseCertificate(der)
	if err != nil {
		return ""
	}
	return " of " + c.NotBefore.Add(ca.Skew).UTC().Format(time.DateOnly)
}
