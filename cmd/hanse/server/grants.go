package server

import (
	"fmt"
	"io"
	"slices"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cli/output"
	"github.com/hanse-mesh/hanse/federation/access"
	"github.com/hanse-mesh/hanse/federation/backup"
)

// printGrants lists every grant, however many there are: any of them may have been revoked in the lost changes. done says that they are in force already.
func printGrants(w io.Writer, grants []backup.Grant, done bool) {
	if len(grants) == 0 {
		return
	}
	_, _ = fmt.Fprintln(w, "\nWhatever is not excluded has access, even if it was revoked after this state:")
	for _, g := range grants {
		result := "has access"
		if g.Revoked {
			result = "excluded"
		}
		output.Row(w, "  "+g.String(), result, g.Detail)
	}
	if slices.ContainsFunc(grants, func(g backup.Grant) bool { return g.Revoked && g.Kind == model.KindToken }) {
		_, _ = fmt.Fprintln(w, "Excluded tokens are revoked. For a new admin token, "+access.Regain+".")
	}
	advice := "To exclude one, add --revoke KIND/NAME; --revoke KIND excludes all of a kind."
	if done {
		advice = "Once the node is running, revoke any that should not have access: 'hanse leave NAME', 'hanse token revoke ID', 'hanse delete KIND/NAME'."
	}
	_, _ = fmt.Fprintln(w,
		advice+"\nMembers that saw a cluster's removal keep rejecting it, and 'hanse check' reports this.")
}
