package server

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/node/recovery"
)

// recoverCommand holds the flags of "server recover".
type recoverCommand struct {
	flags   options
	options recovery.Options
	consent consent
	out     output.Output
}

func newRecoverCommand() *cobra.Command {
	var r recoverCommand
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Recover the federation from this node after a permanent loss of quorum",
		Long: `Makes this node, a voter or a replica, the federation's only voter, using the state on its disk. Changes that never
reached this disk are lost. The other nodes are removed, and each must rejoin as a new node, with its own token and an
empty --data-dir. Clusters and their agents remain members. All tokens are revoked, except for those in --keep-tokens,
because the lost changes may include revocations.

Stop the node first. If several nodes survived, recover only the one with the latest log: run --dry-run on each, and
choose the highest term, then the highest index.

The command first contacts the other nodes, which takes up to 13 s, and fails if a quorum is running or could be
started. Unresponsive nodes may be lost, or only partitioned from this machine, so the command asks you to confirm that
they are lost; in a script, pass --others-are-gone. If they are in fact running, the result is two federations that do
not see each other's changes.

It is safe to rerun after a crash or a full disk.`,
		Example: `  hanse server recover --dry-run
  hanse server recover --dry-run -o json
  hanse server recover
  hanse server recover --yes --others-are-gone`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			r.options.DataDir, r.options.Clock = r.flags.DataDir, command.MachineClock()
			if cmd.Flags().Changed("name") {
				r.options.Name = r.flags.Name
			}
			return r.run(cmd)
		},
	}
	// The node's own configuration file serves this command, too. Only the folder matters.
	r.flags.bind(cmd)
	r.flags.bindRole(cmd)
	f := cmd.Flags()
	f.VisitAll(func(flag *pflag.Flag) { flag.Hidden = flag.Name != "data-dir" })
	f.Lookup("data-dir").Usage = "data directory of the surviving node"
	f.BoolVar(&r.options.DryRun, "dry-run", false, "try the recovery on a temporary copy; do not change anything")
	f.BoolVar(&r.options.FromCopy, "from-copy", false, "the directory was restored from a copy: recover the node even if it is the only one, so that agents follow its older state")
	f.StringSliceVar(&r.options.Revoke, "revoke", nil, "cluster, token or access-granting policy to revoke, as KIND/NAME, or KIND for all of a kind; --dry-run lists them")
	command.BindKeepTokens(f, &r.options.KeepTokens)
	f.BoolVarP(&r.consent.yes, "yes", "y", false, "skip the confirmation prompt")
	r.consent.bindOthersGone(f)
	r.out.Bind(cmd)
	return cmd
}

func (r *recoverCommand) run(cmd *cobra.Command) (err error) {
	s, err := recovery.Open(r.options)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	table := func(w io.Writer) { printSurvivor(w, s) }
	if s.Report.Action != recovery.Unchanged {
		if err := s.Check(cmd.Context(), cmd.ErrOrStderr()); err != nil {
			return err
		}
		if !s.DryRun {
			const will = "This node will become the only node, with the state on its disk. Changes that never reached it are lost. The other nodes are removed, and can only rejoin as new nodes."
			if err := r.consent.confirm(cmd, &s.Others, s.Report.Node, will, table); err != nil {
				return err
			}
		}
		if err := s.Recover(); err != nil {
			return err
		}
	}
	return r.out.Print(cmd, s.Report, func(w io.Writer) {
		table(w)
		fmt.Fprintln(w)
		fmt.Fprintln(w, afterRecovery(s))
	})
}

func printSurvivor(w io.Writer, s *recovery.Survivor) {
	rep := s.Report
	last := fmt.Sprintf("term %d, index %d", rep.Term, rep.Index)
	if !rep.LastEntryAt.IsZero() {
		last += ", written at " + rep.LastEntryAt.Format(time.RFC3339)
	}
	output.Row(w, "NODE", rep.Node+", a "+rep.Role+" of "+rep.Federation)
	output.Row(w, "LAST ENTRY", last)
	output.Row(w, "CLUSTERS", fmt.Sprintf("%d (%s)", len(rep.Clusters), cmp.Or(model.Few(rep.Clusters, 5), "none")))
	output.Row(w, "POLICIES", rep.Policies)
	printLost(w, &s.Others)
	if rep.Action != recovery.Unchanged {
		printGrants(w, rep.Access, rep.Action == recovery.Recovered)
	}
}

// afterRecovery returns the operator's next steps.
func afterRecovery(s *recovery.Survivor) string {
	switch s.Report.Action {
	case recovery.Unchanged:
		return "This node is already the only node in its federation: nothing was changed. Start it. If its directory was restored from a copy, rerun the command with --from-copy first."
	case recovery.Tried:
		return dryRunResult(&s.Others, "recovery") + "If several nodes survived, recover the one with the highest term, then the highest index."
	}
	return "Recovered. Start this node as before. Then join new nodes, each with its own token ('hanse token create node') and an empty --data-dir. Do not start the removed " +
		"nodes with their old data directories."
}
