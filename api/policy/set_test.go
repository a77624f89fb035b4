package policy

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
)

func storedLimit(name, namespace, service string, requests int) json.RawMessage {
	return fmt.Appendf(nil, `{"name":%q,"spec":{"target":{"namespaces":[%q],"services":[%q]},"limits":[{"per":"Workload","requests":%d,"every":"1s"}]}}`,
		name, namespace, service, requests)
}

// A successor equals a fresh reading, lists exactly the changed documents, and finds every policy about a service.
func TestSuccessorsEqualFreshReadings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		names := rapid.SampledFrom([]string{"a", "b", "a-b", Any})
		stored := map[model.Ref]json.RawMessage{}
		var before Enforced
		for range rapid.IntRange(1, 8).Draw(t, "steps") {
			previous := maps.Clone(stored)
			for range rapid.IntRange(0, 6).Draw(t, "changes") {
				kind := rapid.SampledFrom([]string{"RateLimit", "RateLimit", "RateLimits", "TrafficPolicy"}).Draw(t, "kind")
				ref := model.Ref{Kind: kind, Name: rapid.StringMatching(`[a-c]{1,2}`).Draw(t, "name")}
				// 0 requests are invalid.
				stored[ref] = storedLimit(ref.Name, names.Draw(t, "namespace"), names.Draw(t, "service"), rapid.IntRange(0, 2).Draw(t, "requests"))
				if rapid.IntRange(0, 2).Draw(t, "delete") == 0 {
					delete(stored, ref)
				}
			}
			next, fresh := before.Next(stored, nil), ReadEnforced(stored, nil)
			if !reflect.DeepEqual(next.RateLimits, fresh.RateLimits) || !slices.Equal(next.Unsupported, fresh.Unsupported) ||
				!reflect.DeepEqual(Of[RateLimit](next.Set()), fresh.RateLimits) || len(next.RateLimits)+len(next.Unsupported) != len(stored) {
				t.Fatalf("successor %+v, fresh %+v", next, fresh)
			}
			var want []model.Ref
			all := maps.Clone(previous)
			maps.Copy(all, stored)
			for _, ref := range slices.SortedFunc(maps.Keys(all), model.Ref.Compare) {
				if !bytes.Equal(previous[ref], stored[ref]) {
					want = append(want, ref)
				}
			}
			if got := mapped(next.stored.Changes(before.stored), Change.Ref); !slices.Equal(got, want) {
				t.Fatalf("changes %v, want %v", got, want)
			}
			asked := Target{Namespaces: []string{names.Draw(t, "namespace")}, Services: []string{names.Draw(t, "service")}}
			about := next.Set().About(KindRateLimit, asked)
			overlapping := func(list []RateLimit) []RateLimit {
				return append([]RateLimit(nil), slices.DeleteFunc(list, func(p RateLimit) bool { return !p.Spec.Target.Overlaps(asked) })...)
			}
			if got, want := overlapping(Values[RateLimit](about)), overlapping(fresh.RateLimits); !reflect.DeepEqual(got, want) {
				t.Fatalf("about %v: %v, want %v", asked, got, want)
			}
			before = next
		}
	})
}

func storedLimits(n int) map[model.Ref]json.RawMessage {
	out := map[model.Ref]json.RawMessage{}
	for i := range n {
		name := fmt.Sprint("p", i)
		out[model.Ref{Kind: string(KindRateLimit), Name: name}] = storedLimit(name, "shop", name, 1)
	}
	return out
}

func TestOneChangeDecodesOneDocument(t *testing.T) {
	allocations := func(n int) float64 {
		stored := storedLimits(n)
		before := ReadEnforced(stored, nil)
		stored[model.Ref{Kind: string(KindRateLimit), Name: "p1"}] = storedLimit("p1", "shop", "p1", 2)
		return testing.AllocsPerRun(3, func() { before.Next(stored, nil) })
	}
	if few, many := allocations(20), allocations(2000); many > 3*few {
		t.Errorf("one change among 2,000 takes %.0f allocations, among 20 it takes %.0f", many, few)
	}
}

func BenchmarkOneChangeAmong10000(b *testing.B) {
	stored, ref := storedLimits(10_000), model.Ref{Kind: string(KindRateLimit), Name: "p1"}
	before := ReadEnforced(stored, nil)
	stored[ref] = storedLimit("p1", "shop", "p1", 2)
	b.Run("Enforced.Next", func(b *testing.B) {
		for b.Loop() {
			before.Next(stored, nil)
		}
	})
	b.Run("Set.Store", func(b *testing.B) {
		for b.Loop() {
			before.Set().Store(ref, stored[ref]).Changes(before.Set())
		}
	})
}

func TestTableOfKinds(t *testing.T) {
	words := map[string]bool{}
	for _, d := range Descriptors() {
		if got := shapeOf(d.Type).names; !slices.Equal(got, []string{"name", "labels", "spec"}) || d.Reader == 0 {
			t.Errorf("%s has the fields %v and reader %d", d.Kind, got, d.Reader)
		}
		for _, word := range []string{d.Short, "/" + d.Path(), d.Resource()} {
			if len(word) < 2 || words[word] {
				t.Errorf("%s: %q is missing or taken", d.Kind, word)
			}
			words[word] = true
		}
		if d.Reader == API && (len(d.NamespaceFields) > 0 || d.Shared) {
			t.Errorf("%s has a CRD, so the users of a cluster could grant access to the federation", d.Kind)
		}
	}
}
