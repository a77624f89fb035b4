package agent

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc/connectivity"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/internal/reconcile"
	"github.com/hanse-mesh/hanse/trust/identity"
	"github.com/hanse-mesh/hanse/trust/rpc"
	"github.com/hanse-mesh/hanse/trust/upstream"
)

// checkNodes is a standby's loop that tests its path to the federation, which it otherwise uses only to take over.
func (a *agentParts) checkNodes(ctx context.Context) error {
	lease := &leaseClient{cfg: a.opts, files: a.files}
	to := a.source("standby-nodes", model.ProblemStandbyUnfit, "it could not get the lease")
	return reconcile.Run(ctx, to, func(ctx context.Context) error {
		if !a.files.Has(store.MemberFile) {
			// The first push brings the credentials.
			return reconcile.After(time.Second)
		}
		return lease.reach(ctx, a.pair.Servers())
	}, reconcile.Options{Resync: time.Minute, Timeout: leaseTimeout})
}

// checkUpstream is a standby's loop that tests its credentials for the upstream CA, which are not mirrored.
func (a *agentParts) checkUpstream(ctx context.Context) error {
	checker, ok := a.opts.Upstream.(upstream.Checker)
	if !ok {
		<-ctx.Done()
		return ctx.Err()
	}
	to := a.source("standby-upstream", model.ProblemStandbyUnfit, "it could not renew the cluster's CA")
	return reconcile.Run(ctx, to, checker.Check, reconcile.Options{Resync: time.Hour, MaxRetry: time.Minute})
}

// reach completes a handshake with a node. It does not read the lease, because each read is an entry of the Raft log.
func (c *leaseClient) reach(ctx context.Context, known []string) error {
	member, own, err := c.credentials()
	if err != nil {
		return fmt.Errorf("load the agent's credentials: %w", err)
	}
	servers, err := c.servers(known, member)
	if err != nil {
		return err
	}
	conn, err := rpc.DialAny(servers, own.ClientTLS(identity.AnyNode(member.Federation)))
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	conn.Connect()
	for state := conn.GetState(); state != connectivity.Ready; state = conn.GetState() {
		if !conn.WaitForStateChange(ctx, state) {
			return fmt.Errorf("no node responds at %s (check its firewall, --server and HTTPS_PROXY)",
				model.Few(servers, 3))
		}
	}
	return nil
}
