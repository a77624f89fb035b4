package pair

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/clock"
)

// expect stores the names of the essential files, so that the next process notices their loss.
func (p *Pair) expect(files store.Manifest) {
	names := slices.Sorted(maps.Keys(files))
	names = slices.DeleteFunc(names, func(name string) bool { return !store.RowOf(name).Essential() })
	if !slices.Equal(names, p.keeper.record().Essential) {
		_ = p.keeper.update(func(r *record) { r.Essential = names }) // The next push tries again.
	}
}

// requireEssential keeps an agent from beginning its work without an essential file: it would write a new one, and
// push that over the standby's. It waits for a current standby to take over.
func (p *Pair) requireEssential(ctx context.Context) error {
	r := p.keeper.record()
	if r.Peer == "" {
		return nil
	}
	damage := p.cfg.Store.Require(r.Essential...)
	if damage == nil {
		return nil
	}
	p.cfg.Logger.Warn("the data directory is damaged: waiting for the standby to take over", "damage", damage)
	for range 3 * silence / heartbeat {
		p.greet(ctx)
		if p.Deposed() != nil {
			return ErrRoleChanged
		}
		if !p.keeper.record().Lease.Current {
			break
		}
		if err := clock.Sleep(ctx, p.cfg.Clock, heartbeat); err != nil {
			return err
		}
	}
	return fmt.Errorf("in --data-dir, %w, and the standby at %s has not taken over: start it, run 'hanse agent "+
		"promote --force' there if it is stale, and start this agent again; or restore a backup", damage, r.PeerAddress)
}

// restoreOwnFiles writes the two files that are not mirrored again if they are lost or damaged. After an error, the
// next call tries again.
func (p *Pair) restoreOwnFiles() {
	var text []byte
	p.locked(func() { text = p.keyText })
	if text == nil {
		return
	}
	if err := p.cfg.Store.Require(store.PairKeyFile); err != nil {
		_ = p.cfg.Store.WriteBytes(store.PairKeyFile, text)
	}
	if err := p.cfg.Store.Require(store.PairFile); err != nil {
		_ = p.keeper.update(func(*record) {})
	}
}
