package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/internal/process"
)

func newNodeCommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{Use: "node", Short: "Manage federation nodes"}
	remove := deleteOne(opts, &deleteOptions{}, model.KindNode)
	remove.Use, remove.Example = "remove NAME", "  hanse node remove n3\n  hanse node remove n3 --dry-run"
	remove.Short = "Remove a stopped node from the federation and its quorum"
	remove.Long = `Stop the node first: a node that is still responding cannot be removed. To reuse its name, join with a new token and an
empty data directory.`
	cmd.AddCommand(listCommand(opts, "nodes", "List the federation nodes", "  hanse node list\n  hanse node list -o wide"), newNodePromoteCommand(opts), newNodeDemoteCommand(opts), remove)
	cmd.AddCommand(newNodeRedirectCommand())
	return cmd
}

func newClusterCommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cluster",
		Short: "Manage member clusters",
		Long: `To add a Kubernetes cluster, rerun 'hanse install' with its context if that created the
federation, and otherwise run 'hanse cluster join'. To remove one, run 'hanse uninstall', or 'hanse leave' for a VM
cluster or a cluster that is gone.`,
	}
	cmd.AddCommand(
		listCommand(opts, "clusters", "List the member clusters", "  hanse cluster list\n  hanse cluster list --watch"),
		newClusterRemoveCommand(opts),
		newClusterLabelCommand(opts),
		newClusterDrainCommand(opts),
		newClusterUndrainCommand(opts),
		newClusterJoinCommand(opts),
		newClusterLeaveCommand(opts),
	)
	return cmd
}

func newServiceCommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{Use: "service", Short: "Inspect the federation's services"}
	cmd.AddCommand(
		listCommand(opts, "services", "List services with their exporting clusters, localities, health and feed age", "  hanse service list\n  hanse "+
			"service list -n shop -o wide"),
		newServiceVIPsCommand(),
	)
	return cmd
}

func newPolicyCommand(opts *client.Options) *cobra.Command {
	var d deleteOptions
	remove := &cobra.Command{
		Use: "delete KIND/NAME", Short: "Delete a policy", Example: "  hanse policy delete ExportRule/shop-everywhere",
		Args:              command.OneArg("KIND/NAME, for example FailoverPolicy/default"),
		ValidArgsFunction: completeObjects(opts, policyKinds),
		RunE: func(cmd *cobra.Command, args []string) error {
			word, name, _ := strings.Cut(args[0], "/")
			found, err := findKinds(word)
			if err != nil || name == "" || len(found) != 1 || !found[0].document {
				return process.UsageError("%q is not KIND/NAME with KIND one of %s", args[0], policy.Names(policy.Kinds()))
			}
			if err := found[0].checkName(name); err != nil {
				return err
			}
			return d.run(cmd, opts, []target{{found[0], name}})
		},
	}
	remove.Flags().BoolVar(&d.dryRun, "dry-run", false, "validate only; do not delete anything")
	remove.Flags().BoolVarP(&d.yes, "yes", "y", false,
		yesHelp+"; do not ask before removing the last admin credential")
	d.out.Bind(remove)
	cmd := &cobra.Command{Use: "policy", Short: "Manage policies: " + policy.Names(policy.Kinds())}
	cmd.AddCommand(listCommand(opts, allPolicies, "List all policies", "  hanse policy list\n  hanse policy list -o yaml"), newAnalyzeCommand(opts), remove)
	return cmd
}

func newEventsCommand(opts *client.Options) *cobra.Command {
	cmd := listCommand(opts, "events", "Show the events that a node has recorded, oldest first", `  hanse events
  hanse events --watch
  hanse events --where type=CredentialRefused
  hanse events --where kind=Cluster,name=eu -o json`)
	cmd.Use = "events"
	cmd.Long = `Shows the events recorded by the responding node: members that joined or left, silent feeds, rejected configurations and
unreachable gateways. Admins also see authentication and authorization failures.

Each node keeps its own last 1,000 events, also across restarts. Use --server to query a specific node;
'hanse check' queries all of them. To see who changed what, use 'hanse get audit'.

--where filters by type, kind and name.`
	return cmd
}
