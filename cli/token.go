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
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/process"
)

func newTokenCommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "token",
		Short: "Manage tokens for clusters, nodes, operators and workloads",
		Long: `A token is a short-lived secret with a single purpose: joining under one cluster name, adding one federation node,
operating the federation, or enrolling workloads of one service account in one cluster. It is shown only once, and only
its hash is stored. A join token is bound to the first key that uses it, so only the same agent can repeat the join.

A token expires and is revoked with the credential that created it, unless you pass --independent.`,
	}
	cmd.AddCommand(newTokenCreateCommand(opts), newTokenListCommand(opts), newTokenRevokeCommand(opts))
	return cmd
}

func newTokenCreateCommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{Use: "create", Short: "Create a token"}
	cmd.AddCommand(
		newTokenClusterCommand(opts),
		newTokenNodeCommand(opts),
		newTokenOperatorCommand(opts),
		newTokenCertificateCommand(opts),
		newTokenWorkloadCommand(),
		newTokenStandbyCommand(),
	)
	return cmd
}

func newTokenClusterCommand(opts *client.Options) *cobra.Command {
	var req rest.NewToken
	var out output.Output
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "cluster [NAME]",
		Short: "Create a join token for a cluster",
		Example: `  hanse token create cluster eu --export shop,bank --cluster-label env=prod
  hanse token create cluster --prefix edge- --export '*' --ttl 24h`,
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return process.UsageError("%s takes one name, but got %q", cmd.CommandPath(), args)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if (len(args) == 1) == (req.ClusterPrefix != "") {
				return process.UsageError("%s needs either the cluster's NAME or --prefix", cmd.CommandPath())
			}
			name := req.ClusterPrefix + "NAME"
			if len(args) == 1 {
				req.Cluster, name = args[0], args[0]
			}
			req.Kind, req.TTL = model.TokenCluster, ttl.String()
			return createToken(cmd, opts, out, req, "hanse agent --cluster "+name+" --region REGION --token TOKEN")
		},
	}
	f := cmd.Flags()
	f.StringVar(&req.ClusterPrefix, "prefix", "", "allow any cluster name with this prefix, instead of a single name")
	f.StringSliceVar(&req.ExportNamespaces, "export", nil, "namespaces that the cluster may export; '*' means all (default none)")
	bindClusterLabels(cmd, &req.ClusterLabels)
	bindTTL(cmd, &ttl, &req.Independent)
	out.Bind(cmd)
	return cmd
}

func newTokenNodeCommand(opts *client.Options) *cobra.Command {
	var req rest.NewToken
	var out output.Output
	var ttl time.Duration
	cmd := &cobra.Command{
		Use: "node", Short: "Create a token that adds one federation node", Args: command.NoArgs,
		Example: "  hanse token create node",
		RunE: func(cmd *cobra.Command, _ []string) error {
			req.Kind, req.TTL = model.TokenNode, ttl.String()
			return createToken(cmd, opts, out, req, "hanse server --name NAME --region REGION --join TOKEN")
		},
	}
	bindTTL(cmd, &ttl, &req.Independent)
	out.Bind(cmd)
	return cmd
}

func newTokenOperatorCommand(opts *client.Options) *cobra.Command {
	var req rest.NewToken
	var out output.Output
	var role string
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "operator",
		Short: "Create an operator token",
		Long: `The role determines the token's permissions:

  viewer    reads everything except tokens and the audit log
  operator  also writes policies
  admin     has full access

Grant the lowest role that is sufficient. --namespace restricts an operator to policies for those
namespaces, and with --limit-reads also restricts reads. The audit log shows the label instead of the token's ID.

The token expires and is revoked with the credential that creates it. With a login or a kubeconfig, it lasts at most an
hour. For a pipeline, or to replace your own token, pass --independent.

If no admin token is left, create one on the leader's host through its admin socket, which needs no token:
  hanse --socket /var/lib/hanse/server/admin.sock token create operator --role admin`,
		Example: `  hanse token create operator --role viewer --label dashboard
  hanse token create operator --role operator --namespace shop --label shop-ci --ttl 720h --independent`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := checkOperatorFlags(cmd, model.Role(role)); err != nil {
				return err
			}
			req.Kind, req.Role, req.TTL = model.TokenOperator, model.Role(role), ttl.String()
			return createToken(cmd, opts, out, req, "HANSE_OPERATOR_TOKEN=TOKEN hanse status")
		},
	}
	f := cmd.Flags()
	f.StringVar(&role, "role", "", "role of the token: viewer, operator or admin (required)")
	f.StringSliceVar(&req.Namespaces, "namespace", nil, "namespaces that the role is limited to (default all)")
	f.BoolVar(&req.LimitReads, "limit-reads", false, "limit reads to the namespaces too")
	f.StringVar(&req.Label, "label", "", "who or what the token is for")
	_ = cmd.RegisterFlagCompletionFunc("role", cobra.FixedCompletions([]cobra.Completion{"viewer", "operator", "admin"}, cobra.ShellCompDirectiveNoFileComp))
	bindTTL(cmd, &ttl, &req.Independent)
	out.Bind(cmd)
	return cmd
}

