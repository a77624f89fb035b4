package proxy

import (
	"context"
	"crypto/ecdsa"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/gateway/xds"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// certificateInterval is the interval at which client certificates are read again.
const certificateInterval = 5 * time.Second

// WatchClientCertificates gives Envoy the client certificates for external services in a directory, which may be empty for none, until ctx ends.
func (c *Core) WatchClientCertificates(ctx context.Context, dir string) error {
	files := clientCertificates{dir: dir, state: c.State, good: map[string]clientCertificate{}}
	for ctx.Err() == nil {
		c.SetProblem("client certificates", files.refresh(c.cfg.Clock.Now()))
		_ = clock.Sleep(ctx, c.cfg.Clock, certificateInterval)
	}
	return nil
}

// clientCertificates follows the files NAMESPACE/NAME/tls.crt and tls.key of a directory.
type clientCertificates struct {
	dir   string
	state *State
	// good has the last usable pair of each name: a renewal replaces two files, one after the other.
	good map[string]clientCertificate
}

type clientCertificate struct {
	secret  *xds.Resource
	expires time.Time
}

// refresh reads all pairs, so that they are there before a policy needs them. It returns what is wrong with those that are needed.
func (f *clientCertificates) refresh(now time.Time) string {
	needed := f.state.Relayed().ClientCertificates()
	var problems []string
	for _, name := range f.names(needed) {
		err := f.load(name)
		held, usable := f.good[name]
		switch {
		case !slices.Contains(needed, name):
		case !usable:
			problems = append(problems, fmt.Sprintf("client certificate %s is unavailable, so connections to its ExternalService fail: %v", name, err))
		case now.After(held.expires):
			problems = append(problems, fmt.Sprintf("client certificate %s expired at %s: renew it", name, held.expires.UTC().Format(time.RFC3339)))
		case err != nil:
			problems = append(problems, fmt.Sprintf("client certificate %s cannot be reloaded, so the previous one is used: %v", name, err))
		}
	}
	return strings.Join(problems, "; ")
}

// names returns the names of the pairs that are needed or present, sorted.
func (f *clientCertificates) names(needed []string) []string {
	out := slices.Clone(needed)
	if f.dir != "" {
		// The pattern is valid.
		files, _ := fs.Glob(os.DirFS(f.dir), "[^.]*/*/tls.crt")
		for _, file := range files {
			out = append(out, path.Dir(file))
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// load reads a pair, and passes it on if it is usable and has changed.
func (f *clientCertificates) load(name string) error {
	if f.dir == "" {
		return errors.New("start the proxy with --tls-dir, or name its Secret in the annotation hanse.dev/client-certificates of a pod with an injected sidecar")
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(f.dir, name, "tls.crt"), filepath.Join(f.dir, name, "tls.key"))
	if err != nil {
		return err
	}
	if !envoyAccepts(pair.Leaf) {
		return errors.New("its key must be RSA with at least 2048 bits, or ECDSA with P-256, P-384 or P-521")
	}
	chain, key, err := encodePair(pair.Certificate, pair.PrivateKey)
	if err != nil {
		return err
	}
	secret := xds.NewClientSecret(name, chain, key)
	if was := f.good[name].secret; was == nil || was.Version != secret.Version {
		f.good[name] = clientCertificate{secret, pair.Leaf.NotAfter}
		f.state.change(func(c *Configuration) {
			c.clientSecrets = append(slices.DeleteFunc(slices.Clone(c.clientSecrets), func(r *xds.Resource) bool { return r == was }), secret)
		})
	}
	return nil
}

func envoyAccepts(c *x509.Certificate) bool {
	switch key := c.PublicKey.(type) {
	case *rsa.PublicKey:
		return key.N.BitLen() >= 2048
	case *ecdsa.PublicKey:
		return key.Params().BitSize >= 256
	}
	return false
}
