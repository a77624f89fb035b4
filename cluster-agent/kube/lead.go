package kube

import (
	"context"

	"github.com/hanse-mesh/hanse/cluster-agent/kube/standby"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/internal/run"
)

// Acquire returns when this process holds the Lease. say gets what it waits for, with true if another agent is active.
func (k *Cluster) Acquire(ctx context.Context, say func(what string, standby bool)) error {
	return k.lease.Acquire(lease.named(ctx), say)
}

// Lead restores the data directory from the Secrets, and runs work while it renews the acquired Lease. At the end it stores the directory, so that a
// successor begins with all that this agent knew.
func (k *Cluster) Lead(ctx context.Context, say func(string), renewed func(), work func(context.Context) error) error {
	// A directory that was only partly restored must not be written to the Secrets.
	last := func(context.Context) {}
	defer func() { k.lease.Release(ctx, last) }()
	k.lease.Renewed = renewed
	since := k.lease.Tenures
	return run.Group(ctx, func(ctx context.Context) error { return k.lease.Keep(lease.named(ctx)) }, func(ctx context.Context) error {
		unread := func(why string) { say("the agent's Secrets cannot be read: " + why) }
		if err := k.await(ctx, secrets, unread, func(ctx context.Context) error { return k.secrets.Restore(ctx, since) }); err != nil {
			return err
		}
		last = k.secrets.Flush
		return work(ctx)
	})
}

// Secrets returns the copy of the data directory. Its commits succeed only while Control runs.
func (k *Cluster) Secrets() store.Replica { return k.secrets }

// StoreKeys returns once the keys in the data directory are in the Secrets.
func (k *Cluster) StoreKeys(ctx context.Context, say func(string)) error {
	return k.secrets.StoreIdentity(secrets.named(ctx), say)
}

// RecoverEgress reads from the cluster's Services which egress ports are allotted, so that they stay the same.
func (k *Cluster) RecoverEgress(ctx context.Context, core *site.Core, say func(string)) error {
	return k.await(ctx, imports, say, func(ctx context.Context) error {
		ports, err := k.applier.Ports(ctx)
		if err == nil {
			core.RecoverEgress(ports)
		}
		return err
	})
}

// await retries a step without which the agent cannot start.
func (k *Cluster) await(ctx context.Context, c Controller, say func(string), step func(context.Context) error) error {
	return reconcile.Until(c.named(ctx), c.source(k.known, k.cfg.Source.Cluster), func(ctx context.Context) error {
		err := step(ctx)
		if err != nil {
			say(standby.WithRemedy(err))
		}
		return err
	}, reconcile.Options{MaxRetry: standby.SecretRetry})
}