// checkOperatorFlags rejects a missing role, and the empty value that would widen an operator token.
func checkOperatorFlags(cmd *cobra.Command, role model.Role) error {
	if role == "" {
		return process.UsageError("--role is required: specify viewer, operator or admin")
	}
	if role == model.RoleViewer {
		return nil // Namespaces restrict only writes.
	}
	return command.RejectEmpty(cmd, "namespace", "every namespace")
}

func bindTTL(cmd *cobra.Command, ttl *time.Duration, independent *bool) {
	cmd.Flags().DurationVar(ttl, "ttl", time.Hour, "lifetime of the token, at most 720h")
	bindIndependent(cmd, independent)
}

func bindIndependent(cmd *cobra.Command, independent *bool) {
	cmd.Flags().BoolVar(independent, "independent", false,
		"let it outlast your own credential; by default it expires and is revoked with that")
	command.WithoutVariable(cmd, "independent")
}

func createToken(cmd *cobra.Command, opts *client.Options, out output.Output, req rest.NewToken, use string) error {
	// The text is shown once: the form in which that is to be must be good before the token is made.
	if err := out.CheckShownOnce(); err != nil {
		return err
	}
	c, err := opts.Client()
	if err != nil {
		return err
	}
	var made rest.CreatedToken
	body := client.Body(req)
	if err := client.Into(&made)(c.API().CreateTokenWithBody(cmd.Context(), nil, client.JSON, body)); err != nil {
		return err
	}
	fmt.Fprintf(cmd.ErrOrStderr(), "%s token %s, valid until %s; it is shown only once\nuse it with: %s\n",
		made.Kind, made.ID, made.ExpiresAt.Format(time.RFC3339), use)
	warn(cmd, made.Warnings)
	return out.Print(cmd, made, func(w io.Writer) { fmt.Fprintln(w, made.Text) })
}

func newTokenRevokeCommand(opts *client.Options) *cobra.Command {
	var d deleteOptions
	cmd := deleteOne(opts, &d, model.KindToken)
	cmd.Use, cmd.Short, cmd.Example = "revoke ID", "Revoke a token", "  hanse token revoke 7c9e…"
	cmd.Example += "\n  hanse token revoke --owner user:corp/ann --dry-run"
	cmd.Long = `The token is rejected from now on, and so are the tokens and certificates that it has created,
unless they are independent. Warnings name the tokens that end with it, and the tokens and members that stay. Revoking
the last admin token asks for confirmation on a terminal, unless you pass --yes, and prints a warning in a script.

A token's owner is whoever created it, directly or through other tokens. When somebody leaves, --owner revokes their
operator tokens and unused join tokens.

A revoked workload token cannot enroll more workloads. Workloads that it already enrolled keep their certificates; to
revoke them too, use 'hanse workload revoke --token'. With --data-dir, the command uses the agent's admin socket, which
works without the federation.`
	bindYes(cmd, &d)
	var r revoker
	r.bindSocket(cmd)
	ofFederation := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !model.IsWorkloadTokenID(args[0]) && !r.atSocket() {
			return ofFederation(cmd, args)
		}
		r.out, r.dryRun, r.yes = d.out, d.dryRun, true
		return r.run(cmd, opts, rest.NewRevocation{Token: args[0]})
	}
	bindOwner(cmd, opts, &d)
	return cmd
}

func bindYes(cmd *cobra.Command, d *deleteOptions) {
	cmd.Flags().BoolVarP(&d.yes, "yes", "y", false, "skip the confirmation prompt when revoking the last admin credential")
}
