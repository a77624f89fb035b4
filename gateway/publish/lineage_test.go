package publish

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

var began = time.Unix(1000, 0)

// TestLineageKnowsUpToWhenASetWasRight drives a class through sets and state indexes beside a plain list of what was in force.
func TestLineageKnowsUpToWhenASetWasRight(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var l lineage
		truth, order := map[string]uint64{}, []string{}
		index, current := uint64(0), ""
		for range rapid.IntRange(1, 300).Draw(t, "steps") {
			index += rapid.Uint64Range(0, 2).Draw(t, "entries")
			if rapid.Bool().Draw(t, "changes") {
				current = fmt.Sprint(rapid.IntRange(0, 150).Draw(t, "set"))
				if !l.newest(current) {
					l.give(current, index, began)
				}
				if old, known := l.index("x"); known || old != 0 {
					t.Fatal("a set that was never given is known")
				}
			}
			l.confirm(index)
			if current == "" {
				continue
			}
			truth[current] = index
			if len(order) == 0 || order[len(order)-1] != current {
				order = append(order, current)
			}
			for i, set := range order {
				got, ok := l.index(set)
				if recent := i >= len(order)-maxSets; recent && (!ok || got != truth[set]) || ok && got > truth[set] {
					t.Fatalf("set %s is known as of %d (%v), it was right up to %d", set, got, ok, truth[set])
				}
			}
			if len(l.sets) > maxSets {
				t.Fatalf("%d sets are remembered", len(l.sets))
			}
		}
	})
}

func TestLineageOfALogThatBeganAnew(t *testing.T) {
	var l lineage
	l.give("a", 90, began)
	l.give("b", 91, began)
	l.restart(3)
	if i, ok := l.index("b"); !ok || i != 3 {
		t.Errorf("b is known as of %d, %v", i, ok)
	}
	if _, ok := l.index("a"); ok {
		t.Error("a is known as of a state that is no more")
	}
}

func TestLineageKnowsSinceWhenASetIsOutdated(t *testing.T) {
	l := lineage{}
	for i, set := range []string{"a", "b", "a", "c", "d"} {
		l.give(set, 1, began.Add(time.Duration(i)*time.Second))
	}
	for set, want := range map[string]time.Time{"a": began.Add(3 * time.Second), "b": began.Add(2 * time.Second), "c": began.Add(4 * time.Second), "d": {}, "x": {}} {
		if got := l.outdated(set); !got.Equal(want) {
			t.Errorf("%s is outdated since %v, want %v", set, got, want)
		}
	}
}

// A client has a change once it has accepted the set for it, or a later one.
func TestWhenAChangeCameToAClass(t *testing.T) {
	after := func(seconds int) time.Time { return began.Add(time.Duration(seconds) * time.Second) }
	var l lineage
	l.give("a", 5, after(1))
	l.accept("a", after(2))
	l.give("b", 6, after(3))
	l.give("c", 7, after(4))
	l.confirm(8)
	l.accept("unknown", after(5))
	accepted := lineage{sets: slices.Clone(l.sets)}
	accepted.accept("c", after(6))
	accepted.accept("c", after(7))
	for name, c := range map[string]struct {
		of          lineage
		index       uint64
		given, told time.Time
	}{
		"accepted":               {l, 5, after(1), after(2)},
		"not yet":                {l, 6, after(3), time.Time{}},
		"by way of a later one":  {accepted, 6, after(3), after(6)},
		"changes nothing for it": {accepted, 8, after(4), after(6)},
		"still to come":          {accepted, 9, time.Time{}, time.Time{}},
	} {
		if given, told := c.of.course(c.index); !given.Equal(c.given) || !told.Equal(c.told) {
			t.Errorf("%s: given at %v and accepted at %v, want %v and %v", name, given, told, c.given, c.told)
		}
	}
}
