package cli

import (
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/process"
)

func newStatusCommand(opts *client.Options) *cobra.Command {
	var out output.Output
	var short bool
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the federation's health and its most severe problems",
		Long: `Shows the federation's nodes, clusters, services, traffic and problems, as seen by the responding node. Problems are
sorted by severity, and similar ones are grouped. Each error shows when it started, its effect on clients, and a command
for more detail. Traffic figures cover the last ten seconds, as counted by the clients' Envoys. Requests denied by
policies do not count as failed; 'hanse top' shows which policies deny them.

--short prints a one- or two-line summary for pasting into a chat. -o wide adds tables of nodes and clusters, with these
columns:

  FEED AGE  Time since the cluster's agent last confirmed its published data: normally 1 to 2 s. After 10 s it
            is reported as a problem. After 5 minutes the feed is stale, and traffic prefers other clusters.
  RECORDS   Published records: one per service, and a few for the cluster itself.
  PROXIES   Proxies that follow their agent's configuration, out of all registered proxies.
  VERSION   Version of the published data. The first number increases when the agent republishes everything
            (after a start, a reconnect or confirmed removals), the second with each change.
  INSTANCE  The agent process that is publishing ('hanse agent status' shows the local one).

The problems are those of 'hanse check' and the web UI. 'hanse check' refreshes them first, and adds evidence, fixes
and informational findings.

The exit code is 0 even if there are problems. In scripts, read "problems" in the JSON output, or use 'hanse check'.`,
		Example: "  hanse status\n  hanse status --short\n  hanse status -o json", Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if short && out.Format != output.FormatTable {
				return process.UsageError("--short and --output are mutually exclusive")
			}
			c, err := opts.Client()
			if err != nil {
				return err
			}
			if out.ForPeople() {
				return tellOverview(cmd, c, out, short)
			}
			return tellStatus(cmd, c, out)
		},
	}
	cmd.Flags().BoolVar(&short, "short", false, "print a one- or two-line summary without colors, for pasting into a chat")
	out.Bind(cmd)
	return cmd
}

// tellOverview shows a node's overview to a person.
func tellOverview(cmd *cobra.Command, c *client.Client, out output.Output, short bool) error {
	var o rest.Overview
	if err := client.Into(&o)(c.API().GetOverview(cmd.Context(), nil)); err != nil {
		return err
	}
	if short {
		return printShort(cmd.OutOrStdout(), o)
	}
	var s rest.Status
	if out.Wide() {
		if err := client.Into(&s)(c.API().GetStatus(cmd.Context(), nil)); err != nil {
			return err
		}
	}
	return out.Print(cmd, o, func(w io.Writer) {
		printOverview(w, o)
		if out.Wide() {
			printMembers(w, s, true)
		}
	})
}

// tellStatus prints a node's status for programs. It keeps the fields that this version does not know.
func tellStatus(cmd *cobra.Command, c *client.Client, out output.Output) error {
	var text json.RawMessage
	if err := client.Into(&text)(c.API().GetStatus(cmd.Context(), nil)); err != nil {
		return err
	}
	var s rest.Status
	if err := json.Unmarshal(text, &s); err != nil {
		return fmt.Errorf("this version of hanse cannot parse the response ('hanse version' shows the node's version): %w", err)
	}
	return out.PrintNamed(cmd, text, []string{"federation/" + s.Federation}, nil)
}

// printMembers writes the tables of nodes and clusters, with an empty line before each.
func printMembers(w io.Writer, s rest.Status, wide bool) {
	fmt.Fprintln(w)
	tableOf(w, nodeLayout(), wide, s.Nodes)
	fmt.Fprintln(w)
	tableOf(w, clusterLayout(), wide, s.Clusters)
}

// tableOf writes a table of objects that are decoded already.
func tableOf[T any](w io.Writer, v typedLayout[T], wide bool, items []T) {
	v.head(w, wide)
	for _, item := range items {
		for _, cells := range v.cells(item) {
			output.Row(w, cells[:v.columns(wide)]...)
		}
	}
}

func orNone(s string) string {
	if s == "" {
		return "none"
	}
	return s
}
