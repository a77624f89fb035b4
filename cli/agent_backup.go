package cli

import (
	"fmt"
	"net/http"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cli/client"
	"github.com/hanse-mesh/hanse/cli/command"
	"github.com/hanse-mesh/hanse/cluster-agent/site"
)

func newAgentBackupCommand() *cobra.Command {
	var agentDir string
	var force bool
	cmd := &cobra.Command{
		Use: "backup FILE", Short: "Save a backup of a VM cluster's running agent (run on the agent's host)",
		Long: `Writes the agent's data directory as a tar file compressed with gzip. It contains the keys of the
cluster's CA: keep it secret, and on another machine. From then on, 'hanse check' reports when the last backup could no
longer restore the cluster.

To restore it, stop the agent, move its data directory away, and unpack the file in that directory's parent.`,
		Example: "  hanse agent backup agent.tar.gz\n  hanse agent backup - > agent.tar.gz",
		Args:    command.OneArg("the file to write, or - for standard output"),
		RunE:    func(cmd *cobra.Command, args []string) error { return backUpAgent(cmd, agentDir, args[0], force) },
	}
	cmd.Flags().BoolVar(&force, "force", false, "overwrite the file if it exists")
	bindVMAgentDir(cmd, &agentDir)
	return cmd
}

func backUpAgent(cmd *cobra.Command, agentDir, path string, force bool) error {
	if err := mayHoldBackup(path, force); err != nil {
		return err
	}
	if path != standardOutput && inDirectory(agentDir, path) {
		return fmt.Errorf("%s is in the agent's data directory, and would be lost with it: choose another place", path)
	}
	var b site.Backup
	err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodGet, "/v1/backup", nil, &b)
	if err == nil && path == standardOutput {
		_, err = cmd.OutOrStdout().Write(b.Archive)
	} else if err == nil {
		err = saveFile(path, b.Archive)
	}
	if err != nil {
		return err
	}
	if err := client.CallAdmin(cmd.Context(), "agent", agentDir, http.MethodPut, "/v1/backup", b.Record, nil); err != nil {
		return fmt.Errorf("the backup is complete, but the agent has not recorded it, so 'hanse check' may not judge it: %w", err)
	}
	if path != standardOutput {
		fmt.Fprintf(cmd.OutOrStdout(),
			"saved %s; it contains the keys of the cluster's CA: keep it secret, and on another machine\n", path)
	}
	return nil
}

// inDirectory reports whether a path lies in a directory.
func inDirectory(dir, path string) bool {
	dir, _ = filepath.Abs(dir)
	path, _ = filepath.Abs(path)
	inner, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(inner)
}
