package agent

import (
	"bytes"
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/cluster-agent/uplink"
	"github.com/hanse-mesh/hanse/internal/clock"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
)

const (
	// keyPause is the pause between two looks at how far the replacement of the key is.
	keyPause = time.Second
	// keySettle is for how long a session has published by the next key before the former one counts no more: by then all clusters have what it signed.
	keySettle = 10 * time.Second
)

// follow takes this cluster as the federation holds it.
func (m *membership) follow(held model.Cluster) {
	m.held.Store(&held)
	if held.KeyOrdered {
		run.Signal(m.keyOrdered)
	}
}

// replaceKey gives the agent another key whenever an operator has asked for that. What it has signed counts until
// everything is signed anew.
func (m *membership) replaceKey(ctx context.Context) error {
	to := m.source("key", model.ProblemControllerDegraded, "the agent's key is not replaced")
	return reconcile.Run(ctx, to, func(ctx context.Context) error {
		if held := m.held.Load(); held != nil && held.KeyOrdered {
			return cmp.Or[error](m.replaceKeyStep(ctx, *held), reconcile.After(keyPause))
		}
		return nil
	}, reconcile.Options{Wake: []<-chan struct{}{m.keyOrdered}, MaxRetry: keyPause, Timeout: 5 * time.Minute})
}

func (m *membership) replaceKeyStep(ctx context.Context, held model.Cluster) error {
	present, err := x509.MarshalPKIXPublicKey(m.signer().Public())
	if err != nil {
		return err
	}
	switch {
	case bytes.Equal(present, held.AgentKey):
		return m.beginNextKey(ctx)
	case bytes.Equal(present, held.NextAgentKey) && m.republished(m.uplink.Stats()):
		// To renew with the next key says that the former one is needed no more.
		return m.renewOnce(ctx)
	}
	return nil
}

// republished reports whether a session has published with the present key for keySettle. The session of the former
// key is still connected for a moment after the change.
func (m *membership) republished(session uplink.Stats) bool {
	return session.Connected && m.clock.Now().Sub(clock.Later(session.Since, m.keyChanged)) >= keySettle
}

// beginNextKey has the next key certified and uses it. Before it is shown to anybody it is on the disk, and in a
// Kubernetes cluster in the Secret.
func (m *membership) beginNextKey(ctx context.Context) error {
	m.certifying.Lock()
	defer m.certifying.Unlock()
	if _, err := m.files.ReadOrCreateKey(store.NextKeyFile); err != nil {
		return err
	}
	if err := m.copies.storeKeys(ctx); err != nil {
		return err
	}
	if err := m.certify(ctx, store.NextKeyFile, store.NextChainFile); err != nil {
		return err
	}
	// With both next files, a copy that is interrupted between the present key and its certificate can be repaired.
	if err := m.copies.storeKeys(ctx); err != nil {
		return err
	}
	if err := takeNextKey(m.files); err != nil {
		return err
	}
	if err := m.loadCredentials(); err != nil {
		return err
	}
	m.logger.Info("the agent has another key now")
	m.keyChanged = m.clock.Now()
	m.uplink.Reconnect()
	return nil
}

// takeNextKey puts the next key of a data folder in the place of the present one if it is certified. After a crash in the middle it can be repeated.
func takeNextKey(files *store.Store) error {
	chain, err := files.Read(store.NextChainFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	key, err := files.Read(store.NextKeyFile)
	if err != nil {
		return err
	}
	if err := files.WriteBytes(store.AgentKeyFile, key); err != nil {
		return err
	}
	if err := files.WriteBytes(store.AgentChainFile, chain); err != nil {
		return err
	}
	// The certificate goes first: a key alone does no harm.
	return errors.Join(files.Remove(store.NextChainFile), files.Remove(store.NextKeyFile))
}
