//go:build e2e

package e2e

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	agentsite "github.com/hanse-mesh/hanse/cluster-agent/site"
	"github.com/hanse-mesh/hanse/internal/fleet"
)

// TestAgentsReplaceTheirKeys replaces the keys of both sites' agents while each call goes from one site to the other. One agent is killed in the middle.
func TestAgentsReplaceTheirKeys(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	l := raiseUnderCalls(t, ctx, newLocal(t))
	l.must(l.Processes.Signal(l.CartEU.Name, syscall.SIGTERM))
	<-l.Processes.Done(l.CartEU.Name)

	judge := l.call()
	agents := []string{l.EU.AgentName(), l.US.AgentName()}
	former := map[string][]byte{}
	for _, name := range agents {
		former[name] = l.agentKey(name)
	}
	rotated := make(chan error, 1)
	go func() { _, err := l.Run(ctx, "keys", "rotate", "cluster", "--all"); rotated <- err }()
	l.must(fleet.Eventually(ctx, time.Minute, func() error {
		if bytes.Equal(l.agentKey(agents[1]), former[agents[1]]) {
			return os.ErrNotExist
		}
		return nil
	}))
	l.Processes.Kill(agents[1])
	l.must(l.StartAgent(l.US, ""))
	l.must(<-rotated)
	l.step("both agents have other keys")
	judge()
	for _, name := range agents {
		if bytes.Equal(l.agentKey(name), former[name]) {
			t.Errorf("%s has the key that it had", name)
		}
	}
}

func (l *underCalls) agentKey(agent string) []byte {
	l.t.Helper()
	key, err := os.ReadFile(filepath.Join(l.Data(agent), agentsite.AgentKeyFile))
	l.must(err)
	return key
}
