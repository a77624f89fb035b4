package cli

import (
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
)

func newAgentStatusCommand() *cobra.Command {
	var services bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the agent's status and imports (run on the agent's host)",
		Long: `Shows the agent's connection to the federation, whether it is publishing, and the age of the data imported from each
cluster. Data older than 5 minutes is stale, and traffic prefers clusters with fresh data. Services that disappeared in
a mass removal are retained for 30 s and listed as held. The problems that the agent reports are listed last.`,
		Example: "  hanse agent status\n  hanse agent status --services\n  hanse agent status -o json",
		Args:    command.NoArgs,
	}
	cmd.Flags().BoolVar(&services, "services", false, "also list the imported services by name")
	return showFromAgent(cmd, "/v1/status", func(s site.AgentStatus) []string { return []string{"cluster/" + string(s.Cluster)} }, func(w io.Writer, s site.AgentStatus) {
		printAgentStatus(w, s)
		if services {
			printImportedServices(w, s.Imports)
		}
	})
}

func printAgentStatus(w io.Writer, s site.AgentStatus) {
	if s.Pair != nil {
		if printPair(w, s); !s.Pair.Active {
			return
		}
	}
	fmt.Fprintf(w, "agent of cluster %s in federation %s, instance %s\n", s.Cluster, s.Federation, shortInstance(s.Instance))
	switch {
	case s.Connected:
		fmt.Fprintf(w, "connected to node %s\n", s.Node)
	default:
		fmt.Fprintf(w, "not connected: %s\n", orNone(s.LastError))
	}
	switch {
	case s.SupersededBy != "":
		fmt.Fprintln(w, site.SupersededText(s.Cluster, shortInstance(s.Instance), shortInstance(s.SupersededBy)))
	case s.Epoch == 0:
		fmt.Fprintln(w, "nothing published yet")
	default:
		fmt.Fprintf(w, "publishing version %d.%d\n", s.Epoch, s.Seq)
	}
	fmt.Fprintln(w)
	output.Row(w, "IMPORTS FROM", "FEED AGE", "VERSION", "INSTANCE", "SERVICES", "HELD")
	for _, i := range s.Imports {
		if !i.Complete {
			output.Row(w, i.Cluster, "nothing yet", "-", "-", 0, 0)
			continue
		}
		output.Row(w, i.Cluster, ageText(i.AgeSeconds, i.Stale), fmt.Sprintf("%d.%d", i.Epoch, i.Seq), shortInstance(i.Instance), i.Services, i.HeldRecords)
	}
	for _, i := range s.Imports {
		for _, text := range i.Held {
			fmt.Fprintln(w, text)
		}
	}
	for _, p := range s.Problems {
		fmt.Fprintln(w, "problem:", p.Text)
	}
}

func printImportedServices(w io.Writer, imports []site.ImportStatus) {
	fmt.Fprintln(w)
	output.Row(w, "SERVICE", "IMPORTED FROM")
	for _, i := range imports {
		for _, name := range i.ServiceNames {
			output.Row(w, name, i.Cluster)
		}
	}
}

func newAgentConfirmCommand() *cobra.Command {
	var agentDir string
	cmd := &cobra.Command{
		Use:   "confirm-removals",
		Short: "Confirm a mass removal of this cluster's services (run on the agent's host)",
		Long: `If more than ten services, and more than half of a cluster's services, disappear within a second, other clusters retain
them for 30 s and report this in 'hanse status'. This keeps a corrupt registry or a mistaken command from causing a
global outage.

If the removal was intended, run this command in the cluster that removed the services, and the other clusters drop them
immediately. A confirmation covers only the services withdrawn so far. Workload drains, gateway drains and policy
changes are never delayed and need no confirmation.`,
		Example: "  hanse agent confirm-removals", Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodPost, "/v1/confirm-removals", nil, nil); err != nil {
				return err
			}
			fmt.Fprintln(cmd.OutOrStdout(), "confirmed: other clusters will drop the services that this cluster has withdrawn")
			return nil
		},
	}
	bindAgentDir(cmd, &agentDir)
	return cmd
}

// showFromAgent makes a command print one resource of the local agent's admin API.
func showFromAgent[T any](cmd *cobra.Command, path string, names func(T) []string, show func(io.Writer, T)) *cobra.Command {
	var out output.Output
	var agentDir string
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var v T
		if err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodGet, path, nil, &v); err != nil {
			return err
		}
		return out.PrintNamed(cmd, v, names(v), func(w io.Writer) { show(w, v) })
	}
	bindAgentDir(cmd, &agentDir)
	out.Bind(cmd)
	return cmd
}
