package policy

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"time"
)

// respell rewrites the times and durations in a file's content, which is of type t, in the form that the API and older agents read. Values that
// already have that form stay, so that applying an unchanged file changes nothing.
func respell(content any, t reflect.Type, r *rules) any {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch c := content.(type) {
	case []any:
		for i := 0; t.Kind() == reflect.Slice && i < len(c); i++ {
			c[i] = respell(c[i], t.Elem(), r)
		}
	case map[string]any:
		for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
			if r := shapeOf(t).rules[i]; c[r.name] != nil {
				c[r.name] = respell(c[r.name], t.Field(i).Type, r)
			}
		}
	case string:
		if r.isDuration() {
			return r.respellDuration(c)
		} else if r.isTime() {
			return r.respellTime(c)
		}
	default:
		if n, isNumber := whole(c); isNumber && n == 0 && r.isDuration() {
			return "0s"
		}
	}
	return content
}

// isDuration and isTime go by the field's example, because several released fields are plain strings.
func (r *rules) isDuration() bool {
	return len(r.between) > 0 || Duration(r.tag.Get("example")).Length() > 0
}

func (r *rules) isTime() bool { return typedTime.MatchString(r.tag.Get("example")) }

// hasForm reports whether a text is spelled as the field requires, whatever its bounds.
func (r *rules) hasForm(text string) bool {
	return (r.pattern == nil || r.pattern.MatchString(text)) && (len(r.enum) == 0 || slices.Contains(r.enum, text))
}

var (
	spacedUnit = regexp.MustCompile(` *([hms]+) *`)
	typedTime  = regexp.MustCompile(`(?i)^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:\.\d+)?)? ?(?:Z|UTC|GMT|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5})?)$`)
)

func (r *rules) respellDuration(text string) string {
	d, err := time.ParseDuration(spacedUnit.ReplaceAllString(text, "$1"))
	if err != nil || d < 0 || d%time.Millisecond != 0 {
		return text
	}
	for _, form := range []string{text, string(DurationOf(d)), fmt.Sprint(d.Seconds(), "s"), fmt.Sprint(d.Milliseconds(), "ms")} {
		if r.hasForm(form) {
			return form
		}
	}
	return text
}

// DurationOf returns a length of time as policies spell it, such as 1m30s, rounded down to milliseconds.
func DurationOf(d time.Duration) Duration {
	var out strings.Builder
	for _, unit := range []Duration{"h", "m", "s", "ms"} {
		if length := ("1" + unit).Length(); d >= length {
			fmt.Fprintf(&out, "%d%s", d/length, unit)
			d %= length
		}
	}
	return Duration(cmp.Or(out.String(), "0s"))
}

// respellTime leaves a time without a zone for validation to reject: it would depend on the machine that reads it.
func (r *rules) respellTime(text string) string {
	m := typedTime.FindStringSubmatch(text)
	if _, err := time.Parse(time.RFC3339, text); m == nil || err == nil && r.hasForm(text) {
		return text
	}
	at, err := time.Parse(time.RFC3339, m[1]+"T"+m[2]+cmp.Or(m[3], ":00")+cmp.Or(m[4], "+00")+":"+cmp.Or(m[5], "00"))
	if err != nil {
		return text
	}
	return at.UTC().Format(time.RFC3339)
}
