package state

import (
	"fmt"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
)

// TestEndedCAsAreRemembered: agents that were away when a cluster left, and came back with another CA, hear of it later.
func TestEndedCAsAreRemembered(t *testing.T) {
	s := New(fakeRule)
	s.view.Federation = "hanse"
	for i := range maxEndedCAs + 1 {
		name := model.ClusterName(fmt.Sprintf("c-%d", i))
		s.view.Clusters[name] = model.Cluster{Name: name, TrustDomain: string(name) + ".hanse", AgentKey: []byte("key")}
		c := RemoveCluster{Name: name, CAEnd: []byte("end")}
		if i == 0 {
			c.CAEnd = nil
		}
		if r := s.Apply(uint64(i+1), Entry{Version: anyKind, Command: c}); r.Err != nil || r.Fatal != nil {
			t.Fatal(r.Err, r.Fatal)
		}
	}
	data, err := s.View().Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	v, err := FromSnapshot(data)
	if err != nil {
		t.Fatal(err)
	}
	told, err := ViewFromProto(v.Proto(false))
	if err != nil {
		t.Fatal(err)
	}
	if got := told.EndedCAs; len(got) != maxEndedCAs || got[0].TrustDomain != "c-1.hanse" || string(got[0].Signature) != "end" {
		t.Errorf("agents are told of %d: %+v", len(got), got)
	}
}
