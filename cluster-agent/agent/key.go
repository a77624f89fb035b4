package agent

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
	"github.com/hanse-mesh/hanse/trust/identity"
)

const (
	// keyPause is the pause between two looks at how far the replacement of the key is.
	keyPause = time.Second
	// keySettle is for how long a session has published by the next key before the former one counts no more: by then all clusters have what it signed.
	keySettle = 10 * time.Second
)

// followMember takes this cluster as the federation holds it.
func (a *agentParts) followMember(held model.Cluster) {
	a.held.Store(&held)
	if a.pair != nil {
		a.pair.Observe(held.AgentLease)
	}
	a.rotator.Wake()
	if held.KeyOrdered {
		run.Signal(a.keyOrdered)
	}
}

// replaceKey gives the agent another key whenever an operator has asked for that. What it has signed counts until everything is signed anew.
func (a *agentParts) replaceKey(ctx context.Context) error {
	return reconcile.Run(ctx, a.source("key", model.ProblemControllerDegraded, "the agent's key is not replaced"), func(ctx context.Context) error {
		if held := a.held.Load(); held != nil && held.KeyOrdered {
			return cmp.Or[error](a.replaceKeyStep(ctx, *held), reconcile.After(keyPause))
		}
		return nil
	}, reconcile.Options{Wake: []<-chan struct{}{a.keyOrdered}, MaxRetry: keyPause, Timeout: 5 * time.Minute})
}

func (a *agentParts) replaceKeyStep(ctx context.Context, held model.Cluster) error {
	present, err := x509.MarshalPKIXPublicKey(a.signer().Public())
	if err != nil {
		return err
	}
	switch session := a.uplink.Stats(); {
	case bytes.Equal(present, held.AgentKey):
		return a.beginNextKey(ctx)
	case bytes.Equal(present, held.NextAgentKey) && session.Connected && a.clock.Now().Sub(session.Since) >= keySettle:
		// To renew with the next key says that the former one is needed no more.
		return a.renewOnce(ctx)
	}
	return nil
}

// beginNextKey has the next key certified and uses it. Before it is shown to anybody it is on the disk, and in a Kubernetes cluster in the Secret.
func (a *agentParts) beginNextKey(ctx context.Context) error {
	a.certifying.Lock()
	defer a.certifying.Unlock()
	dir := a.opts.DataDir
	if _, err := identity.LoadOrCreateKey(filepath.Join(dir, site.NextKeyFile)); err != nil {
		return err
	}
	if err := a.storeKeys(ctx); err != nil {
		return err
	}
	if err := a.certify(ctx, site.NextKeyFile, site.NextChainFile); err != nil {
		return err
	}
	// With both next files, a copy that is interrupted between the present key and its certificate can be repaired.
	if err := a.storeKeys(ctx); err != nil {
		return err
	}
	if err := takeNextKey(dir); err != nil {
		return err
	}
	if err := a.loadCredentials(); err != nil {
		return err
	}
	a.logger.Info("the agent has another key now")
	a.uplink.Reconnect()
	return nil
}

// takeNextKey puts the next key of a data folder in the place of the present one if it is certified. After a crash in the middle it can be repeated.
func takeNextKey(dir string) error {
	at := func(name string) string { return filepath.Join(dir, name) }
	chain, err := os.ReadFile(at(site.NextChainFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	key, err := os.ReadFile(at(site.NextKeyFile))
	if err != nil {
		return err
	}
	if err := atomicfile.Write(at(site.AgentKeyFile), key, 0o600); err != nil {
		return err
	}
	if err := atomicfile.Write(at(site.AgentChainFile), chain, 0o600); err != nil {
		return err
	}
	// The certificate goes first: a key alone does no harm.
	return errors.Join(os.Remove(at(site.NextChainFile)), os.Remove(at(site.NextKeyFile)))
}
