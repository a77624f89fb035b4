package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/rest"
)

func newCACommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "Manage the federation's CAs, and put clusters' CAs under your own",
		Long: `Each federation node has an issuing CA, which signs certificates for agents, operators and nodes. Nodes renew their CAs
automatically, and the CA of a removed node is no longer trusted. Nodes and agents know all issuing CAs.

Token holders trust only the root CA. The root signs the first node's CA, and each node signs the CAs of the nodes that
it admits. When such a chain gets too long or is about to expire, 'hanse check' asks you to run 'hanse ca renew', which
requires the root key. So does replacing the root, which expires ten years after 'hanse server init'.

Kubernetes and VM clusters have their own CAs. 'hanse ca request' and 'hanse ca install' make one an intermediate
of your own CA. See also 'hanse keys rotate ca' and 'hanse trust'.`,
	}
	cmd.AddCommand(newCAListCommand(opts), newCARenewCommand(opts), newCARequestCommand(opts), newCAInstallCommand(opts))
	return cmd
}

func newCAListCommand(opts *client.Options) *cobra.Command {
	var out output.Output
	cmd := &cobra.Command{
		Use: "list", Short: "List the federation's CAs and their expiry dates", Example: "  hanse ca list",
		Args: command.NoArgs,
		RunE: withClient(opts, func(cmd *cobra.Command, c *client.Client, _ []string) error {
			var held rest.Authorities
			if err := client.Into(&held)(c.API().ListAuthorities(cmd.Context(), nil)); err != nil {
				return err
			}
			return out.PrintNamed(cmd, held, authorityNames(held), func(w io.Writer) { printAuthorities(w, held) })
		}),
	}
	out.Bind(cmd)
	return cmd
}

func authorityNames(held rest.Authorities) []string {
	names := []string{"root"}
	for _, n := range held.Nodes {
		names = append(names, "node/"+n.Node)
	}
	return names
}

func printAuthorities(w io.Writer, held rest.Authorities) {
	output.Row(w, "CA", "ENDS", "CERTIFIED BY THE ROOT UNTIL")
	output.Row(w, "root", dayOf(held.RootExpiresAt), "-")
	for _, n := range held.Nodes {
		output.Row(w, "node/"+n.Node, dayOf(n.ExpiresAt), dayOf(n.ByRootUntil))
	}
}

func dayOf(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(time.DateOnly)
}

func newCARenewCommand(opts *client.Options) *cobra.Command {
	var out output.Output
	var r renewal
	cmd := &cobra.Command{
		Use:   "renew",
		Short: "Re-sign all nodes' issuing CAs with the root key",
		Long: `Signs a new certificate for each node's issuing CA with the root key from 'hanse server init', and uploads the
certificates to the federation. The key never leaves this machine and is needed only while the command runs.

With --new-root-key-file, a new root, signed by the current one, replaces it. Existing tokens stay valid until the old
root expires, and new tokens use the new root. Nodes and agents are not disrupted. Do this in the root's last year.`,
		Example: `  hanse ca renew --root-key-file /media/safe/hanse-root.key
  hanse ca renew --root-key-file /media/safe/hanse-root.key --new-root-key-file /media/safe/hanse-root-2.key`,
		Args: command.NoArgs,
		RunE: withClient(opts, func(cmd *cobra.Command, c *client.Client, _ []string) error {
			made, err := r.run(cmd.Context(), c, time.Now())
			if err != nil {
				return err
			}
			return out.Print(cmd, made, func(w io.Writer) { explainRenewal(w, made) })
		}),
	}
	cmd.Flags().StringVar(&r.rootFile, "root-key-file", command.RootKeyName,
		"file containing the root key, as written by 'hanse server init'")
	cmd.Flags().StringVar(&r.newRootFile, "new-root-key-file", "", "create a new root and write its key to this file; keep it offline")
	cmd.Flags().BoolVar(&r.dropOldest, "drop-oldest-root", false, "drop the oldest former root, which invalidates the tokens and backups created under it")
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "validate only; do not change anything")
	out.Bind(cmd)
	return cmd
}

func explainRenewal(w io.Writer, made renewed) {
	would := ""
	if made.DryRun {
		would = "would be "
	}
	fmt.Fprintf(w, "%ssigned by the root, valid until %s: %s\n", would, dayOf(made.Until), strings.Join(made.Nodes, ", "))
	if made.NewRootKeyFile != "" {
		fmt.Fprintf(w, "The new root key is in %s. Store it offline with the old key; existing tokens stay valid until the old root expires.\nRestoring a backup onto new nodes "+
			"requires the new key, even if the backup is older.\n", made.NewRootKeyFile)
	}
	if len(made.Left) > 0 {
		fmt.Fprintf(w, "skipped, because they run a version that has not announced its CA: %s\n", strings.Join(made.Left, ", "))
	}
}

// writeOnce writes a key to a file that must not exist.
func writeOnce(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil {
		// Half a file could be taken for the key.
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
