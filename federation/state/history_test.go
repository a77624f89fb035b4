package state

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

func recordedWrite(s *State, namespace string, c Command) Result {
	e := Entry{Version: model.PreviousVersion, Command: c, Actor: model.Actor{Name: "ci"}}
	e.Namespaces = []string{namespace}
	return s.Apply(s.view.Index+1, e)
}

func routeWith(name, content string) PutPolicy {
	return PutPolicy{
		Kind: "HTTPRoute", Name: name, JSON: fmt.Appendf(nil, `{"name":%q,"spec":{"x":%q}}`, name, content),
	}
}

// routesOf returns all that agents get of the routes, apart from the index of their last change.
func routesOf(v *View) (out []string) {
	for ref, text := range v.Documents.All() {
		out = append(out, fmt.Sprint(string(text), v.Created.At(ref)))
	}
	return out
}

func TestUndoInReverseOrderRestoresEachState(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := founded()
		before := map[uint64][]string{}
		for range rapid.IntRange(1, 20).Draw(t, "writes") {
			var set ApplyPolicies
			for _, name := range []string{"a", "b", "c"} {
				switch content := rapid.SampledFrom([]string{"keep", "delete", "1", "2"}).Draw(t, name); content {
				case "keep":
				case "delete":
					set.Delete = append(set.Delete, DeletePolicy{Kind: "HTTPRoute", Name: name})
				default:
					set.Put = append(set.Put, routeWith(name, content))
				}
			}
			was := routesOf(s.View())
			if r := recordedWrite(s, "shop", set); r.Changed {
				before[r.Index] = was
			}
		}
		s = Restore(fixture.Must(FromSnapshot(snapshot(t, s.View()))), fakeRule)
		for _, index := range slices.Backward(slices.Sorted(maps.Keys(before))) {
			r := recordedWrite(s, "shop", UndoChange{Index: index})
			if got := routesOf(s.View()); r.Err != nil || !slices.Equal(got, before[index]) {
				t.Fatalf("undo of %d: %v; got %v, want %v", index, r.Err, got, before[index])
			}
			if again := recordedWrite(s, "shop", UndoChange{Index: index}); again.Changed || again.Err != nil {
				t.Fatalf("the second undo of %d: %+v", index, again)
			}
		}
	})
}

func TestUndoOverwritesNoLaterEdit(t *testing.T) {
	s := founded()
	both := recordedWrite(s, "shop", ApplyPolicies{Put: []PutPolicy{routeWith("a", "1"), routeWith("b", "1")}})
	recordedWrite(s, "shop", routeWith("b", "2"))
	want := routesOf(s.View())
	r := recordedWrite(s, "shop", UndoChange{Index: both.Index})
	if r.Err == nil || !slices.Equal(routesOf(s.View()), want) {
		t.Errorf("got %+v and %v", r, routesOf(s.View()))
	}
}

func TestARepeatedUndoLeavesAnEqualWriteAlone(t *testing.T) {
	s := founded()
	first := recordedWrite(s, "shop", routeWith("a", "1"))
	recordedWrite(s, "shop", UndoChange{Index: first.Index})
	recordedWrite(s, "shop", routeWith("a", "1"))
	if r := recordedWrite(s, "shop", UndoChange{Index: first.Index}); r.Changed || r.Err != nil {
		t.Errorf("got %+v", r)
	}
}

func TestABusyNamespaceDisplacesOnlyItsOwnChanges(t *testing.T) {
	for size, writes := range map[int]int{1: ChangesKept + 1, MaxPolicy - 100: maxHistoryBytes / MaxPolicy} {
		s := founded()
		quiet := recordedWrite(s, "bank", routeWith("bank", "1"))
		for i := range writes {
			recordedWrite(s, "shop", routeWith("shop", strings.Repeat("x", size)+strconv.Itoa(i)))
		}
		v := s.View()
		if v.PolicyChange(quiet.Index) == nil || v.PolicyChange(quiet.Index+1) != nil ||
			v.history.bytes > maxHistoryBytes {
			t.Errorf("size %d: %d changes from index %d in %d bytes", size, len(v.History()), v.History()[0].Index,
				v.history.bytes)
		}
	}
}

func TestAPruneLargerThanTheHistoryCanBeUndone(t *testing.T) {
	s := founded()
	var prune ApplyPolicies
	for i := range maxHistoryBytes/MaxPolicy + 2 {
		put := routeWith(fmt.Sprint("r-", i), strings.Repeat("x", MaxPolicy-100))
		recordedWrite(s, "shop", put)
		prune.Delete = append(prune.Delete, DeletePolicy{Kind: put.Kind, Name: put.Name})
	}
	want := routesOf(s.View())
	r := recordedWrite(s, "shop", UndoChange{Index: recordedWrite(s, "shop", prune).Index})
	if r.Err != nil || !slices.Equal(routesOf(s.View()), want) {
		t.Errorf("%v; %d of %d routes are back", r.Err, s.View().Documents.Len(), len(want))
	}
}
