package cli

import (
	"io"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
)

// newServiceVIPsCommand returns "service vips". Virtual addresses are each site's own, so it asks the site's agent.
func newServiceVIPsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "vips",
		Short: "List the virtual IPs of a cluster's services (run on the agent's host)",
		Long: `Each agent assigns a stable virtual IP to every service that it knows. Proxies started with --vips listen
on it, on the service's ports from 1024 up. -o json prints an object that maps service names to addresses.`,
		Example: "  hanse service vips\n  hanse service vips -o json", Args: command.NoArgs,
	}
	return showFromAgent(cmd, "/v1/vips", func(vips map[string]string) []string { return slices.Sorted(maps.Keys(vips)) }, printVIPs)
}

func printVIPs(w io.Writer, vips map[string]string) {
	output.Row(w, "SERVICE", "ADDRESS")
	for _, service := range slices.Sorted(maps.Keys(vips)) {
		output.Row(w, service, vips[service])
	}
}
