package cli

import (
	"cmp"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
)

func newTokenStandbyCommand() *cobra.Command {
	var out output.Output
	var agentDir string
	cmd := &cobra.Command{
		Use: "standby", Short: "Create a token for a VM cluster's standby agent (run on the active agent's host)",
		Long: `The token is valid for one hour and one use. Its holder gets the keys of the cluster's CA, and replaces
the present standby. Creating another token ends this one.`,
		Example: "  hanse token create standby", Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := out.CheckShownOnce(); err != nil {
				return err
			}
			var made site.WorkloadTokenAnswer
			if err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodPost, "/v1/standby-tokens", nil, &made); err != nil {
				return err
			}
			fmt.Fprintln(cmd.ErrOrStderr(),
				"standby token, valid for one hour; it gives access to the cluster's CA and is shown only once\n"+
					"use it with: hanse agent --standby --token TOKEN --cluster NAME, and this agent's other settings")
			return out.Print(cmd, made, func(w io.Writer) { fmt.Fprintln(w, made.Text) })
		},
	}
	bindVMAgentDir(cmd, &agentDir)
	out.Bind(cmd)
	return cmd
}

func newAgentPromoteCommand() *cobra.Command {
	var agentDir string
	var req site.Promotion
	cmd := &cobra.Command{
		Use: "promote", Short: "Make a VM cluster's standby agent the active one (run on the standby's host)",
		Long: `A current standby takes over by itself when the active agent fails; promote it before maintenance. The other agent becomes
its standby. A majority of nodes must be reachable.

A stale standby, or an agent that was restored from a backup, needs --force. Machines that it lacks then need new tokens,
all workload tokens expire, and revocations are recovered from the federation.`,
		Example: "  hanse agent promote", Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodPost, "/v1/promotion", req, nil); err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), "this agent is active")
			return nil
		},
	}
	cmd.Flags().BoolVar(&req.Force, "force", false, "promote a stale agent, and lose what only the other one has")
	bindVMAgentDir(cmd, &agentDir)
	return cmd
}

func newAgentRemoveStandbyCommand() *cobra.Command {
	var agentDir string
	cmd := &cobra.Command{
		Use: "remove-standby", Short: "Remove a VM cluster's standby agent (run on the active agent's host)",
		Long: `The standby gets no further changes and cannot take over. Its data directory still contains the keys of
the cluster's CA and of the agent: delete it, or rotate both.`,
		Example: "  hanse agent remove-standby", Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodDelete, "/v1/standby", nil, nil); err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(),
				"the cluster has no standby agent; delete the data directory of the former one")
			return nil
		},
	}
	bindVMAgentDir(cmd, &agentDir)
	return cmd
}

func printPair(w io.Writer, s site.AgentStatus) {
	if p := s.Pair; p.Active {
		fmt.Fprintln(w, "active; "+cmp.Or(p.Problem, "its standby agent at "+p.Other+" is current"))
		for _, reason := range p.Unfit {
			fmt.Fprintln(w, "the standby is unfit: "+reason)
		}
	} else {
		fmt.Fprintf(w, "standby agent of cluster %s; %s\n", s.Cluster, cmp.Or(p.Problem, "it is current, and the agent at "+p.Other+" is active"))
	}
}
