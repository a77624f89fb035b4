package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/deploy/topology"
	"github.com/hanse-mesh/hanse/internal/process"
)

func newLeaveCommand(opts *client.Options) *cobra.Command {
	var d deleteOptions
	cmd := leaveCommand(opts, &d)
	cmd.Use, cmd.Example = "leave CLUSTER", "  hanse leave eu-west --dry-run\n  hanse leave eu-west --yes"
	cmd.Long += `

The command asks you to confirm with the cluster's name unless you pass --yes.`
	cmd.Flags().BoolVarP(&d.yes, "yes", "y", false, "skip the confirmation prompt")
	return cmd
}

// newClusterRemoveCommand returns "cluster remove", the same as "leave" but without a question. It is hidden,
// and kept for the programs that use it.
func newClusterRemoveCommand(opts *client.Options) *cobra.Command {
	d := deleteOptions{previewGate: previewGate{yes: true}}
	cmd := leaveCommand(opts, &d)
	cmd.Use, cmd.Example = "remove NAME", "  hanse cluster remove eu-west\n  hanse cluster remove eu-west --dry-run"
	cmd.Hidden = true
	cmd.Long = "Same as 'hanse leave NAME --yes'. For a Kubernetes cluster, prefer 'hanse uninstall'."
	return cmd
}

func leaveCommand(opts *client.Options, d *deleteOptions) *cobra.Command {
	cmd := deleteOne(opts, d, model.KindCluster)
	d.bindCheck(cmd)
	d.bindWait(cmd)
	cmd.Short = "Remove a VM cluster, or any that is gone or compromised, from the federation"
	cmd.Long = `Ends a membership, and changes nothing in the cluster. For a Kubernetes cluster that you
can still reach, run 'hanse uninstall' instead, which does both. If a cluster is gone together with a federation
node of 'hanse install', run 'hanse install --lost', which also removes that node.

Takes effect immediately: the other clusters stop sending traffic to the cluster's services and reject its certificates,
and its agent is denied access. Traffic within the cluster is not affected.

The command waits for the other clusters' agents and proxies. If one of them may still accept the cluster after --wait,
it names that one and exits with 7. The removal stays recorded.

The cluster's labels are deleted, and rules may select it by them. Rejoining requires a new token, which should set them
again with --cluster-label: note them first with 'hanse cluster list -o wide'.

To stop traffic without removing the cluster, drain it ('hanse cluster drain') or delete its export rules.`
	return cmd
}

func leaveWarning(cluster string) string {
	return fmt.Sprintf("This removes cluster %s from the federation: requests to its services from other clusters "+
		"fail immediately, and rejoining requires a new token. Its labels are deleted: "+
		"note them first with 'hanse cluster list -o wide'.", cluster)
}

// warnOfNodes warns if the federation still lists the node that 'hanse install' runs in a removed cluster. Such a node
// may be a voter that never returns.
func warnOfNodes(cmd *cobra.Command, c *client.Client, cluster string) {
	node := topology.Record{Cluster: cluster}.NodeName(0)
	if client.Into(nil)(c.API().GetNode(cmd.Context(), node, nil)) == nil {
		warn(cmd, []string{fmt.Sprintf("node %s is still in the federation. If 'hanse install' created it, remove the "+
			"cluster's nodes with 'hanse uninstall', or with 'hanse install --lost %s' if the cluster is gone",
			node, cluster)})
	}
}

func (d *deleteOptions) bindWait(cmd *cobra.Command) {
	cmd.Flags().DurationVar(&d.wait, "wait", 30*time.Second,
		"how long to wait until all proxies reject a removed cluster; 0 does not check")
	// HANSE_WAIT may be set for another command.
	command.WithoutVariable(cmd, "wait")
}

// awaitRemoval returns nil once all proxies have the index at which a cluster was removed. Otherwise it lists the
// agents and proxies that may still serve the cluster.
func (d *deleteOptions) awaitRemoval(cmd *cobra.Command, c *client.Client, t target, index uint64) error {
	if d.wait == 0 {
		return nil
	}
	a, err := waitOptions{index: index, limit: d.wait}.wait(cmd.Context(), c)
	if err == nil && a.Acknowledged {
		return nil
	}
	if err == nil {
		table := output.NewTableWriter(cmd.ErrOrStderr(), true)
		printAcknowledgement(table, a)
		err = table.Flush()
	}
	incomplete := fmt.Errorf("%s is removed, but may still be served: run 'hanse wait --index %d' to check again",
		t, index)
	return process.WithCode(process.ExitDifferences, errors.Join(incomplete, err))
}

// removalWait is how long the commands that also change Kubernetes clusters wait for the proxies after a removal.
const removalWait = time.Minute

// lagging waits until all proxies have the newest change, and returns the clusters, and the proxies as CLUSTER/NAME,
// that lack it. Unlike the index of a removal, the newest one is also known to a repeated command.
func lagging(ctx context.Context, c *client.Client, limit time.Duration) (names []string) {
	a, err := waitOptions{limit: min(limit, removalWait)}.wait(ctx, c)
	if err != nil {
		return []string{fmt.Sprintf("any cluster (%v)", err)}
	}
	for _, cluster := range a.Clusters {
		if !cluster.Acknowledged && len(cluster.Waiting) == 0 {
			names = append(names, string(cluster.Cluster))
		}
		for _, p := range cluster.Waiting {
			names = append(names, string(cluster.Cluster)+"/"+p.Proxy)
		}
	}
	return names
}

// removalPending returns the error of a removal that some clusters or proxies lack; nil if there are none.
func removalPending(pending []string, remedy string) error {
	if len(pending) == 0 {
		return nil
	}
	names := strings.Map(output.Printable, model.Few(pending, 10))
	err := fmt.Errorf("the removal is recorded, but may not be in force at %s: %s", names, remedy)
	return process.WithCode(process.ExitDifferences, err)
}

// waitAgain is the remedy for a removal from the federation.
const waitAgain = "run 'hanse wait' to see why, and to check again"
