package convert

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/internal/textfile"
)

// node is a value of an input object that records whether it was used. An absent value is a node too, and reads as zero.
type node struct {
	of    *object
	path  []string
	value any
	// inner has the fields or items that were asked for; it is nil if the node was never opened.
	inner map[string]*node
	used  bool
	// said prevents repeated notes about a node that applies to several hosts or ports.
	said []string
}

func (n *node) given() bool { return n.value != nil }

func (n *node) name() string { return n.path[len(n.path)-1] }

// opened returns the content of a map or list.
func opened[T any](n *node, want string) T {
	if n.inner == nil {
		n.inner = map[string]*node{}
	}
	return typed[T](n, want)
}

func typed[T any](n *node, want string) T {
	v, ok := n.value.(T)
	if !ok && n.given() {
		n.fail("must be %s", want)
	}
	return v
}

func (n *node) child(name string, value any) *node {
	if n.inner[name] == nil {
		n.inner[name] = &node{of: n.of, path: slices.Concat(n.path, []string{name}), value: value}
	}
	return n.inner[name]
}

func (n *node) get(path ...string) *node {
	for _, name := range path {
		n = n.child(name, opened[map[string]any](n, "an object")[name])
	}
	return n
}

// names returns those of an object's fields, sorted.
func (n *node) names() []string {
	return slices.Sorted(maps.Keys(opened[map[string]any](n, "an object")))
}

func (n *node) fields() []*node {
	return mapped(n.names(), func(name string) *node { return n.get(name) })
}

func (n *node) items() (out []*node) {
	for i, value := range opened[[]any](n, "a list") {
		item := n.child(itemName(i), value)
		if out = append(out, item); value == nil {
			item.fail("is empty: specify a value or remove it")
		}
	}
	return out
}

// withFields returns an object at the node's position that consists of other nodes. Of one name, the last counts.
func (n *node) withFields(list []*node) *node {
	values := fields{}
	out := &node{of: n.of, path: n.path, value: values, inner: map[string]*node{}}
	for _, f := range list {
		if f.given() || values[f.name()] == nil {
			values[f.name()] = f.value
			out.inner[f.name()] = f
		}
	}
	return out
}

// withItems returns a list at the node's position that consists of other nodes.
func (n *node) withItems(list []*node) *node {
	out := &node{of: n.of, path: n.path, value: valuesOf(list), inner: map[string]*node{}}
	for i, item := range list {
		out.inner[itemName(i)] = item
	}
	return out
}

func itemName(i int) string { return "[" + strconv.Itoa(i) + "]" }

// text also reads numbers, as in ports: [8080].
func (n *node) text() string {
	n.used = true
	if number, ok := n.value.(json.Number); ok {
		return number.String()
	}
	return typed[string](n, "a string")
}

func (n *node) texts() []string { return mapped(n.items(), (*node).text) }

// labels makes nodes only for values that are no strings, because an export has tens of thousands of labels.
func (n *node) labels() labels {
	n.used = true
	out := labels{}
	values := typed[map[string]any](n, "an object")
	for _, name := range slices.Sorted(maps.Keys(values)) {
		text, isText := values[name].(string)
		if !isText {
			text = n.get(name).text()
		}
		out[name] = text
	}
	return out
}

func (n *node) truth() bool {
	n.used = true
	return typed[bool](n, "true or false")
}

func (n *node) number() float64 {
	f, err := strconv.ParseFloat(n.text(), 64)
	if valid := err == nil && f >= 0 && f <= math.MaxUint32; !valid && n.given() {
		n.fail("must be a number from 0 to %d", uint32(math.MaxUint32))
		return 0
	}
	return f
}

func (n *node) integer() int32 {
	f := n.number()
	if f != math.Trunc(f) {
		n.fail("must be an integer")
	}
	return int32(min(f, math.MaxInt32))
}

func (n *node) port() int32 {
	if n.integer() > math.MaxUint16 {
		n.fail("is not a port")
	}
	return n.integer()
}

// duration is empty for an absent value.
func (n *node) duration() policy.Duration {
	if !n.given() {
		return ""
	}
	d, err := time.ParseDuration(n.text())
	if err != nil || d < 0 || d%time.Millisecond != 0 {
		n.fail("must be a duration in whole milliseconds, such as 0.5s")
	}
	return policy.DurationOf(d)
}

// useFields marks some fields of an object as used, without a node for each if it has no others.
func (n *node) useFields(names []string) {
	for name := range opened[map[string]any](n, "an object") {
		if !slices.Contains(names, name) {
			for _, known := range names {
				n.get(known).used = true
			}
			return
		}
	}
	n.used = true
}

// unread returns the outermost values that nothing has used.
func (n *node) unread() []*node {
	if n.used || !n.given() {
		return nil
	}
	if n.inner == nil {
		return []*node{n}
	}
	if _, isList := n.value.([]any); isList {
		return slices.Concat(mapped(n.items(), (*node).unread)...)
	}
	return slices.Concat(mapped(n.fields(), (*node).unread)...)
}

// say returns a note about the node; false if it was made before.
func (n *node) say(effect Effect, text string) (Note, bool) {
	if slices.Contains(n.said, text) {
		return Note{}, false
	}
	n.said = append(n.said, text)
	return Note{
		File: n.of.file, Line: n.of.document.Line(slices.Concat(n.of.within, n.path)...), Object: n.of.String(),
		Field: textfile.PathText(n.path), Effect: effect, Text: text,
	}, true
}

func (n *node) note(effect Effect, format string, args ...any) {
	if note, fresh := n.say(effect, fmt.Sprintf(format, args...)); fresh {
		n.of.converter.Notes = append(n.of.converter.Notes, note)
	}
}

// drop is a note that stands for everything within the node.
func (n *node) drop(effect Effect, format string, args ...any) {
	n.used = true
	n.note(effect, format, args...)
}

// ignore lists those of some fields that are set, although Istio does not use them there.
func (n *node) ignore(where string, names ...string) {
	for _, name := range names {
		if f := n.get(name); f.given() {
			f.drop(Omitted, "Istio ignores it %s", where)
		}
	}
}

// dropRest lists the values that nothing has used.
func (n *node) dropRest(effect Effect) {
	for _, rest := range n.unread() {
		rest.drop(effect, "has no equivalent")
	}
}

// fail records an error in the input, after which there is no result.
func (n *node) fail(format string, args ...any) {
	n.used = true
	if note, fresh := n.say("", fmt.Sprintf(format, args...)); fresh {
		n.of.converter.errs = append(n.of.converter.errs, errors.New(note.String()))
	}
}
