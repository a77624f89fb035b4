package recorded

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
)

// names are the fields by which an element of a list is found again, those that it has.
var names = []string{"id", "kind", "cluster", "prober", "trustDomain", "namespace", "name", "workload", "gateway", "address", "number", "index"}

// Missing lists what of one decoded JSON value is absent from another, or different there. What the other has in addition is left out of
// account, as is the order of lists whose elements have names, and every field that ignore names.
func Missing(before, after any, ignore map[string]bool) []string {
	return missingAt("", before, after, ignore)
}

func missingAt(path string, before, after any, ignore map[string]bool) []string {
	switch b := before.(type) {
	case map[string]any:
		a, ok := after.(map[string]any)
		if !ok {
			return []string{fmt.Sprintf("%s: was an object, is %v", path, after)}
		}
		var out []string
		for _, key := range slices.Sorted(maps.Keys(b)) {
			at := path + "." + key
			if ignore[key] {
				continue
			}
			if value, ok := a[key]; ok {
				out = append(out, missingAt(at, b[key], value, ignore)...)
			} else {
				out = append(out, fmt.Sprintf("%s: was %v, is gone", at, b[key]))
			}
		}
		return out
	case []any:
		a, ok := after.([]any)
		if !ok {
			return []string{fmt.Sprintf("%s: was a list, is %v", path, after)}
		}
		return missingElements(path, b, a, ignore)
	}
	if !reflect.DeepEqual(before, after) {
		return []string{fmt.Sprintf("%s: was %v, is %v", path, before, after)}
	}
	return nil
}

func missingElements(path string, before, after []any, ignore map[string]bool) []string {
	var out []string
	for i, b := range before {
		at, find := fmt.Sprintf("%s[%d]", path, i), func(a any) bool { return len(missingAt("", b, a, ignore)) == 0 }
		if name := nameOf(b); name != "" {
			at, find = fmt.Sprintf("%s[%s]", path, name), func(a any) bool { return nameOf(a) == name }
			if !slices.ContainsFunc(after, find) {
				find = func(a any) bool { return hasNameOf(b, a) }
			}
		}
		if found := slices.IndexFunc(after, find); found >= 0 {
			out = append(out, missingAt(at, b, after[found], ignore)...)
		} else {
			out = append(out, fmt.Sprintf("%s: was %v, is gone", at, b))
		}
	}
	return out
}

// nameOf is an element's name; empty when it has none.
func nameOf(element any) string {
	object, _ := element.(map[string]any)
	var found []string
	for _, field := range names {
		if value, ok := object[field]; ok {
			found = append(found, fmt.Sprint(value))
		}
	}
	return strings.Join(found, " ")
}

// hasNameOf reports whether after has the name of before. A newer release may add fields that are part of a name.
func hasNameOf(before, after any) bool {
	b, _ := before.(map[string]any)
	a, _ := after.(map[string]any)
	return !slices.ContainsFunc(names, func(field string) bool {
		return b[field] != nil && !reflect.DeepEqual(b[field], a[field])
	})
}
