package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/deploy/federate"
)

func newUninstallCommand(opts *client.Options) *cobra.Command {
	var targets kubeTargets
	cmd := &cobra.Command{
		Use:   "uninstall",
		Short: "Remove Kubernetes clusters from the federation, and Hanse from them",
		Long: `Deletes Hanse from the clusters, whether 'hanse install' or 'hanse cluster join' installed it. If Helm
did, run 'helm uninstall' first. The command asks first, unless you pass --yes, and is safe to rerun after an
interruption. For a VM cluster, or any that is gone, run 'hanse leave'.

Each cluster's CA signs its own retirement, so the other clusters accept its new CA if it joins again. A cluster of
'hanse cluster join' or Helm remains a member if you have no operator credential for its federation; a note says so.

The nodes of 'hanse install' are deleted with their volumes. Other nodes keep theirs.

If a node remains elsewhere, the clusters hand their votes over and leave the federation. If a remaining agent or proxy
lacks that change after a minute, the command names it and exits with 7.

If no node remains, the federation is deleted, with its context and operator token on this machine. The root key is
kept, because restoring a snapshot needs it.

CRDs that have objects, such as your ServiceExports, or that another tool has installed, are kept and listed.`,
		Example: `  hanse uninstall --contexts ap
  hanse uninstall --contexts eu,us,ap --yes`,
		Args: command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			config, w, err := targets.config(cmd, opts)
			if err != nil {
				return err
			}
			w.leaving = true
			done, err := federate.Uninstall(cmd.Context(), config)
			if err != nil {
				return installError(cmd, err)
			}
			if done.Ended && w.rootKey != "" {
				done.Notes = append(done.Notes, "the root key is kept in "+w.rootKey+": delete it unless you will restore a snapshot")
			}
			if err := targets.out.Print(cmd, done, func(w io.Writer) { explainUninstalled(w, done) }); err != nil {
				return err
			}
			return removalPending(done.Pending, waitAgain)
		},
	}
	targets.bind(cmd)
	return cmd
}

func explainUninstalled(w io.Writer, done federate.Uninstalled) {
	if len(done.Contexts) == 0 {
		fmt.Fprintln(w, "Hanse is not installed in these clusters.")
		return
	}
	fmt.Fprintf(w, "Hanse was removed from %s.\n", strings.Join(done.Contexts, ", "))
	if done.Ended {
		fmt.Fprintf(w, "The federation %s is deleted.\n", done.Federation)
	}
	if done.Quorum != nil {
		fmt.Fprintln(w, done.Quorum)
	}
	for _, note := range done.Notes {
		fmt.Fprintf(w, "Note: %s.\n", note)
	}
}
