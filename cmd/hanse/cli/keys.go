package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cmd/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cmd/hanse/cli/output"
	"github.com/hanse-mesh/hanse/cmd/hanse/daemon"
	"github.com/hanse-mesh/hanse/federation/rest"
	"github.com/hanse-mesh/hanse/internal/process"
)

func newKeysCommand(opts *client.Options) *cobra.Command {
	cmd := &cobra.Command{
		Use: "keys", Short: "Replace the keys of a running federation: that of the nodes' gossip, and those of nodes and agents",
		Long: `Do this when somebody may have read a disk, or as often as your rules ask for. Nothing restarts, and no call is lost. Certificates and
the nodes' issuing CAs renew themselves; for the federation's root see 'hanse ca', for tokens 'hanse token'.`,
	}
	rotate := &cobra.Command{Use: "rotate", Short: "Replace keys"}
	rotate.AddCommand(newRotateGossipCommand(opts), newRotateNodeCommand(opts), newRotateClusterCommand(opts))
	cmd.AddCommand(newKeysStatusCommand(opts), rotate)
	return cmd
}

func newKeysStatusCommand(opts *client.Options) *cobra.Command {
	var out output.Output
	cmd := &cobra.Command{
		Use: "status", Short: "Show how far the replacement of keys is", Example: "  hanse keys status", Args: daemon.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := out.Check(); err != nil {
				return err
			}
			c, err := opts.Client()
			if err != nil {
				return err
			}
			k, err := keysOf(cmd.Context(), c)
			if err != nil {
				return err
			}
			return out.Print(cmd, k, func(w io.Writer) { printKeys(w, k) })
		},
	}
	out.Bind(cmd)
	return cmd
}

func keysOf(ctx context.Context, c *client.Client) (k rest.Keys, err error) {
	err = c.Call(ctx, http.MethodGet, "/v1/keys?consistent=true", nil, &k)
	return k, err
}

func printKeys(w io.Writer, k rest.Keys) {
	fmt.Fprintln(w, map[string]string{
		"settled":   "gossip key: no rotation is under way",
		"adding":    "gossip key: the nodes take the next one beside the present one",
		"switching": "gossip key: the nodes send with the next one, and still read the former one",
	}[k.Gossip.Step])
	output.Row(w, "NODE", "GOSSIP KEYS", "OWN KEYS")
	for _, n := range k.Nodes {
		gossip, own := "present", "present"
		if !n.Gossip {
			gossip = "to be taken"
		}
		if n.Renewing {
			own = "to be replaced"
		}
		output.Row(w, n.Node, gossip, own)
	}
	if len(k.Clusters) > 0 {
		fmt.Fprintln(w, "agents that are still to replace their key: "+strings.Join(k.Clusters, ", "))
	}
}

// rotation holds the flags of the commands that replace keys.
type rotation struct {
	out    output.Output
	dryRun bool
	limit  time.Duration
}

func (r *rotation) bind(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "check everything, and change nothing")
	cmd.Flags().DurationVar(&r.limit, "timeout", 5*time.Minute, "wait for this long until it is done; it goes on afterwards, too")
	r.out.Bind(cmd)
}

func (r *rotation) client(opts *client.Options) (*client.Client, error) {
	if err := r.out.Check(); err != nil {
		return nil, err
	}
	if r.limit <= 0 {
		return nil, process.UsageError("--timeout %s is not a time to wait: give for example 5m", r.limit)
	}
	return opts.Client()
}

// ask asks for new keys.
func (r *rotation) ask(ctx context.Context, c *client.Client, path string, query url.Values) (written rest.Written, err error) {
	if r.dryRun {
		query.Set("dryRun", "true")
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	return written, c.Call(ctx, http.MethodPost, path, nil, &written)
}

// await returns when the new keys are in use; in a dry run at once.
func (r *rotation) await(ctx context.Context, c *client.Client, what string, done func(rest.Keys) bool) error {
	if r.dryRun {
		return nil
	}
	defer c.Tell(what + " to be replaced")()
	limit := c.Clock.NewTimer(r.limit)
	defer limit.Stop()
	for {
		k, err := keysOf(ctx, c)
		if err == nil && done(k) {
			return nil
		}
		if err != nil && !unavailable(err) {
			return err
		}
		select {
		case <-c.Clock.After(waitPause):
		case <-limit.C():
			return process.WithCode(process.ExitDifferences, fmt.Errorf("%s: not replaced within %s; the federation goes on with it: see 'hanse keys status'. "+
				"'hanse check' tells whether somebody is down, or has a full disk", what, r.limit))
		case <-ctx.Done():
			return fmt.Errorf("%s: the federation goes on with it: see 'hanse keys status' (%w)", what, ctx.Err())
		}
	}
}

func newRotateGossipCommand(opts *client.Options) *cobra.Command {
	var r rotation
	cmd := &cobra.Command{
		Use: "gossip", Short: "Replace the key that encrypts the nodes' gossip", Args: daemon.NoArgs,
		Long: `The nodes first take the next key beside the present one, then send with it, and then drop the former one: 10 to 20 seconds in all. A node that
is down is waited for during half a minute, twice, and gets the key when it comes back. All nodes must be of this release or a later one.`,
		Example: "  hanse keys rotate gossip",
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := r.client(opts)
			if err != nil {
				return err
			}
			written, err := r.ask(cmd.Context(), c, "/v1/keys/gossip", url.Values{})
			if err != nil {
				return err
			}
			if err := r.await(cmd.Context(), c, "the gossip key", func(k rest.Keys) bool { return k.Gossip.Step == "settled" }); err != nil {
				return err
			}
			return r.out.Print(cmd, written, func(w io.Writer) {
				if r.dryRun {
					fmt.Fprintln(w, "the gossip key would be replaced (dry run: nothing is written)")
					return
				}
				fmt.Fprintln(w, "the gossip key is replaced")
			})
		},
	}
	r.bind(cmd)
	return cmd
}
