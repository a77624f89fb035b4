package policy

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// valueless returns the fields that are named without a value, as "tls:" is in YAML. The REST API refuses them, too: taken for left out, they would switch
// off what their writer wants.
func valueless(content any, t reflect.Type, path []string) []fault {
	t = pointee(t)
	if content == nil {
		if t.Kind() == reflect.Struct {
			return []fault{{path, "has no value: use {} for an empty object, or omit it"}}
		}
		return []fault{{path, "has no value: set one, or omit it"}}
	}
	return each(content, t, "", path, func(inner any, t reflect.Type, _ reflect.StructTag, path []string) []fault {
		return valueless(inner, t, path)
	})
}

// oversized returns the fields beyond the limits in their tags, which the REST API's schema has, too.
func oversized(content any, t reflect.Type, tag reflect.StructTag, path []string) []fault {
	t = pointee(t)
	switch c := content.(type) {
	case []any:
		if most, ok := limit(tag, "maxItems"); ok && len(c) > most {
			return []fault{{path, fmt.Sprintf("has %d entries: at most %d are allowed", len(c), most)}}
		}
	case string:
		if most, ok := limit(tag, "maxLength"); ok && utf8.RuneCountInString(c) > most {
			return []fault{{path, fmt.Sprintf("has %d characters: at most %d are allowed", utf8.RuneCountInString(c), most)}}
		}
		if words := tag.Get("enum"); words != "" {
			if known := strings.Split(words, ","); !slices.Contains(known, c) {
				return []fault{{path, fmt.Sprintf("%.40q is not known: specify %s", c, oneOf(known))}}
			}
		}
	case json.Number, float64:
		// check has found that it is a whole number.
		n, err := strconv.ParseFloat(fmt.Sprint(c), 64)
		least, bounded := limit(tag, "minimum")
		most, capped := limit(tag, "maximum")
		if err == nil && (bounded && n < float64(least) || capped && n > float64(most)) {
			return []fault{{path, fmt.Sprintf("%v is not allowed: %s", c, rangeText(least, most, capped))}}
		}
	}
	return each(content, t, tag, path, oversized)
}

func rangeText(least, most int, capped bool) string {
	if !capped {
		return fmt.Sprintf("specify at least %d", least)
	}
	return fmt.Sprintf("specify %d to %d", least, most)
}

func limit(tag reflect.StructTag, name string) (n int, ok bool) {
	n, err := strconv.Atoi(tag.Get(name))
	return n, err == nil
}

func pointee(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// each collects what visit finds in the fields or entries of content, which check has found to be of type t. Entries have the tag of their list.
func each(content any, t reflect.Type, tag reflect.StructTag, path []string, visit func(any, reflect.Type, reflect.StructTag, []string) []fault) []fault {
	var faults []fault
	switch c := content.(type) {
	case map[string]any:
		if t.Kind() != reflect.Struct {
			return nil
		}
		for i := range t.NumField() {
			f := t.Field(i)
			if inner, given := c[jsonName(f)]; given {
				faults = append(faults, visit(inner, f.Type, f.Tag, join(path, jsonName(f)))...)
			}
		}
	case []any:
		for i, item := range c {
			faults = append(faults, visit(item, t.Elem(), tag, join(path, "["+strconv.Itoa(i)+"]"))...)
		}
	}
	return faults
}
