package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/rest"
)

func newResolveCommand(opts *client.Options) *cobra.Command {
	var out output.Output
	cmd := &cobra.Command{
		Use: "resolve GLOBALNAME", Short: "Show the DNS answer for a GlobalName, and why",
		Long: `Lists the ingress addresses of a GlobalName, and why each is in the answer or not. It asks the agents, which feed the
name servers and external-dns. Clusters that agree share a table.`,
		Example:           "  hanse resolve shop\n  hanse resolve shop -o json",
		Args:              command.OneArg("the GlobalName's name"),
		ValidArgsFunction: completeNames(opts, string(policy.KindGlobalName)),
		RunE: withClient(opts, func(cmd *cobra.Command, c *client.Client, args []string) error {
			var r rest.Resolution
			if err := client.Into(&r)(c.API().GetResolution(cmd.Context(), args[0], nil)); err != nil {
				return err
			}
			return out.Print(cmd, r, func(w io.Writer) { printResolution(w, r) })
		}),
	}
	out.Bind(cmd)
	return cmd
}

func printResolution(w io.Writer, r rest.Resolution) {
	if len(r.Sites) == 0 {
		fmt.Fprintf(w, "%s has no answer: its steps list no member\n", r.Hostname)
	}
	for sites := slices.Clone(r.Sites); len(sites) > 0; {
		first := sites[0]
		var at []model.ClusterName
		sites = slices.DeleteFunc(sites, func(s rest.SiteResolution) bool {
			same := s.Problem == first.Problem && slices.Equal(s.Addresses, first.Addresses)
			if same {
				at = append(at, s.Cluster)
			}
			return same
		})
		if first.Problem != "" {
			fmt.Fprintf(w, "%s is unknown at %s: %s\n", r.Hostname, model.FewNames(at), oneLine(first.Problem))
		} else {
			fmt.Fprintf(w, "%s at %s:\n", r.Hostname, model.FewNames(at))
			printCandidates(w, first.Addresses)
		}
		if len(sites) > 0 {
			fmt.Fprintln(w)
		}
	}
}

func printCandidates(w io.Writer, addresses []model.GlobalAddress) {
	output.Row(w, "CLUSTER", "ADDRESS", "ANSWERED", "REASON")
	for _, a := range addresses {
		answered := "no"
		if a.Weight > 0 {
			answered = fmt.Sprintf("weight %d", a.Weight)
		} else if a.Answered {
			answered = "yes"
		}
		output.Row(w, a.Cluster, cmp.Or(a.Address, "-"), answered, a.Reason)
	}
}
