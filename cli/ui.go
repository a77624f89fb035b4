package cli

import (
	"cmp"
	"fmt"
	"io"
	"net/url"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/trust/login"
	"github.com/hanse-mesh/hanse/ui"
)

// signIn is the address of the operators' page with a token that signs in whoever opens it.
type signIn struct {
	URL       string    `json:"url"`
	ExpiresAt time.Time `json:"expiresAt"`
}

func newUICommand(opts *client.Options) *cobra.Command {
	var out output.Output
	var role string
	var ttl time.Duration
	var independent bool
	cmd := &cobra.Command{
		Use:   "ui",
		Short: "Print a short-lived sign-in link for the web UI",
		Long: `Every federation node serves a web UI that shows problems and their remedies, traffic and events. This command prints
its URL with a new token that signs you in. By default, the token is read-only (see --role) and expires after an hour.
Anyone with the URL can sign in, so do not share it. Creating the token requires the admin role.

After 'hanse login', the URL has your own identity and roles instead, unless you pass --role or --ttl. That works with
any role, and lasts as long as the provider's ID token.

Your browser warns about the certificate unless the nodes have your own (--rest-cert) for the URL's host; choose the
host with --server. Do not add the federation's root to a browser: every node could then impersonate any website.`,
		Example:    "  hanse ui\n  hanse ui --role operator --ttl 8h",
		SuggestFor: []string{"dashboard", "web", "console", "page"},
		Args:       command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := command.RejectEmpty(cmd, "role", "no role"); err != nil {
				return err
			}
			if err := out.CheckShownOnce(); err != nil {
				return err
			}
			c, err := opts.Client()
			if err != nil {
				return err
			}
			var st rest.Status
			if err := client.Into(&st)(c.API().GetStatus(cmd.Context(), nil)); err != nil {
				return err
			}
			page := "https://" + cmp.Or(c.LastAddress(), pageServer(c, st)) + ui.Path
			if store, ok := c.Login(); ok && !cmd.Flags().Changed("role") && !cmd.Flags().Changed("ttl") {
				return printOwnLink(cmd, out, page, store)
			}
			var made rest.CreatedToken
			body := client.Body(rest.NewToken{
				Kind: model.TokenOperator, Role: model.Role(role), TTL: ttl.String(), Label: "page",
				Independent: independent,
			})
			err = client.Into(&made)(c.API().CreateTokenWithBody(cmd.Context(), nil, client.JSON, body))
			if err != nil {
				return fmt.Errorf("%w\nthe web UI is at %s: sign in there with your own token", err, page)
			}
			if out.ForPeople() {
				fmt.Fprintf(cmd.ErrOrStderr(), "opens the web UI with the role %s, valid until %s:\n", made.Role, timeText(made.ExpiresAt))
			}
			warn(cmd, made.Warnings)
			made.Text = url.QueryEscape(made.Text)
			return out.Print(cmd, signIn{page + "#token=" + made.Text, made.ExpiresAt}, func(w io.Writer) { fmt.Fprintln(w, page+"#token="+made.Text) })
		},
	}
	cmd.Flags().StringVar(&role, "role", string(model.RoleViewer), "role in the web UI: viewer, operator or admin")
	bindTTL(cmd, &ttl, &independent)
	_ = cmd.RegisterFlagCompletionFunc("role", cobra.FixedCompletions([]cobra.Completion{"viewer", "operator", "admin"}, cobra.ShellCompDirectiveNoFileComp))
	out.Bind(cmd)
	return cmd
}

// printOwnLink prints a link with the person's ID token. That is refreshed first, because the web UI cannot do so.
func printOwnLink(cmd *cobra.Command, out output.Output, page string, store login.Store) error {
	session, err := store.Load()
	if err == nil {
		session, err = store.Current(cmd.Context(), session.IDToken)
	}
	if err != nil {
		return err
	}
	if out.ForPeople() {
		fmt.Fprintf(cmd.ErrOrStderr(), "opens the web UI with your roles, valid until %s:\n", timeText(session.Expiry))
	}
	link := signIn{URL: page + "#token=" + url.QueryEscape(session.IDToken), ExpiresAt: session.Expiry.UTC()}
	return out.Print(cmd, link, func(w io.Writer) { fmt.Fprintln(w, link.URL) })
}

// pageServer returns the REST address of the node that has answered, if the client has reached it there; else the first one that the client uses, which may
// be a load balancer's.
func pageServer(c *client.Client, st rest.Status) string {
	for _, n := range st.Nodes {
		if n.Name == st.Node && (c.BySocket() || slices.Contains(c.Nodes, "https://"+n.RESTAddress)) {
			return n.RESTAddress
		}
	}
	first, err := url.Parse(c.Nodes[0])
	if err != nil {
		return c.Nodes[0]
	}
	return first.Host
}
