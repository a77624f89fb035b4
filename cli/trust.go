package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/gateway/explain"
	"github.com/hanse-mesh/hanse/internal/process"
	"github.com/hanse-mesh/hanse/trust/bundle"
)

// NewTrustCommand returns 'hanse trust', about the trust domains whose certificates a site accepts. It asks the site's own agent, so that it also
// works while the federation is away.
func NewTrustCommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "trust",
		Short: "Manage the trust domains that a cluster accepts (run on the agent's host), and export bundles",
		Long: `An agent stores a trust bundle for each member: the root certificates that verify the member's workloads.
It accepts a new bundle automatically only if the previous one signed it. The first bundle is accepted once two
federation nodes present the same one ("introduced"), or from a single node if the federation has only one ("sole"). To
verify a bundle, compare the root fingerprints from 'hanse trust list' in both clusters out of band.

If a member's CA is lost or compromised, its new bundle is rejected until you run 'hanse trust accept' in each cluster
that imports from it. Until then neither CA is accepted, because a bundle is valid only for the membership under which
it was published.`,
	}
	cmd.AddCommand(newTrustListCommand(), newTrustAcceptCommand(), newTrustForgetCommand())
	cmd.AddCommand(newTrustBundleCommand(opts), newTrustExportOIDCCommand(opts))
	return cmd
}

func newTrustListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "List the trust domains whose certificates the cluster accepts, and why",
		Long: `Lists the trust domains whose certificates the cluster's proxies accept. -o json prints an array, unlike
'hanse get', which prints an object with "items".

BELIEVED is "direct" ("pinned" in -o json) for the cluster's own CA, and for one that an operator has accepted.`,
		Example: "  hanse trust list\n  hanse trust list -o json", Args: command.NoArgs,
	}
	return showFromAgent(cmd, "/v1/bundles", bundleNames, printBelieved)
}

func bundleNames(held []site.BelievedBundle) []string {
	out := make([]string, len(held))
	for i, b := range held {
		out[i] = "trustdomain/" + b.TrustDomain
	}
	return out
}

func printBelieved(w io.Writer, held []site.BelievedBundle) {
	output.Row(w, "TRUST DOMAIN", "SEQUENCE", "BELIEVED", "ROOTS (SHA-256)")
	for _, b := range held {
		// The JSON keeps its released value, but a pin is only a fingerprint for the first contact.
		if b.Belief == site.BeliefPinned {
			b.Belief = "direct"
		}
		if b.Foreign != nil {
			b.Belief += " (" + explain.ForeignText(*b.Foreign) + ")"
		}
		if b.FormerMember {
			b.Belief = "no (former member)"
		}
		if b.Compromised {
			b.Belief = "no (compromised)"
		}
		roots := strings.Join(b.Roots, ",")
		if b.Next != "" {
			roots += " (next: " + b.Next + ")"
		}
		output.Row(w, b.TrustDomain, b.Sequence, b.Belief, roots)
	}
}

func newTrustAcceptCommand() *cobra.Command {
	var agentDir string
	var a site.Acceptance
	cmd := &cobra.Command{
		Use: "accept DOMAIN", Short: "Accept a member's replacement CA by its fingerprint",
		Long: `Use this when a member's CA is compromised or lost. Take the fingerprint from 'hanse trust list' at that member's own
agent. You can run the command in advance: nothing changes until the federation presents that CA.`,
		Example: "  hanse trust accept eu.example.org " +
			"--fingerprint 6f1c0b7e52a94d38c1e7f0a2b5d68c4391e2a7f05b3c8d6e4f1a9b0c7d2e5f83",
		Args: command.OneArg("the trust domain, see 'hanse trust list'"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := bundle.ParseFingerprint(a.Fingerprint); err != nil {
				return process.UsageError("--fingerprint: %w", err)
			}
			if err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodPut, "/v1/bundles/"+url.PathEscape(args[0]), a, &a); err != nil {
				return err
			}
			result := "the federation does not present this CA now; it is accepted as soon as it does"
			if a.InForce {
				result = "the CA is accepted"
			}
			fmt.Fprintf(cmd.OutOrStdout(), "trust domain %s: %s\n", args[0], result)
			return nil
		},
	}
	cmd.Flags().StringVar(&a.Fingerprint, "fingerprint", "", "SHA-256 of the new root certificate (required)")
	bindAgentDir(cmd, &agentDir)
	return cmd
}

func newTrustForgetCommand() *cobra.Command {
	var agentDir string
	cmd := &cobra.Command{
		Use:   "forget DOMAIN",
		Short: "Forget a trust domain's bundle, so that a replacement CA is accepted",
		Long: `Use this when a member's CA was replaced and the old CA did not sign the new bundle, which is rejected until then.
Traffic to and from that member stops until two federation nodes have presented the same new bundle, which takes a
second or two.

The command waits for the cluster's proxies. If one of them may still accept the forgotten CA, it names that one and
exits with 7.`,
		Example: "  hanse trust forget eu-west.example.org",
		Args:    command.OneArg("the trust domain, see 'hanse trust list'"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var done site.Forgotten
			err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodDelete,
				"/v1/bundles/"+url.PathEscape(args[0]), nil, &done)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), "trust domain %s forgotten: 'hanse trust list' shows which bundle is accepted next\n", args[0])
			return removalPending(done.Stale, "start or reconnect these proxies, or stop their Envoys")
		},
	}
	bindAgentDir(cmd, &agentDir)
	return cmd
}

// bindAgentDir adds the flag for the data folder of the agent that a command talks to.
func bindAgentDir(cmd *cobra.Command, dir *string) {
	bindVMAgentDir(cmd, dir)
	markAgentDir(cmd)
}

// bindVMAgentDir is bindAgentDir for a command that does not apply to Kubernetes.
func bindVMAgentDir(cmd *cobra.Command, dir *string) {
	cmd.Flags().StringVar(dir, "data-dir", defaultAgentDir,
		"the agent's data directory, which contains its admin socket")
}
