package state

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

// nodeOf returns the entry of a node that runs a release, in a federation that has committed to a version.
func nodeOf(name string, runs, committed uint32) model.Node {
	return model.Node{
		Name: name, GRPCAddress: name + ":1", RaftAddress: name + ":2", ProtocolMax: runs, CommandMax: committed,
	}
}

// federationOf returns a state with some nodes.
func federationOf(nodes ...model.Node) *State {
	s := New(fakeRule)
	s.view.Federation = "acme"
	for _, n := range nodes {
		s.view.Nodes[n.Name] = n
	}
	return s
}

// propose applies a command as a leader does, and returns the version of its entry.
func propose(s *State, c Command) (uint32, error) {
	e, err := s.View().Versioned(Entry{At: clockTime(0), Command: c})
	if err != nil {
		return 0, err
	}
	r := s.Apply(s.View().Index+1, e)
	if r.Fatal != nil {
		return e.Version, r.Fatal
	}
	return e.Version, r.Err
}

func TestTheCommitEndsTheRollback(t *testing.T) {
	s := federationOf(nodeOf("a", model.CurrentVersion, model.PreviousVersion))
	previous := PutNode{Node: nodeOf("b", model.PreviousVersion, model.PreviousVersion)}
	if version, err := propose(s, previous); err != nil || version != model.PreviousVersion {
		t.Fatalf("before the commit, an entry has version %d: %v", version, err)
	}
	if _, err := propose(s, CommitUpgrade{Version: model.CurrentVersion + 1}); err == nil {
		t.Error("a version that nobody knows was committed")
	}
	if _, err := propose(s, CommitUpgrade{Version: model.CurrentVersion}); CodeOf(err) != Conflict {
		t.Errorf("the commit beside a node of the previous release: %v", err)
	}
	fixture.Must(propose(s, PutNode{Node: nodeOf("b", model.CurrentVersion, model.PreviousVersion)}))
	version, err := propose(s, CommitUpgrade{Version: model.CurrentVersion})
	if err != nil || version != model.CurrentVersion || s.View().CommandVersion() != model.CurrentVersion {
		t.Fatalf("the commit has version %d: %v", version, err)
	}
	previous.Node = nodeOf("c", model.PreviousVersion, model.PreviousVersion)
	if _, err := propose(s, previous); CodeOf(err) != Conflict {
		t.Errorf("a node of the previous release came in: %v", err)
	}
}

func TestNothingIsWrittenThatWouldStopAnUnsupportedNode(t *testing.T) {
	const old = model.PreviousVersion - 1
	for name, remedy := range map[string]Command{
		"it is upgraded": PutNode{Node: nodeOf("b", model.PreviousVersion, old)},
		"it is removed":  RemoveNode{Name: "b"},
	} {
		s := federationOf(nodeOf("a", model.CurrentVersion, old), nodeOf("b", old, old))
		commit := CommitUpgrade{Version: model.PreviousVersion}
		for _, c := range []Command{put("x", `{}`), commit} {
			if _, err := propose(s, c); !strings.Contains(fmt.Sprint(err), "(b): "+model.UpgradeFirst) {
				t.Errorf("%T: %v", c, err)
			}
		}
		if version, err := propose(s, remedy); err != nil || version != old {
			t.Errorf("%s: version %d, %v", name, version, err)
		}
		for _, c := range []Command{put("x", `{}`), commit} {
			if version, err := propose(s, c); err != nil || version != model.PreviousVersion {
				t.Errorf("%s, then %T: version %d, %v", name, c, version, err)
			}
		}
	}
}

// No field may have a since tag at the moment, so the test runs itself again in a build in which shiftSlow has one.
func TestATaggedFieldWaitsForTheCommit(t *testing.T) {
	const inTrial = "HANSE_TRIAL_FIELD"
	if os.Getenv(inTrial) == "" {
		overlay := tagShiftSlow(t)
		again := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", overlay, "-run", t.Name())
		again.Env = append(os.Environ(), inTrial+"=1")
		if out, err := again.CombinedOutput(); err != nil {
			t.Fatalf("%v:\n%s", err, out)
		}
		return
	}
	released := putOf("FailoverPolicy", "a", `{"failover":[{"from":"*","shift":true}]}`)
	tagged := putOf("FailoverPolicy", "b", `{"failover":[{"from":"*","shiftSlow":true}]}`)
	for _, c := range []Command{tagged, ApplyPolicies{Put: []PutPolicy{released, tagged}}} {
		s := federationOf(nodeOf("a", model.CurrentVersion, model.PreviousVersion))
		if version, err := propose(s, released); err != nil || version != model.PreviousVersion {
			t.Errorf("a policy without the field has version %d: %v", version, err)
		}
		_, err := propose(s, c)
		if CodeOf(err) != Conflict || !strings.Contains(err.Error(), "spec.failover[0].shiftSlow is new") {
			t.Errorf("%T before the commit: %v", c, err)
		}
		fixture.Must(propose(s, CommitUpgrade{Version: model.CurrentVersion}))
		if version, err := propose(s, c); err != nil || version != model.CurrentVersion {
			t.Errorf("%T after the commit has version %d: %v", c, version, err)
		}
		told := fixture.Must(ViewFromProto(s.View().Proto(false)))
		if !told.Failover.At("b").Spec.Failover[0].ShiftSlow {
			t.Errorf("agents get %+v", told.Failover.At("b"))
		}
	}
}

// tagShiftSlow returns the file for "go test -overlay" that gives the field a since tag.
func tagShiftSlow(t *testing.T) string {
	t.Helper()
	const tag = `json:"shiftSlow,omitempty"`
	source := fixture.Must(filepath.Abs("../../api/policy/policy.go"))
	since := fmt.Sprintf(`%s since:"%d"`, tag, model.CurrentVersion)
	tagged := filepath.Join(t.TempDir(), "tagged.go")
	overlay := filepath.Join(t.TempDir(), "overlay.json")
	for path, text := range map[string][]byte{
		tagged:  []byte(strings.Replace(string(fixture.Must(os.ReadFile(source))), tag, since, 1)),
		overlay: fixture.Must(json.Marshal(map[string]any{"Replace": map[string]string{source: tagged}})),
	} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return overlay
}
