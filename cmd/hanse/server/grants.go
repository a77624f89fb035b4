package server

import (
	"fmt"
	"io"

	"github.com/hanse-mesh/hanse/cmd/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/backup"
)

// printGrants lists every grant, however many there are: any of them may have been revoked in the lost changes. done says that they are in force already.
func printGrants(w io.Writer, grants []backup.Grant, done bool) {
	if len(grants) == 0 {
		return
	}
	_, _ = fmt.Fprintln(w, "\nThese have access, even if they were removed or revoked after this state was written:")
	for _, g := range grants {
		result := "has access"
		if g.Revoked {
			result = "excluded"
		}
		output.Row(w, "  "+g.String(), result, g.Detail)
	}
	advice := "To exclude one, add --revoke KIND/NAME; --revoke KIND excludes all of a kind."
	if done {
		advice = "Once the node is running, revoke any that should not have access: 'hanse leave NAME', 'hanse token revoke ID', 'hanse delete KIND/NAME'."
	}
	_, _ = fmt.Fprintln(w, advice+"\nSites that saw a cluster's removal keep rejecting it, and 'hanse check' reports this.")
}
