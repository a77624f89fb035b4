package cli

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/output"
)

func newTokenListCommand(opts *client.Options) *cobra.Command {
	cmd := listCommand(opts, "tokens", "List tokens, without their secrets", "  hanse token list\n  hanse token list -o wide\n  hanse token list --workloads -o json")
	cmd.Long = `Lists the federation's tokens, followed by the workload tokens of all clusters. Output formats other
than tables contain a single list: the federation's tokens, or with --workloads the workload tokens. With --data-dir,
the command queries one agent's admin socket, which works without the federation.`
	var only bool
	var site agentSocket
	cmd.Flags().BoolVar(&only, "workloads", false, "list only workload tokens")
	site.bindSocket(cmd)
	ofFederation := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		out := output.Output{Format: cmd.Flag("output").Value.String()}
		if only || site.atSocket() {
			tokens, err := site.workloadTokens(cmd, opts)
			if err != nil {
				return err
			}
			return printWorkloadTokens(cmd, out, tokens)
		}
		if err := ofFederation(cmd, args); err != nil || !out.ForPeople() || cmd.Flags().Changed("where") {
			return err
		}
		tokens, err := site.workloadTokens(cmd, opts)
		if err != nil {
			// The federation's tokens were listed, so the command has not failed.
			tokens.Warnings = []string{"workload tokens are not listed: " + err.Error()}
		}
		if len(tokens.Items) == 0 {
			warn(cmd, tokens.Warnings)
			return nil
		}
		_, _ = fmt.Fprintln(cmd.OutOrStdout())
		return printWorkloadTokens(cmd, out, tokens)
	}
	return cmd
}

func (s *agentSocket) workloadTokens(cmd *cobra.Command, opts *client.Options) (tokens model.WorkloadTokens, err error) {
	if s.atSocket() {
		err = client.CallAdmin(cmd.Context(), "agent", s.dir, http.MethodGet, "/v1/tokens", nil, &tokens)
		return tokens, err
	}
	c, err := opts.Client()
	if err == nil {
		err = client.Into(&tokens)(c.API().ListWorkloadTokens(cmd.Context(), nil))
	}
	return tokens, err
}

func printWorkloadTokens(cmd *cobra.Command, out output.Output, tokens model.WorkloadTokens) error {
	warn(cmd, tokens.Warnings)
	names := make([]string, len(tokens.Items))
	for i, t := range tokens.Items {
		names[i] = "token/" + t.ID
	}
	return out.PrintNamed(cmd, tokens, names, func(w io.Writer) {
		output.Row(w, "WORKLOAD TOKEN", "CLUSTER", "IDENTITY", "SERVICES", "EXPIRES", "USED", "REVOKED")
		for _, t := range tokens.Items {
			output.Row(w, t.ID, t.Cluster, t.Namespace+"/"+t.ServiceAccount, orNone(strings.Join(t.Services, ",")), timeText(t.ExpiresAt),
				fmt.Sprintf("%d of %d", t.Used, t.Uses), output.YesNo(t.Revoked))
		}
	})
}
