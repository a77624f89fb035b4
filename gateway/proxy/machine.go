package proxy

import (
	"context"
	"os"
	"path/filepath"

	"google.golang.org/grpc"

	"github.com/hanse-mesh/hanse/gateway/enroll"
	"github.com/hanse-mesh/hanse/internal/atomicfile"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
)

// ruleFile has the name of the EnrolmentRule that issued the stored certificate.
const ruleFile = "enrolment-rule"

// useProof authenticates for an EnrolmentRule, unless the stored certificate was issued for it.
func (c *Core) useProof(cfg *enroll.Config) {
	cfg.Prove = c.cfg.Proof.Prove
	cfg.ConnectPinned = func(context.Context) (*grpc.ClientConn, error) {
		return rpc.Dial(c.cfg.Agent, identity.PinnedClientTLS(c.cfg.SitePin, identity.PinRenewed()))
	}
	// The pinned root may have been rotated out. If the certificate is another site's, the agent rejects it and the machine enrols again.
	cfg.Store = svidStore{c.cfg.Dir, func([][]byte) bool { return true }}
	path := filepath.Join(c.cfg.Dir, ruleFile)
	stored, err := os.ReadFile(path)
	cfg.NewToken = err != nil || string(stored) != c.cfg.Proof.Rule
	cfg.OnEnrolled = func() {
		c.SetProblem("token", "")
		if err := atomicfile.Write(path, []byte(c.cfg.Proof.Rule), 0o600); err != nil {
			c.cfg.Logger.Error("the rule's name is not stored: the proxy enrolls again after a restart", "error", err)
		}
	}
	cfg.OnOldIdentity = func(err error) {
		c.SetProblem("token", "the new --enrolment-rule is not used, so this workload keeps its identity; restart the proxy to try again: "+err.Error())
	}
}
