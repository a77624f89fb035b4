package policy

import (
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// scalarField is a number or string in the spec of a kind.
type scalarField struct {
	kind Kind
	path []string
	of   reflect.Type
	*rules
}

func (f scalarField) at() string { return strings.TrimSuffix(fault{path: f.path}.Error(), ": ") }

func scalarFields() (out []scalarField) {
	var visit func(f scalarField)
	visit = func(f scalarField) {
		switch t := f.of; {
		case t.Kind() == reflect.Pointer:
			visit(scalarField{f.kind, f.path, t.Elem(), f.rules})
		case t.Kind() == reflect.Slice:
			visit(scalarField{f.kind, join(f.path, "[0]"), t.Elem(), f.rules})
		case t.Kind() == reflect.Struct:
			for i, r := range shapeOf(t).rules {
				visit(scalarField{f.kind, join(f.path, r.name), t.Field(i).Type, r})
			}
		default:
			out = append(out, f)
		}
	}
	for _, d := range table {
		visit(scalarField{d.Kind, []string{"spec"}, d.SpecType(), noRules})
	}
	return out
}

// read parses a document that has only this field. It returns the field's stored JSON, if any, and whether the field has an error.
func (f scalarField) read(value any) (stored string, rejected bool) {
	for _, name := range slices.Backward(f.path[1:]) {
		if name == "[0]" {
			value = []any{value}
		} else {
			value = map[string]any{name: value}
		}
	}
	d, faults := parseContent(map[string]any{"kind": string(f.kind), "name": "a", "spec": value}, "")
	text, _ := d.CanonicalJSON()
	if m := regexp.MustCompile(`"` + f.name + `":\[?("[^"]+"|\d+)`).FindSubmatch(text); m != nil {
		stored = strings.Trim(string(m[1]), `"`)
	}
	return stored, slices.ContainsFunc(faults, func(e fault) bool { return strings.HasPrefix(e.Error(), f.at()) })
}

func TestZeroIsNotConfusedWithUnset(t *testing.T) {
	// Omitting such a field is the same as zero, and its documentation says so.
	sameAsUnset := regexp.MustCompile(`\b0 means (no limit|the default)|Default 0\b`)
	explained := regexp.MustCompile(`\b0s\b`)
	for _, f := range scalarFields() {
		if zero := reflect.Zero(f.of); !zero.CanInt() && !zero.CanUint() && !zero.CanFloat() && !f.isDuration() {
			continue
		}
		switch stored, rejected := f.read(json.Number("0")); {
		case rejected, stored == "0", stored == "0s" && explained.MatchString(string(f.tag)), stored == "" && sameAsUnset.MatchString(f.tag.Get("doc")):
		default:
			t.Errorf("%s %s: 0 is stored as %q: make the field a pointer, give it a minimum, or document what zero means", f.kind, f.at(), stored)
		}
	}
}

func TestTimesAndDurationsAsPeopleTypeThem(t *testing.T) {
	const noon = "2027-01-31T12:00:00Z"
	durations := map[string]string{"5.0s": "5s", "5 s": "5s", "0m 5s": "5s", "5": "", "1 5s": "", "-5s": "", "5.0001s": ""}
	times := map[string]string{
		"2027-01-31 12:00:00Z": noon, "2027-01-31T12:00:00+0000": noon, "2027-01-31 13:00 +01": noon, "2027-01-31t12:00:00z": noon, "2027-01-31 12:00 UTC": noon,
		"2027-01-31 06:30:00.25 -0530 XST": noon, "2027-01-31 12:00:00": "", "2027-02-31 12:00:00Z": "", "2027-01-31 12:00 CET": "",
	}
	for _, f := range scalarFields() {
		var cases map[string]string
		if pattern := f.tag.Get("pattern"); f.of == reflect.TypeFor[Duration]() || strings.Contains(pattern, "|s|") || len(f.between) > 0 {
			cases = durations
		} else if f.tag.Get("format") == "date-time" || strings.Contains(pattern, "[0-9]{4}-") {
			cases = times
		}
		for typed, want := range cases {
			if stored, rejected := f.read(typed); want == "" && !rejected || want != "" && stored != want {
				t.Errorf("%s %s: %q is stored as %q, want %q", f.kind, f.at(), typed, stored, want)
			}
		}
	}
}

func TestDurationsGetTheirFieldsSpelling(t *testing.T) {
	for _, c := range []struct{ field, typed, want string }{
		{"spec.timeouts.request", "0.5s", "500ms"}, {"spec.timeouts.request", "1.5m", "1m30s"}, {"spec.timeouts.request", "90s", "90s"},
		{"spec.limits[0].every", "1.5m", "90s"}, {"spec.limits[0].every", "1.5s", "1500ms"}, {"spec.session.header", "0.5s", "0.5s"},
	} {
		fields := scalarFields()
		f := fields[slices.IndexFunc(fields, func(f scalarField) bool { return f.at() == c.field })]
		if stored, rejected := f.read(c.typed); stored != c.want || rejected {
			t.Errorf("%+v: stored %q, rejected %v", c, stored, rejected)
		}
	}
}
