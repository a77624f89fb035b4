package server

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/federation/node"
	"github.com/hanse-mesh/hanse/federation/node/recovery"
	"github.com/hanse-mesh/hanse/internal/process"
)

func TestAFlagThatIsOutOfDateDoesNotKeepANodeFromStarting(t *testing.T) {
	var log bytes.Buffer
	p := &serverParts{opts: serverOptions{roleGiven: true}, node: model.Node{Name: "n1", Replica: true}, logger: slog.New(slog.NewTextHandler(&log, nil))}
	if err := p.takeRole(node.Identity{Name: "n1", RoleSet: true}); err != nil || p.node.Replica || !strings.Contains(log.String(), "leave the flag out") {
		t.Errorf("%v, replica %t, it says %s", err, p.node.Replica, log.String())
	}
}

func TestANodeThatCouldNotStartIsNotRecovered(t *testing.T) {
	dir := t.TempDir()
	if _, err := foundFederation(optionsIn(dir), "example.org", printInstead, printInstead); err != nil {
		t.Fatal(err)
	}
	process.UnlockDataDir()
	defer process.UnlockDataDir()
	if err := os.Truncate(filepath.Join(dir, node.NodeKeyFile), 0); err != nil {
		t.Fatal(err)
	}
	if _, err := recovery.Open(recovery.Options{DataDir: dir}); err == nil || !strings.Contains(err.Error(), "could not start") {
		t.Errorf("it says %v", err)
	}
}
