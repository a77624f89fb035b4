package recorded

import (
	"encoding/json"
	"slices"
	"testing"
)

func decode(t *testing.T, text string) any {
	t.Helper()
	var out any
	if err := json.Unmarshal([]byte(text), &out); err != nil {
		t.Fatal(err)
	}
	return out
}

func TestMissing(t *testing.T) {
	for name, c := range map[string]struct {
		before, after string
		want          []string
	}{
		"the same":              {`{"a": [1, {"b": null}]}`, `{"a": [1, {"b": null}]}`, nil},
		"more":                  {`{"items": [{"id": "x"}]}`, `{"items": [{"id": "w"}, {"id": "x", "new": 1}], "more": {}}`, nil},
		"a longer name":         {before: `[{"workload": "a"}]`, after: `[{"namespace": "x", "workload": "a"}]`},
		"another order":         {`[{"name": "a"}, {"name": "b"}]`, `[{"name": "b"}, {"name": "a"}]`, nil},
		"what is ignored":       {`{"age": 1, "b": {"age": 2}}`, `{"age": 3, "b": {}}`, nil},
		"a field is gone":       {`{"a": {"b": 1}}`, `{"a": {}}`, []string{".a.b: was 1, is gone"}},
		"a value changed":       {`{"a": "x"}`, `{"a": "y"}`, []string{".a: was x, is y"}},
		"an object is gone":     {`[{"namespace": "shop", "name": "cart"}]`, `[{"namespace": "bank", "name": "cart"}]`, []string{"[shop cart]: was map[name:cart namespace:shop], is gone"}},
		"an object changed":     {`[{"id": "x", "v": 1}]`, `[{"id": "x", "v": 2}]`, []string{"[x].v: was 1, is 2"}},
		"an element is gone":    {`["a", "b"]`, `["b"]`, []string{"[0]: was a, is gone"}},
		"a list is one no more": {`{"a": []}`, `{"a": {}}`, []string{".a: was a list, is map[]"}},
		"nothing is left":       {`{"a": 1}`, `null`, []string{": was an object, is <nil>"}},
	} {
		if got := Missing(decode(t, c.before), decode(t, c.after), map[string]bool{"age": true}); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
