package node

import (
	"context"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"sync"
	"time"

	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/connect"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/ca"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/token"
)

const (
	// peerTimeout is the timeout of the TLS handshake by which a peer shows that the federation exists.
	peerTimeout = 5 * time.Second
	// guardPause is the interval at which a waiting first node reconsiders.
	guardPause = time.Second

	rejoinAdvice = "if this node has lost its volume, run 'hanse node remove' for it, and replace the seed with a token from 'hanse token create node'"
)

// SeedGuard makes a seed single-use although it is never deleted, as in a Git repository.
//
// The first node founds only while every peer asks to join, which a node with state never does. A majority would not suffice: it could consist of a rebuilt
// first node and a peer that is installed late. A Claim covers the loss of all nodes' volumes, and Expires limits the time in which clusters that are all
// rebuilt start again.
type SeedGuard struct {
	Peers   []SeedPeer `json:"peers"`
	Expires time.Time  `json:"expires"`
}

// SeedPeer is another node of a rendered federation. Token is the ID of its node token.
type SeedPeer struct {
	Name    string `json:"name"`
	Address string `json:"address"`
	Token   string `json:"token"`
}

// Claim records outside the data directory which key has founded the federation with a pin, unless one is recorded. It returns the recorded key.
type Claim func(ctx context.Context, pin, key string) (string, error)

// Founder holds the dependencies of a first node. A seed without a guard needs only Clock.
type Founder struct {
	Clock clock.Clock
	// Listen opens the port at which other nodes join.
	Listen func() (net.Listener, error)
	Claim  Claim
	// Waiting receives the reason for waiting, repeatedly.
	Waiting func(reason string)
}

// guard returns nil once this directory is known to be the first to use the seed.
func (f Founder) guard(ctx context.Context, dir string, s seed, issuing *ca.Authority) error {
	l, err := f.Listen()
	if err != nil {
		return err
	}
	peers := newRollCall(s, f.Clock)
	serving, stop := context.WithCancel(ctx)
	defer stop()
	var refusal error
	err = run.Group(serving,
		func(ctx context.Context) error { return peers.serve(ctx, l, issuing) },
		func(ctx context.Context) error {
			defer stop()
			refusal = f.awaitPeers(ctx, s, peers)
			return nil
		})
	if !errors.Is(err, context.Canceled) {
		return err
	}
	if refusal != nil {
		return refusal
	}
	return f.claim(ctx, dir, token.PinOf(s.Founding.Root))
}

// awaitPeers waits until all peers ask to join. It fails if they never will.
func (f Founder) awaitPeers(ctx context.Context, s seed, peers *rollCall) error {
	for {
		if f.Clock.Now().After(s.Guard.Expires) {
			return fmt.Errorf("the seed expired at %s: render again if the federation never started; %s", s.Guard.Expires.UTC().Format(time.RFC3339), rejoinAdvice)
		}
		if err := s.Guard.askPeers(ctx, token.PinOf(s.Founding.Root)); err != nil {
			return err
		}
		reason := peers.waitsFor()
		if reason == "" {
			return nil
		}
		f.Waiting(reason + ": install their clusters, and let them reach this node; " + rejoinAdvice)
		if err := clock.Sleep(ctx, f.Clock, guardPause); err != nil {
			return err
		}
	}
}

// claim fails if another data directory has founded the federation.
func (f Founder) claim(ctx context.Context, dir string, pin []byte) error {
	key, err := identity.LoadOrCreateKey(filepath.Join(dir, NodeKeyFile))
	if err != nil {
		return err
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return err
	}
	own := fmt.Sprintf("%x", sha256.Sum256(public))
	first, err := f.Claim(ctx, hex.EncodeToString(pin), own)
	if err != nil {
		return fmt.Errorf("record that the seed is used: %w", err)
	}
	if first != own {
		return errors.New("the seed was already used with another data directory, and all other nodes are empty: restore a snapshot, or render a new federation")
	}
	return nil
}

// askPeers returns an error if a peer has a certificate under the pinned root.
func (g SeedGuard) askPeers(ctx context.Context, pin []byte) error {
	limited, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	found := make([]error, len(g.Peers))
	var all sync.WaitGroup
	for n, peer := range g.Peers {
		all.Go(func() {
			if conn, err := connect.TLS(limited, peer.Address, identity.PinnedClientTLS(pin)); err == nil {
				_ = conn.Close()
				found[n] = fmt.Errorf("the federation already exists at %s", peer.Address)
			}
		})
	}
	all.Wait()
	if err := errors.Join(found...); err != nil {
		return fmt.Errorf("%w; %s", err, rejoinAdvice)
	}
	return ctx.Err()
}
