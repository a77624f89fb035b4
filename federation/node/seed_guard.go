package node

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/token"
)

// peerTimeout is how long a peer has to show that the federation exists.
const peerTimeout = 5 * time.Second

// SeedGuard makes a seed single-use although it is never deleted, as in a Git repository. A claim covers the loss of the volume, Peers that of the whole
// cluster, and Expires limits the time in which both could fail together.
type SeedGuard struct {
	// Peers are the addresses of the other nodes.
	Peers   []string  `json:"peers"`
	Expires time.Time `json:"expires"`
}

// Claim records outside the data directory which key has founded the federation with a pin, unless one is recorded. It returns the recorded key.
type Claim func(ctx context.Context, pin, key string) (string, error)

// check returns an error unless this directory is the first to use the seed.
func (g SeedGuard) check(ctx context.Context, dir string, root []byte, now time.Time, claim Claim) error {
	const rejoin = "if this node has lost its volume, run 'hanse node remove' for it, and replace the seed with a token from 'hanse token create node'"
	if now.After(g.Expires) {
		return fmt.Errorf("the seed expired at %s: render again if the federation never started; %s", g.Expires.UTC().Format(time.RFC3339), rejoin)
	}
	if err := g.askPeers(ctx, token.PinOf(root)); err != nil {
		return fmt.Errorf("%w; %s", err, rejoin)
	}
	key, err := identity.LoadOrCreateKey(filepath.Join(dir, NodeKeyFile))
	if err != nil {
		return err
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return err
	}
	own := fmt.Sprintf("%x", sha256.Sum256(public))
	first, err := claim(ctx, hex.EncodeToString(token.PinOf(root)), own)
	if err != nil {
		return fmt.Errorf("record that the seed is used: %w", err)
	}
	if first != own {
		return errors.New("the seed was already used with another data directory; " + rejoin)
	}
	return nil
}

// askPeers returns an error if a peer has a certificate under the pinned root.
func (g SeedGuard) askPeers(ctx context.Context, pin []byte) error {
	limited, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	found := make([]error, len(g.Peers))
	var all sync.WaitGroup
	for n, address := range g.Peers {
		all.Go(func() {
			if conn, err := (&tls.Dialer{Config: identity.PinnedClientTLS(pin)}).DialContext(limited, "tcp", address); err == nil {
				_ = conn.Close()
				found[n] = fmt.Errorf("the federation already exists at %s", address)
			}
		})
	}
	all.Wait()
	return errors.Join(append(found, ctx.Err())...)
}
