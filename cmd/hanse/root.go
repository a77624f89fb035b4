package main

import (
	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/internal/process"
)

func newRootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "hanse",
		Short: "A multi-cluster service mesh for Kubernetes and VMs",
		Long: `Hanse is a multi-cluster service mesh. It joins Kubernetes and VM clusters into a federation with service
discovery, mTLS through Envoy, and locality-aware routing and failover.

One binary provides all components:
  hanse server    federation node: members, trust and policies (Raft), service catalog (gossip), REST API
  hanse agent     one per cluster: joins with a one-time token, connects outbound, configures the cluster's Envoys
  hanse proxy     next to each Envoy: holds the key, health-checks the workload, starts and drains Envoy
  hanse dns       in Kubernetes: DNS server for clusterset.local
  hanse ...       the operator CLI

Every flag can also be set as an environment variable (--data-dir is HANSE_DATA_DIR) or as a key in a YAML file
(--config FILE). Flags take precedence over the environment, and the environment over the file.

Exit codes: 0 success, 1 failure, 2 usage error, 3 unavailable (retry), 4 not found, 5 conflict, 6 permission denied,
7 differences, problems or timeout, 8 outcome unknown (check before retrying), 130 interrupted.`,
		Example: `  hanse install --federation example.org --contexts eu,us,ap --image registry.example.org/hanse:1
  hanse init --federation example.org --region eu
  hanse status
  hanse get services
  hanse apply -f policies.yaml`,
	}
	command.InitRoot(root)
	// The flags for federation and credential may also stand before the command, so that operators can put them into a shell alias.
	var opts client.Options
	root.TraverseChildren = true
	opts.BindFlags(root, root.Flags())
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if given := client.GivenFlags(cmd.Root()); len(given) > 0 && cmd.HasParent() {
			return process.UsageError("'%[2]s' does not take --%[1]s: that flag is for client commands, such as 'hanse status'", given[0],
				cmd.CommandPath())
		}
		return command.ApplyConfig(cmd)
	}
	root.CompletionOptions.DisableDefaultCmd = true
	addCommands(root, &opts)
	cli.BindAgentPods(root)
	refuseUnknownCommands(root)
	return root
}

func addCommands(root *cobra.Command, opts *client.Options) {
	root.AddGroup(
		&cobra.Group{ID: cli.GroupRole, Title: "Setup and components:"},
		&cobra.Group{ID: cli.GroupRead, Title: "Inspect and troubleshoot:"},
		&cobra.Group{ID: cli.GroupWrite, Title: "Make changes:"},
		&cobra.Group{ID: cli.GroupFamily, Title: "Manage resources:"},
		&cobra.Group{ID: cli.GroupSite, Title: "On an agent's host, or with --kube-context:"},
		&cobra.Group{ID: cli.GroupOwn, Title: "Other commands:"},
	)
	add := func(group string, commands ...*cobra.Command) {
		for _, c := range commands {
			c.GroupID = group
		}
		root.AddCommand(commands...)
	}
	add(cli.GroupRole, roleCommands()...)
	root.AddCommand(cli.NewOperatorCommands(opts, newRefounding())...)
	add(cli.GroupSite, cli.NewTrustCommand(opts), cli.NewGatewayCommand())
	add(cli.GroupOwn, cli.NewInjectCommand(), cli.NewConvertCommand(), cli.NewCompletionCommand(), newTestPodCommand())
	root.SetHelpCommandGroupID(cli.GroupOwn)
}

// refuseUnknownCommands makes command groups, such as "hanse token", fail for an unknown subcommand. Cobra would print the help and succeed, and a
// script would not notice its misspelt command.
func refuseUnknownCommands(cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		refuseUnknownCommands(c)
	}
	cmd.SuggestionsMinimumDistance = 2
	if cmd.Runnable() || !cmd.HasSubCommands() {
		return
	}
	cmd.Args, cmd.DisableFlagsInUseLine = cobra.ArbitraryArgs, true
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return cmd.Help()
		}
		return command.UnknownCommand(cmd, args[0])
	}
}
