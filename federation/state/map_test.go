package state

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

// Every version of a RefMap equals a built-in map with the same history, also after later changes.
func TestLawRefMapIsAMap(t *testing.T) {
	type version struct {
		got  RefMap[int]
		want map[model.Ref]int
	}
	rapid.Check(t, func(t *rapid.T) {
		versions := []version{{want: map[model.Ref]int{}}}
		for step := range rapid.IntRange(1, 150).Draw(t, "steps") {
			ref := model.Ref{Kind: rapid.StringMatching(`[AB]`).Draw(t, "kind"), Name: rapid.StringMatching(`[a-e]{0,2}`).Draw(t, "name")}
			last := versions[step]
			next := version{last.got.With(ref, step+1), maps.Clone(last.want)}
			next.want[ref] = step + 1
			if rapid.IntRange(0, 2).Draw(t, "action") == 2 {
				next.got = last.got.Without(ref)
				delete(next.want, ref)
			}
			if value, found := next.got.Get(ref); value != next.want[ref] || found != (value > 0) {
				t.Fatalf("%s is %d, %t; want %d", ref, value, found, next.want[ref])
			}
			versions = append(versions, next)
		}
		pick := rapid.SampledFrom(versions)
		a, b := pick.Draw(t, "a"), pick.Draw(t, "b")
		var order, changed []model.Ref
		var rebuilt RefMap[int]
		for ref, value := range a.got.All() {
			order, rebuilt = append(order, ref), rebuilt.With(ref, value)
		}
		if !maps.Equal(maps.Collect(a.got.All()), a.want) || a.got.Len() != len(a.want) || !slices.IsSortedFunc(order, model.Ref.Compare) {
			t.Fatalf("%d entries %v, want %v", a.got.Len(), order, a.want)
		}
		if !reflect.DeepEqual(rebuilt, a.got) {
			t.Fatal("the shape depends on the history")
		}
		either := maps.Clone(a.want)
		maps.Copy(either, b.want)
		for _, ref := range slices.SortedFunc(maps.Keys(either), model.Ref.Compare) {
			if a.want[ref] != b.want[ref] {
				changed = append(changed, ref)
			}
		}
		if got := slices.Collect(a.got.Changed(b.got)); !slices.Equal(got, changed) {
			t.Fatalf("changed %v, want %v", got, changed)
		}
	})
}

func TestAChangeCopiesFewNodes(t *testing.T) {
	var m Map[int]
	for i := range 10_000 {
		m = m.With(fmt.Sprintf("p-%05d", i), i)
	}
	if n := testing.AllocsPerRun(10, func() { m.With("p-05000", 0) }); n > 100 {
		t.Errorf("one change among 10,000 entries allocates %.0f times", n)
	}
}

func TestLawKindNamesMatchThePattern(t *testing.T) {
	pattern := regexp.MustCompile(`^[A-Z][A-Za-z0-9]{2,62}$`)
	rapid.Check(t, func(t *rapid.T) {
		kind := rapid.OneOf(rapid.StringMatching(`[ -{é]{0,5}`), rapid.StringMatching(`[A-Za][A-Za-z0-9]{60,64}`)).Draw(t, "kind")
		if got := isKindName(kind); got != pattern.MatchString(kind) {
			t.Fatalf("%q: %t", kind, got)
		}
	})
}
