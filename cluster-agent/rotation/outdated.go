package rotation

import (
	"bytes"
	"fmt"
	"slices"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/trust/ca"
)

// backupNotice is the time after a scheduled rotation for which operators are asked for a new backup.
const backupNotice = 7 * 24 * time.Hour

// check is the result of Outdated for one bundle. It lasts, because the agent stores a key before the federation gets it.
type check struct {
	statement []byte
	err       error
}

func lacksKey(keys ca.Keyring, shown model.Bundle) bool {
	return slices.ContainsFunc(shown.Roots, func(root []byte) bool { return !keys.Knows(root) })
}

// Outdated returns an error if the federation has a root whose key the agent lacks, as after a restore from before a rotation. What such an agent signs would
// replace valid certificates and revocation lists with ones that peers reject.
func (r *Rotator) Outdated() error { return r.outdatedBy(r.cfg.Site.CAView().Bundle) }

func (r *Rotator) outdatedBy(shown model.SignedBundle) error {
	c := r.checked.Load()
	if c == nil || !bytes.Equal(c.statement, shown.Statement) {
		if c = (&check{statement: shown.Statement}); lacksKey(r.cfg.Signer.Keyring(), content(shown)) {
			c.err = r.outdatedError()
			r.cfg.Logger.Error("this agent is outdated", "error", c.err)
		}
		r.checked.Store(c)
	}
	return c.err
}

func (r *Rotator) outdatedError() error {
	return fmt.Errorf("the federation has a CA key that the agent lacks, so the agent publishes and signs nothing: restore a backup made after the last rotation. "+
		"Without one, run 'hanse keys rotate ca %s --compromised': "+
		"the cluster's requests then fail until each VM's proxy has a new token", r.cfg.Member.Cluster)
}

// BackupProblems asks for a new backup after a scheduled rotation, which no operator has seen.
func (r *Rotator) BackupProblems() []model.SiteProblem {
	keys := r.cfg.Signer.Keyring()
	at := keys.Active.Since
	if r.cfg.Every == 0 || len(keys.Former) == 0 || at.Sub(keys.Former[0].Since) < r.cfg.Every || r.cfg.Clock.Now().Sub(at) > backupNotice {
		return nil
	}
	return []model.SiteProblem{{
		Code: model.ProblemBackupOutdated, Subject: model.ClusterSubject(r.cfg.Member.Cluster),
		Text: "its CA was rotated at " + stamp(at) + ": an earlier backup of its agent cannot restore the cluster",
	}}
}
