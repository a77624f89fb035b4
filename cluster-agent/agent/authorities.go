package agent

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/trust/identity"
)

// loadAuthorities returns the CAs by which the agent last trusted federation nodes. Without them it trusts those below
// the root of its own certificate, as it did when it joined.
func loadAuthorities(files *store.Store) (stored identity.Authorities, found bool, err error) {
	err = files.ReadJSON(store.AuthoritiesFile, &stored)
	if errors.Is(err, fs.ErrNotExist) {
		return identity.Authorities{}, false, nil
	}
	if err != nil {
		return identity.Authorities{}, false, fmt.Errorf("load the issuing CAs: %w", err)
	}
	return stored, true, nil
}

// leftRoots returns the CAs that a data directory trusts, if a join has just returned the chain of another federation. A federation that has replaced its
// root is not another one: its chains include the former roots.
func leftRoots(files *store.Store, joined [][]byte) ([][]byte, error) {
	followed, _, err := loadAuthorities(files)
	held := followed.Roots
	if chain, unread := files.ReadChain(store.AgentChainFile); unread == nil {
		held = append(held, chain[1:]...)
	}
	if slices.ContainsFunc(joined, model.Membership{Left: held}.HasLeft) {
		return nil, err
	}
	return held, err
}

// recallAuthorities follows the stored CAs, unless they are those of a federation that the agent has left. The join
// token has then pinned the new root.
func (m *membership) recallAuthorities() error {
	stored, found, err := loadAuthorities(m.files)
	switch {
	case !found:
		return err
	case slices.ContainsFunc(stored.Roots, m.member.HasLeft):
		m.logger.Warn("the cluster has joined another federation: its root replaces that of the former one",
			"federation", m.member.Federation)
		return m.files.Remove(store.AuthoritiesFile)
	}
	return m.identity.Follow(stored)
}

// followAuthorities makes the CAs of the federation count, now and after the next start.
func (m *membership) followAuthorities(next identity.Authorities) {
	if next.Index < m.identity.FollowedIndex() {
		// The core's cache may be older than this file, or lost, and a node that lags may list a CA that was revoked
		// since.
		return
	}
	const effect = "the federation's list of issuing CAs is not in force, or not on disk"
	m.source("authorities", model.ProblemControllerDegraded, effect).Report(m.keepAuthorities(next))
}

// keepAuthorities stores only CAs that can be followed, because the next start would fail on others.
func (m *membership) keepAuthorities(next identity.Authorities) error {
	if m.identity.Follows(next) {
		return nil
	}
	if err := m.identity.Follow(next); err != nil {
		return err
	}
	return m.files.WriteJSON(store.AuthoritiesFile, next)
}
