package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cmd/hanse/cli/client"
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

// newClusterRemoveCommand returns "cluster remove", the same as "leave" but without a question, for programs.
func newClusterRemoveCommand(opts *client.Options) *cobra.Command {
	d := deleteOptions{previewGate: previewGate{yes: true}}
	cmd := leaveCommand(opts, &d)
	cmd.Use, cmd.Example = "remove NAME", "  hanse cluster remove eu-west\n  hanse cluster remove eu-west --dry-run"
	return cmd
}

func leaveCommand(opts *client.Options, d *deleteOptions) *cobra.Command {
	cmd := deleteOne(opts, d, model.KindCluster)
	d.bindCheck(cmd)
	cmd.Short = "Remove a cluster from the federation, with its services, trust bundle and agent"
	cmd.Long = `Takes effect immediately: the other clusters stop sending traffic to the cluster's services and reject its certificates,
and its agent is denied access. Traffic within the cluster is not affected.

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
