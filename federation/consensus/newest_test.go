package consensus

import (
	"os"
	"slices"
	"testing"

	"github.com/hanse-mesh/hanse/federation/state"
)

// A node that starts again without the others has the end of its log, which it may not know to be committed.
func TestWithoutALeaderTheNewestStateIsThatOfTheLog(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes seconds")
	}
	group := trio(t, nil)
	leader := propose(t, group, rule("acknowledged"))
	if v, led, err := leader.Newest(); err != nil || !led || v != leader.View() {
		t.Errorf("the leader has a newer state than its own: led %t, %v", led, err)
	}
	left := others(group, leader)[0]
	left.awaitRule("acknowledged")
	endAll(t, group)
	if err := os.Remove(left.cfg.Mark + committedSuffix); err != nil {
		t.Fatal(err)
	}
	left = left.restart()
	v, led, err := left.Newest()
	if err != nil || led {
		t.Fatalf("led %t: %v", led, err)
	}
	if _, there := v.Exports.Get("acknowledged"); !there || v.Federation != "hanse" {
		t.Errorf("at index %d it lacks what was acknowledged; View is at %d", v.Index, left.View().Index)
	}
	if _, there := left.View().Exports.Get("acknowledged"); there {
		t.Error("what may not be committed is in the node's own state")
	}
}

// After a power cut one node returns first. Its snapshot has a rule that was deleted since.
func TestWithoutALeaderANodeServesAllThatItHadApplied(t *testing.T) {
	t.Parallel()
	group := trio(t, nil)
	left := others(group, propose(t, group, rule("deleted")))[0]
	left.awaitRule("deleted")
	if !left.firstSnapshot() {
		t.Fatal("no snapshot was taken")
	}
	propose(t, group, state.DeletePolicy{Kind: "ExportRule", Name: "deleted"})
	before := left.await("the deletion", func(v *state.View) bool { return v.Exports.Len() == 0 })
	endAll(t, group)
	for range 2 {
		if left = left.restart(); left.View().Index != before.Index || left.View().Exports.Len() != 0 {
			t.Fatalf("it was at index %d, and starts at %d with %v", before.Index, left.View().Index, left.View().Exports)
		}
	}
	// Raft now applies the same entries again, and the view must neither go back nor stand still.
	up := []*member{left, group[slices.IndexFunc(group, func(m *member) bool { return m.cfg.Name != left.cfg.Name })].restart()}
	propose(t, up, rule("after"))
	left.await("the next rule", func(v *state.View) bool {
		if v.Index < before.Index {
			t.Errorf("it goes back to index %d", v.Index)
		}
		return v.Exports.Len() == 1
	})
}
