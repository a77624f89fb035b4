package server

import (
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/backup"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/federation/node/recovery"
)

// Refounding makes the first node of a federation whose nodes are all lost, from a backup and the root key: the part of 'hanse snapshot restore' that
// is the role's.
type Refounding struct {
	opts       options
	rootKey    string
	keepTokens []string
	consent    consent
}

// shownFlags are the flags of "server init" that a restore shows in its help. It takes the others as well, so that one configuration file serves all.
var shownFlags = map[string]bool{
	"data-dir": true, "name": true, "region": true, "listen": true, "advertise": true, "rest-listen": true, "rest-advertise": true,
	"raft-listen": true, "raft-advertise": true, "gossip-listen": true, "gossip-advertise": true,
}

// Bind adds the flags.
func (r *Refounding) Bind(cmd *cobra.Command) {
	var own cobra.Command
	r.opts.bind(&own)
	own.Flags().VisitAll(func(f *pflag.Flag) {
		f.Hidden = !shownFlags[f.Name]
		cmd.Flags().AddFlag(f)
	})
	cmd.Flags().StringVar(&r.rootKey, "root-key-file", "", "file containing the federation's root key; makes this machine the first node after all nodes are lost")
	command.BindKeepTokens(cmd.Flags(), &r.keepTokens)
	r.consent.bindOthersGone(cmd.Flags())
}

// Asked reports whether the operator wants a new first node, and not a change of a federation that works.
func (r *Refounding) Asked() bool { return r.rootKey != "" }

// Run makes the node and tells how to go on. Before, it asks the former nodes: while they live, the federation needs no new one. yes says that the operator
// need not be asked.
func (r *Refounding) Run(cmd *cobra.Command, out output.Output, b backup.Backup, dryRun, yes bool, revoke []string) error {
	if err := r.opts.Validate(); err != nil {
		return err
	}
	if err := out.CheckShownOnce(); err != nil {
		return err
	}
	own, err := r.opts.Node()
	if err != nil {
		return err
	}
	choice := node.Access{Revoke: revoke, KeepTokens: r.keepTokens}
	first, err := recovery.NewFirstNode(r.opts.DataDir, own, b, r.rootKey, choice)
	if err != nil {
		return err
	}
	if err := first.Check(cmd.Context(), cmd.ErrOrStderr(), command.MachineClock()); err != nil {
		return err
	}
	r.consent.yes = yes
	table := func(w io.Writer) {
		describeRefounding(w, b, &first.Former)
		printGrants(w, first.Access, false)
	}
	if !dryRun {
		if err := r.consent.confirm(cmd, &first.Former, b.Federation, "This machine will become the first node of the federation, restored from the backup. "+betterThanABackup, table); err != nil {
			return err
		}
	}
	made, err := first.Make(time.Now(), dryRun)
	if err != nil {
		return err
	}
	return out.Print(cmd, made, func(w io.Writer) {
		if dryRun {
			table(w)
			fmt.Fprintln(w, "\n"+dryRunResult(&first.Former, "restore")+betterThanABackup)
			return
		}
		explainRefounded(w, startFlags(cmd), made)
	})
}

const betterThanABackup = "If a former node's disk survived, running 'hanse server recover' on it loses less data than restoring a backup."

func describeRefounding(w io.Writer, b backup.Backup, former *recovery.Others) {
	output.Row(w, "FEDERATION", b.Federation+", as of "+b.SavedAt.Format(time.RFC3339))
	output.Row(w, "CLUSTERS", b.Counts.Clusters)
	output.Row(w, "POLICIES", b.Counts.Policies)
	printLost(w, former)
}

func explainRefounded(w io.Writer, flags string, made recovery.Refounded) {
	fmt.Fprintf(w, `Federation %s restored to its state at %s. Start this node with the same flags:

  hanse server%s

It advertises %s (agents, nodes) and %s (operators).
- Agents reconnect automatically if a node is at an address that they know; otherwise run 'hanse agent redirect'.
- If none of the addresses in an operator token that you kept is reachable, add --server %s.
- Clusters that joined after the backup need a new token.
- If the root was replaced after the backup, you must have used the latest root key: agents reject nodes under a former root.

The former nodes are no longer members: make sure that none of them starts again. Add two more nodes, each with its own token (valid for %s):

`, made.Federation, made.SavedAt.Format(time.RFC3339), flags, made.Address, made.RESTAddress, made.RESTAddress, node.FirstTokenTTL)
	for _, t := range made.NodeTokens {
		fmt.Fprintf(w, "  hanse server --name NAME --region REGION --join %s\n", t)
	}
	printGrants(w, made.Access, true)
	fmt.Fprintln(w, "\nNo server needs the root key: remove the file from this machine.")
}
