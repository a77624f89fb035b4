//go:build e2e

package e2e

import (
	"bytes"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hanse-mesh/hanse/cluster-agent/store"
	"github.com/hanse-mesh/hanse/e2e/suite"
)

// TestAgentsReplaceTheirKeys replaces the keys of both sites' agents while each call goes from one site to the other. One agent is killed in the middle.
func TestAgentsReplaceTheirKeys(t *testing.T) {
	ctx := suite.Context(t)
	l := raiseUnderCalls(t, ctx, suite.Federation(t, "calls.test"))
	suite.Must(t, l.Processes.Signal(l.CartEU.Name, syscall.SIGTERM))
	<-l.Processes.Done(l.CartEU.Name)

	agents := []string{l.EU.AgentName(), l.US.AgentName()}
	former := map[string][]byte{}
	for _, name := range agents {
		former[name] = l.agentKey(name)
	}
	suite.WithoutFailures(t, l.load(), func() {
		rotated := make(chan error, 1)
		go func() { _, err := l.Run(ctx, "keys", "rotate", "cluster", "--all"); rotated <- err }()
		suite.Until(t, func() error {
			if bytes.Equal(l.agentKey(agents[1]), former[agents[1]]) {
				return os.ErrNotExist
			}
			return nil
		})
		l.Processes.Kill(agents[1])
		suite.Must(t, l.StartAgent(l.US, ""))
		suite.Must(t, <-rotated)
		t.Log("both agents have other keys")
	})
	for _, name := range agents {
		if bytes.Equal(l.agentKey(name), former[name]) {
			t.Errorf("%s has the key that it had", name)
		}
	}
}

func (l *underCalls) agentKey(agent string) []byte {
	l.t.Helper()
	key, err := os.ReadFile(filepath.Join(l.Data(agent), store.AgentKeyFile))
	suite.Must(l.t, err)
	return key
}
