package cli

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
)

// NewGatewayCommand returns 'hanse gateway', about other clusters' gateways as a site sees them. It asks the site's own agent, so that it also works
// while the federation is away.
func NewGatewayCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "gateway",
		Short: "Inspect other clusters' gateways from this one (run on the agent's host)",
		Long: `An agent probes the gateways of every cluster that it imports services from, over mTLS. Its own
result determines whether a gateway gets traffic. If another cluster's agent disagrees, it probes more often. Until it
has its own result, it follows the other agents, if at least two agree.

If all of a service's gateways fail their probes, each client's Envoy health-checks them itself. Until one responds,
requests fail immediately with 503 and TCP connections are closed.`,
	}
	cmd.AddCommand(newGatewayListCommand())
	return cmd
}

func newGatewayListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "List gateway addresses, their reachability, and other clusters' probe results",
		Long: `Columns:

  REACHABLE          Determines whether the gateway gets traffic: good, bad, or unknown (treated as good).
                     "out of rotation": its own cluster has drained it or found it not ready. It is used only if
                     no other gateway is good.
                     "degraded path": the path has much higher latency or loses packets. Traffic prefers other
                     clusters until 30 s after it recovers.
                     "unused": this cluster sends no traffic there, and probes it minutes apart while it is good.
  OWN PROBES         The result of this cluster's probes.
  ROUND TRIP         The time taken to open the last TCP connection.
  GOOD FOR, BAD FOR  The other clusters that use the gateway, by their result, while one of them reports a failure.

-o json prints an array, unlike 'hanse get', which prints an object with "items".`,
		Example: "  hanse gateway list\n  hanse gateway list -o json", Args: command.NoArgs,
	}
	return showFromAgent(cmd, "/v1/gateways", gatewayNames, printGateways)
}

func printGateways(w io.Writer, list []model.GatewayFinding) {
	if len(list) == 0 {
		fmt.Fprintln(w, "no remote gateways are known: probing starts once another cluster has a gateway and exports a service to this one (see 'hanse status')")
		return
	}
	output.Row(w, "CLUSTER", "GATEWAY", "ADDRESS", "REACHABLE", "OWN PROBES", "ROUND TRIP", "GOOD FOR", "BAD FOR", "LAST ERROR")
	for _, g := range list {
		reachable := g.Reachable
		if g.Draining {
			reachable += " (out of rotation)"
		}
		if g.Degraded {
			reachable += " (degraded path)"
		}
		if g.Unused && g.Probed != nil {
			reachable += " (unused, probed at " + g.Probed.UTC().Format("15:04:05Z") + ")"
		}
		output.Row(w, g.Cluster, g.Gateway, g.Address, reachable, g.Own, roundTripText(g.ConnectSeconds), model.FewNames(g.GoodFor), model.FewNames(g.BadFor), g.LastError)
	}
}

func roundTripText(seconds float64) string {
	if seconds == 0 {
		return ""
	}
	return fmt.Sprint(time.Duration(seconds * float64(time.Second)).Round(10 * time.Microsecond))
}

// gatewayNames returns the gateways' names for -o name, each once however many addresses it has.
func gatewayNames(list []model.GatewayFinding) []string {
	out := []string{}
	for _, g := range list {
		out = append(out, "gateway/"+string(g.Cluster)+"/"+g.Gateway)
	}
	return client.Unique(out)
}
