package state

import (
	"bytes"
	"testing"

	"google.golang.org/protobuf/proto"
)

// Whoever is told the state, or reads backups, gets no gossip key.
func TestGossipKeysAreForNodesOnly(t *testing.T) {
	s := twoNodes(t)
	before := s.View().Index
	former, next := hash("former"), hash("next")
	if r := applyAll(s, NewGossipKey{Present: former, Next: next})[0]; r.Err != nil {
		t.Fatal(r.Err)
	}
	v := s.View()
	change, ok := v.ChangeSince(before)
	if !ok {
		t.Fatal("the change is not remembered")
	}
	withoutKeys, err := v.WithoutGossipKeys().Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	told, err := proto.Marshal(v.Proto(false))
	if err != nil {
		t.Fatal(err)
	}
	told2, err := proto.Marshal(change)
	if err != nil {
		t.Fatal(err)
	}
	for what, data := range map[string][]byte{"a backup": withoutKeys, "an agent": told, "an agent that is told changes": told2} {
		if bytes.Contains(data, former) || bytes.Contains(data, next) {
			t.Errorf("%s gets a gossip key", what)
		}
	}
	snapshot, err := v.Snapshot()
	if err != nil || !bytes.Contains(snapshot, former) || !bytes.Contains(snapshot, next) {
		t.Errorf("a node's snapshot lacks a gossip key (%v)", err)
	}
}
