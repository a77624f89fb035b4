package cli

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/hanse-mesh/hanse/cmd/hanse/cli/output"
	"github.com/hanse-mesh/hanse/cmd/hanse/daemon"
	"github.com/hanse-mesh/hanse/federation/impact"
	"github.com/hanse-mesh/hanse/internal/process"
)

// previewGate decides from a dry run whether a write goes ahead: a terminal asks before it fails observed requests, and
// --check stops a script.
type previewGate struct {
	check, yes bool
	// confirmed is set once the user has accepted the harm at a prompt.
	confirmed bool
	// said has the lines that were printed, so that the write does not repeat those of its dry run.
	said map[string]bool
}

func (g *previewGate) bindCheck(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&g.check, "check", false,
		"write nothing, and exit with 7, if the change would fail observed requests or cannot be previewed")
	// HANSE_CHECK is the health check of a proxy on the same machine.
	daemon.WithoutVariable(cmd, "check")
}

// asks reports whether somebody would see a prompt, and could respond.
func (g *previewGate) asks(cmd *cobra.Command) bool {
	screen, ok := cmd.ErrOrStderr().(io.Reader)
	return !g.yes && !g.confirmed && output.CanAsk(cmd.InOrStdin()) && ok && output.CanAsk(screen)
}

func (g *previewGate) needsPreview(cmd *cobra.Command) bool { return g.check || g.asks(cmd) }

// verdict returns why --check stops a write; nil if it does not.
func (g *previewGate) verdict(would applied) error {
	var why string
	switch {
	case !g.check || len(would.changes().Results) == 0:
		return nil
	case would.Impact == nil || !would.Impact.Complete:
		why = "the change could not be previewed"
	case len(would.Impact.Harms) > 0:
		why = "the preview has found harm"
	default:
		return nil
	}
	return process.WithCode(process.ExitDifferences,
		fmt.Errorf("not written, because %s: omit --check to proceed", why))
}

// pass returns nil if the write of a dry run may go ahead.
func (g *previewGate) pass(cmd *cobra.Command, would applied) error {
	if err := g.verdict(would); err != nil {
		g.warn(cmd, would)
		return err
	}
	if would.Impact == nil || len(would.Impact.Harms) == 0 || !g.asks(cmd) {
		return nil
	}
	g.warn(cmd, would)
	err := output.Ask(cmd.Context(), cmd.InOrStdin(), cmd.ErrOrStderr(), "Make this change anyway?", "yes")
	g.confirmed = err == nil
	return err
}

// warn prints the warnings of a response, and what its preview could not judge.
func (g *previewGate) warn(cmd *cobra.Command, a applied) {
	for _, r := range a.Results {
		for _, w := range r.Warnings {
			g.say(cmd, fmt.Sprintf("warning: %s: %s", r.ref(), w))
		}
	}
	if a.Impact != nil {
		for _, e := range impact.Brief(a.Impact.NotJudged) {
			about := ""
			if e.Policy.Name != "" {
				about = appliedResult{Kind: e.Policy.Kind, Name: e.Policy.Name}.ref() + ": "
			}
			g.say(cmd, "not judged: "+about+e.String())
		}
	}
}

func (g *previewGate) say(cmd *cobra.Command, line string) {
	if g.said == nil {
		g.said = map[string]bool{}
	}
	if !g.said[line] {
		g.said[line] = true
		fmt.Fprintln(cmd.ErrOrStderr(), oneLine(line))
	}
}
