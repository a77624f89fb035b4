//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/deploy/local"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// TestNoCallFailsWhileTheFederationIsRecovered carries out what the manual says for the loss of the majority, and prints how long each step takes.
func TestNoCallFailsWhileTheFederationIsRecovered(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 8*time.Minute)
	defer cancel()
	l := raiseUnderCalls(t, ctx, newLocal(t))
	var left *local.Node
	for _, name := range []string{"n2", "n3"} {
		left = l.join(name, l.Run)
	}
	var before struct {
		Items []struct{ Name, Incarnation any }
	}
	l.read(left, &before, "get", "clusters")

	judge := l.call()
	for _, name := range []string{l.Node.Name, "n2"} {
		l.Processes.Kill(name)
		l.must(os.RemoveAll(l.Data(name)))
	}
	l.step("two of three nodes are dead, and their folders gone")
	l.must(l.Processes.Signal(left.Name, syscall.SIGTERM))
	<-l.Processes.Done(left.Name)
	l.step("the last one has stopped")
	recover := []string{"server", "recover", "--data-dir", l.Data(left.Name)}
	l.run(append(recover, "--dry-run")...)
	l.step("dry run")
	l.run(append(recover, "--yes", "--others-are-gone")...)
	l.step("recovered")
	l.must(l.StartNode(left, ""))
	l.must(local.WaitReady(ctx, time.Minute, left.Health))
	l.step("the node is ready")
	document := filepath.Join(l.Dir, "after.yaml")
	l.must(os.WriteFile(document, []byte("kind: FailoverPolicy\nname: after\nspec: {failover: [{from: eu, to: [us]}]}\n"), 0o600))
	l.must(fleet.Eventually(ctx, time.Minute, func() error { _, err := l.at(left)(ctx, "apply", "-f", document); return err }))
	l.step("the federation takes writes")
	l.must(fleet.Eventually(ctx, time.Minute, func() error { _, err := l.at(left)(ctx, "wait", "--timeout", "5s"); return err }))
	l.step("all Envoys follow the write")
	for _, name := range []string{"n4", "n5"} {
		l.join(name, l.at(left))
		l.step(name + " has joined, and votes")
	}
	judge()

	var after struct {
		Items []struct{ Name, Incarnation any }
	}
	l.read(left, &after, "get", "clusters")
	if fmt.Sprint(before) != fmt.Sprint(after) || len(after.Items) != 2 {
		t.Errorf("the clusters were %v, and are %v", before, after)
	}
}

func (l *underCalls) run(args ...string) {
	l.t.Helper()
	text, err := l.Run(l.ctx, args...)
	l.must(err)
	l.t.Log("\n" + text)
}

// at returns a way to run commands on a node's own socket: the address in the first operator's token is that of a node that is gone.
func (l *underCalls) at(n *local.Node) func(context.Context, ...string) (string, error) {
	return func(ctx context.Context, args ...string) (string, error) {
		return l.Run(ctx, append([]string{"--socket", filepath.Join(l.Data(n.Name), "admin.sock")}, args...)...)
	}
}

func (l *underCalls) read(n *local.Node, into any, args ...string) {
	l.t.Helper()
	l.must(l.Read(l.ctx, into, append([]string{"--socket", filepath.Join(l.Data(n.Name), "admin.sock")}, args...)...))
}

// join has a new node join, and waits until it votes.
func (l *underCalls) join(name string, run func(context.Context, ...string) (string, error)) *local.Node {
	l.t.Helper()
	token, err := run(l.ctx, "token", "create", "node")
	l.must(err)
	n := l.NewNode(name, "eu")
	l.must(l.StartNode(n, token))
	l.must(local.WaitReady(l.ctx, time.Minute, n.Health))
	l.must(fleet.Eventually(l.ctx, time.Minute, func() error {
		logs, err := filepath.Glob(filepath.Join(l.Logs(), "*.log"))
		for _, path := range logs {
			text, _ := os.ReadFile(path)
			if strings.Contains(string(text), `"node is in the raft group" node=`+name) {
				return nil
			}
		}
		return fmt.Errorf("%s does not vote yet: %w", name, err)
	}))
	return n
}
