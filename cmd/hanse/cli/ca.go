package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cmd/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cmd/hanse/cli/output"
	"github.com/hanse-mesh/hanse/cmd/hanse/daemon"
	"github.com/hanse-mesh/hanse/federation/rest"
)

func newCACommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "ca",
		Short: "The CAs of the federation itself: its root, and the issuing CAs of its nodes",
		Long: `Each federation node has an issuing CA, which certifies agents, operators and nodes. Nodes renew theirs by themselves, and one that is removed
counts no more. Nodes and agents know them all.

Whoever holds a token knows only the root. The root certifies the first node's CA, and nodes certify those of the nodes that they admit. When
that path grows long or is about to end, 'hanse check' asks for 'hanse ca renew', which needs the root's key. So does the end of the root
itself, ten years after 'hanse server init'. Clusters of Kubernetes and VMs have CAs of their own: see 'hanse trust'.`,
	}
	cmd.AddCommand(newCAListCommand(opts), newCARenewCommand(opts))
	return cmd
}

func newCAListCommand(opts *client.Options) *cobra.Command {
	var out output.Output
	cmd := &cobra.Command{
		Use: "list", Short: "List the federation's CAs, and when they end", Example: "  hanse ca list", Args: daemon.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := out.Check(); err != nil {
				return err
			}
			c, err := opts.Client()
			if err != nil {
				return err
			}
			var held rest.Authorities
			if err := client.Into(&held)(c.API().ListAuthorities(cmd.Context(), nil)); err != nil {
				return err
			}
			return out.PrintNamed(cmd, held, authorityNames(held), func(w io.Writer) { printAuthorities(w, held) })
		},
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
		Short: "Have the federation's root certify the issuing CAs of all nodes anew",
		Long: `Signs, with the root's key that 'hanse server init' wrote, a certificate for each node's issuing CA, and gives them to the federation. The key does
not leave this machine, and is needed for this moment only.

With --new-root-key-file, another root takes the place of the present one, which certifies it: tokens made before count until the old root
ends, those made afterwards know the new one. Nodes and agents notice nothing. Do this in the last year of a root.`,
		Example: `  hanse ca renew --root-key-file /media/safe/hanse-root.key
  hanse ca renew --root-key-file /media/safe/hanse-root.key --new-root-key-file /media/safe/hanse-root-2.key`,
		Args: daemon.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := out.Check(); err != nil {
				return err
			}
			c, err := opts.Client()
			if err != nil {
				return err
			}
			made, err := r.run(cmd.Context(), c, time.Now())
			if err != nil {
				return err
			}
			return out.Print(cmd, made, func(w io.Writer) { explainRenewal(w, made) })
		},
	}
	cmd.Flags().StringVar(&r.rootFile, "root-key-file", "hanse-root.key", "file with the root's key, as 'hanse server init' wrote it")
	cmd.Flags().StringVar(&r.newRootFile, "new-root-key-file", "", "make another root, and write its key to this file: keep it offline")
	cmd.Flags().BoolVar(&r.dropOldest, "drop-oldest-root", false, "forget the oldest former root: tokens and backups that were made under it count no more")
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "check everything, and change nothing")
	out.Bind(cmd)
	return cmd
}

func explainRenewal(w io.Writer, made renewed) {
	would := ""
	if made.DryRun {
		would = "would be "
	}
	fmt.Fprintf(w, "%scertified by the root until %s: %s\n", would, dayOf(made.Until), strings.Join(made.Nodes, ", "))
	if made.NewRootKeyFile != "" {
		fmt.Fprintf(w, "The new root's key is in %s. Move it to a safe place offline, beside the old one: tokens made before count until that ends.\n"+
			"To restore a backup on new nodes takes the new key, also one that was saved before.\n", made.NewRootKeyFile)
	}
	if len(made.Left) > 0 {
		fmt.Fprintf(w, "left out, as they run a version that has not announced its CA: %s\n", strings.Join(made.Left, ", "))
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
