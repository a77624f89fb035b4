//go:build e2e

package upgrade

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/internal/fleet"
)

// lateAgent still runs the release when the upgrade is committed.
const lateAgent = "agent-ap"

// commit commits the upgrade without lateAgent, which it stops for that, and which then returns with the release.
// It leaves the agent upgraded.
func (w *world) commit(ctx context.Context) error {
	late := w.members[slices.IndexFunc(w.members, func(m *member) bool { return m.name == lateAgent })]
	says := func(want string, args ...string) func() error {
		return func() error { return w.awaitOutput(ctx, want, args...) }
	}
	for _, step := range []func() error{
		says("roll back to the previous release until 'hanse upgrade commit'", "upgrade", "status"),
		says("in ap, the agent or its standby has not reported", "upgrade", "commit", "--exclude-clusters", "ap"),
		func() error { return w.Stop(late.name) },
		says("in ap, the agent is not responding", "upgrade", "commit"),
		says("is committed", "upgrade", "commit", "--exclude-clusters", "ap"),
		says("nothing to commit", "upgrade", "status"),
		func() error { return late.start(w.Using(w.released).On(late.machine())) },
		says("the agent of cluster ap gets no changes", "check", "--only", "protocol-gap", "-o", "json"),
		func() error { return w.replace(ctx, w.Hanse, late) },
	} {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

// awaitOutput repeats a command until its output or its error has a text.
func (w *world) awaitOutput(ctx context.Context, want string, args ...string) error {
	return fleet.Eventually(ctx, 20*time.Second, func() error {
		out, err := w.Run(ctx, args...)
		if said := fmt.Sprint(out, err); !strings.Contains(said, want) {
			return fmt.Errorf("'hanse %s' says %q, not %q", strings.Join(args, " "), said, want)
		}
		return nil
	})
}
