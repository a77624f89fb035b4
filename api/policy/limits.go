package policy

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/hanse-mesh/hanse/api/model"
)

// rules are the parsed tags of a field. See check.go for their meaning.
type rules struct {
	name     string
	optional bool
	tag      reflect.StructTag

	min, max, minItems, maxItems, minLength, maxLength int

	enum, between []string
	refers        Referent
	since         uint32
	// pattern is nil for names, which model.ValidateLabel checks faster and explains better; wildcard is set if the name may be Any.
	pattern         *regexp.Regexp
	label, wildcard bool
}

// noRules are those of a spec, which has no tags.
var noRules = &rules{}

// nameForm is the pattern of a name. A field may also allow Any, or the empty string.
const nameForm = `[a-z0-9]([-a-z0-9]*[a-z0-9])?`

// rulesOf parses a field's tags. compiled caches the patterns, which many fields share.
func rulesOf(f reflect.StructField, compiled map[string]*regexp.Regexp) *rules {
	number := func(key string, otherwise int) int {
		if n, err := strconv.Atoi(f.Tag.Get(key)); err == nil {
			return n
		}
		return otherwise
	}
	words := func(key string) []string {
		return strings.FieldsFunc(f.Tag.Get(key), func(r rune) bool { return r == ',' })
	}
	r := &rules{
		name: jsonName(f), optional: slices.Contains(words("json"), "omitempty"), tag: f.Tag,
		min: number("minimum", math.MinInt), max: number("maximum", math.MaxInt), minItems: number("minItems", 0), maxItems: number("maxItems", math.MaxInt),
		minLength: number("minLength", 0), maxLength: number("maxLength", math.MaxInt),
		enum: words("enum"), between: words("between"), refers: Referent(f.Tag.Get("refers")),
	}
	if since, err := strconv.ParseUint(f.Tag.Get("since"), 10, 32); err == nil {
		r.since = uint32(since)
	}
	switch pattern := f.Tag.Get("pattern"); pattern {
	case "":
	case "^" + nameForm + "$", "^(" + nameForm + ")?$":
		r.label = true
	case "^([*]|" + nameForm + ")$", "^([*]|" + nameForm + ")?$":
		r.label, r.wildcard = true, true
	default:
		if compiled[pattern] == nil {
			compiled[pattern] = regexp.MustCompile(pattern)
		}
		r.pattern = compiled[pattern]
	}
	return r
}

// say returns the error in a tag, or the general one if the field has no such tag.
func (r *rules) say(key, general string, value any, least, most int) error {
	text := fmt.Sprint(value)
	if s, ok := value.(string); ok {
		text = fmt.Sprintf("%.80q", s)
	}
	return errors.New(strings.NewReplacer("{value}", text, "{min}", strconv.Itoa(least), "{max}", strconv.Itoa(most)).Replace(cmp.Or(r.tag.Get(key), general)))
}

func (r *rules) number(n int) error {
	switch {
	case n >= r.min && n <= r.max:
		return nil
	case r.max == math.MaxInt:
		return r.say("invalid", ": {value} is not allowed: specify at least {min}", n, r.min, r.max)
	}
	return r.say("invalid", ": {value} is not between {min} and {max}", n, r.min, r.max)
}

func (r *rules) list(n int) error {
	switch {
	case n > r.maxItems && r.tag.Get("unit") != "":
		return r.say("size", " has {value} "+r.tag.Get("unit")+": at most {max} are allowed", n, r.minItems, r.maxItems)
	case n > r.maxItems:
		return r.say("size", ": has {value} entries: at most {max} are allowed", n, r.minItems, r.maxItems)
	case n < r.minItems:
		return r.say("empty", cmp.Or(r.tag.Get("size"), " is empty: specify at least {min}"), n, r.minItems, r.maxItems)
	case n == 0 && r.tag.Get("omitted") != "":
		return emptyList("", r.tag.Get("omitted"))
	}
	return nil
}

// emptyList is the error for a list that is given, but has no entries, as templates write it. Taken for left out, it would mean more than its writer does.
func emptyList(field, omitted string) error {
	return fmt.Errorf("%s is an empty list: add entries, or omit the field if you mean %s", field, omitted)
}

func (r *rules) text(s string) error {
	say := func(key, general string) error { return r.say(key, general, s, r.minLength, r.maxLength) }
	switch {
	case s == "" && r.minItems == 0 && r.tag.Get("empty") != "":
		return say("empty", "")
	case s == Any && r.wildcard:
		return nil
	case s == Any && r.tag.Get("wildcard") != "":
		return say("wildcard", "")
	case r.label:
		return model.ValidateLabel("", s)
	case len(r.enum) > 0 && !slices.Contains(r.enum, s):
		return say("invalid", ": {value} is not known: specify "+oneOf(r.enum))
	case len(r.between) > 0:
		return r.duration(s)
	case r.pattern != nil && !r.pattern.MatchString(s):
		return say("invalid", ": {value} does not match the pattern "+r.pattern.String())
	case len(s) < r.minLength:
		return say("invalid", " is empty: specify a value")
	case len(s) > r.maxLength && utf8.RuneCountInString(s) > r.maxLength:
		return fmt.Errorf(": has %d characters: at most %d are allowed", utf8.RuneCountInString(s), r.maxLength)
	}
	return nil
}

func (r *rules) duration(s string) error {
	d, err := time.ParseDuration(s)
	switch least, most := Duration(r.between[0]), Duration(r.between[1]); {
	case err != nil || !r.pattern.MatchString(s):
		return r.say("invalid", ": {value} is not a duration: use integers with h, m, s or ms, such as 500ms or 1m30s", s, 0, 0)
	case d < least.Length() || d > most.Length():
		return r.say("invalid", fmt.Sprintf(": %s is not between %s and %s", s, least, most), s, 0, 0)
	}
	return nil
}

// valueless returns the fields that a file names without a value, as "tls:" is in YAML, or with a zero that their bounds exclude. The REST API rejects
// them too: taken for omitted, they would turn off what their author wants. Decoding loses the difference, so this walks the content, which is of type t.
func valueless(content any, t reflect.Type, r *rules) (faults []fault) {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	switch c := content.(type) {
	case nil:
		if t.Kind() == reflect.Struct {
			return []fault{{text: "has no value: use {} for an empty object, or omit it"}}
		}
		return []fault{{text: "has no value: set one, or omit it"}}
	case []any:
		for i, item := range c {
			faults = append(faults, below("["+strconv.Itoa(i)+"]", valueless(item, t.Elem(), r))...)
		}
	case map[string]any:
		for i := 0; t.Kind() == reflect.Struct && i < t.NumField(); i++ {
			r := shapeOf(t).rules[i]
			if inner, given := c[r.name]; given {
				faults = append(faults, below(r.name, valueless(inner, t.Field(i).Type, r))...)
			}
		}
	default:
		if n, isNumber := whole(c); isNumber && n == 0 && r.optional && r.min > 0 {
			text := "0 is not allowed: specify at least " + strconv.Itoa(r.min)
			if r.max < math.MaxInt {
				text = fmt.Sprintf("0 is not allowed: specify %d to %d", r.min, r.max)
			}
			return []fault{{text: text}}
		} else if c == "" && r.optional && len(r.enum) > 0 {
			return []fault{{text: `"" is not known: specify ` + oneOf(r.enum)}}
		}
	}
	return faults
}
