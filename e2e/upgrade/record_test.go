//go:build e2e

package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/e2e/suite"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
	"github.com/hanse-mesh/hanse/internal/recorded"
)

// recordVariable names the folder into which TestRecord records.
const recordVariable = "HANSE_RECORD"

// recordedMembers are the processes of which the data folder is kept, by role.
var recordedMembers = map[string]string{recorded.Node: "node-eu", recorded.Agent: "agent-eu", recorded.Proxy: "web-eu"}

// TestRecord keeps data folders of the newest release as test data for all later builds, with what the release said of them. Nothing of this build
// takes part in it.
func TestRecord(t *testing.T) {
	to := os.Getenv(recordVariable)
	if to == "" {
		t.Skip("no folder to record into: run this by `make record`")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	w := prepared(t)
	// A node that is alone can be started alone.
	must(t, w.raise(ctx, []string{"eu"}, "--snapshot-entries", "100"))
	must(t, w.writeUntilSnapshot(ctx))
	// These entries are in the log only.
	must(t, w.Using(w.released).Apply(ctx, lateRule))
	_, err := w.Using(w.released).Run(ctx, "token", "create", "cluster", "late")
	must(t, err)

	recording, err := w.answers(ctx)
	must(t, err)
	// An agent writes what it knows a second after a change, a proxy sooner.
	time.Sleep(3 * time.Second)
	must(t, os.MkdirAll(to, 0o755))
	for role, name := range recordedMembers {
		m := w.members[slices.IndexFunc(w.members, func(m *member) bool { return m.name == name })]
		if role == recorded.Proxy {
			w.Processes.Kill(name) // One that is asked to end leaves the federation.
		} else {
			must(t, w.Stop(m.name))
		}
		must(t, pack(ctx, w.Data(name), filepath.Join(to, recorded.Archive(role))))
	}
	must(t, recording.Save(to))
}

const lateRule = `kind: ExportRule
name: late
labels: {team: net}
spec: {from: [eu], namespaces: [late], to: [us]}
`

// writeUntilSnapshot changes a policy until Raft has replaced a part of its log by a snapshot.
func (w *world) writeUntilSnapshot(ctx context.Context) error {
	for i := range 1000 {
		found, err := filepath.Glob(filepath.Join(w.Data(recordedMembers[recorded.Node]), "raft", "snapshots", "*", "state.bin"))
		if err != nil || len(found) > 0 {
			return err
		}
		if err := w.Using(w.released).Apply(ctx, shopVia([]string{"us, ap", "ap, us"}[i%2]), "--set", "shop"); err != nil {
			return err
		}
	}
	return errors.New("the node has written no snapshot")
}

// inMemory are the routes that show what others report at the moment, which no disk holds.
var inMemory = map[string]bool{"/v1/gateways": true, "/v1/services": true, "/v1/verdicts": true, "/v1/workloads": true}

// answers asks the processes whose folders are kept for everything that they should still know after a restart.
func (w *world) answers(ctx context.Context) (recorded.Recording, error) {
	operator, err := os.ReadFile(w.OperatorTokenFile())
	if err != nil {
		return recorded.Recording{}, err
	}
	all, err := w.take(ctx)
	if err != nil {
		return recorded.Recording{}, err
	}
	out := recorded.Recording{At: time.Now().UTC().Truncate(time.Second), Operator: strings.TrimSpace(string(operator)), Answers: map[string]map[string]any{}}
	for _, role := range []string{recorded.Node, recorded.Agent} {
		out.Answers[role] = map[string]any{}
		for at, answer := range all {
			if path, ok := strings.CutPrefix(at, recordedMembers[role]); ok && strings.HasPrefix(path, "/") && !inMemory[path] {
				out.Answers[role][path] = answer
			}
		}
	}
	out.Resources, err = w.configured(ctx, recordedMembers[recorded.Proxy])
	return out, err
}

// configured returns the names of the listeners and clusters that a proxy's Envoy has been given, by type.
func (w *world) configured(ctx context.Context, proxy string) (map[string][]string, error) {
	client := suite.Socket(filepath.Join(w.Data(proxy), "envoy"), 10*time.Second)
	text, err := suite.Get(ctx, client, "http://envoy/config_dump")
	if err != nil {
		return nil, err
	}
	var dump struct {
		Configs []struct {
			Clusters  []struct{ Cluster struct{ Name string } } `json:"dynamic_active_clusters"`
			Listeners []struct{ Name string }                   `json:"dynamic_listeners"`
		}
	}
	if err := json.Unmarshal([]byte(text), &dump); err != nil {
		return nil, err
	}
	out := map[string][]string{}
	for _, c := range dump.Configs {
		for _, cluster := range c.Clusters {
			out[resource.ClusterType] = append(out[resource.ClusterType], cluster.Cluster.Name)
		}
		for _, listener := range c.Listeners {
			out[resource.ListenerType] = append(out[resource.ListenerType], listener.Name)
		}
	}
	if len(out) != 2 {
		return nil, fmt.Errorf("the Envoy of %s has only %v", proxy, out)
	}
	return out, nil
}

// pack archives a data folder. Raft's files are 64 MiB long and mostly empty, which GNU tar leaves out.
func pack(ctx context.Context, dir, archive string) error {
	out, err := exec.CommandContext(ctx, "tar", "--create", "--file", archive, "--gzip", "--sparse", "--hole-detection=raw", "--sort=name",
		"--owner=0", "--group=0", "--exclude=*.sock", "--exclude=*.log", "--exclude=./lock", "--directory", dir, ".").CombinedOutput()
	if err != nil {
		return fmt.Errorf("tar: %w: %s", err, out)
	}
	return nil
}
