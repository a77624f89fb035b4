package textfile

import (
	"slices"
	"strconv"
	"strings"
)

// position is the line of a value, with the positions of its fields or items. A Document keeps these instead of the
// YAML parser's nodes, which are six times as large.
type position struct {
	// name is that of a field.
	name string
	line int32
	list bool
	// inner has the items of a list, or else the fields, sorted by name.
	inner []position
}

// addField adds the position of a field's value, at the line of its name.
func (p *position) addField(name string, line int, value position) {
	value.name = name
	value.line = int32(line)
	p.inner = append(p.inner, value)
}

// sorted returns the position with its fields in the order that below needs.
func (p *position) sorted() position {
	slices.SortFunc(p.inner, func(a, b position) int { return strings.Compare(a.name, b.name) })
	return *p
}

// below returns the position of a field or item; nil if there is none.
func (p *position) below(name string) *position {
	if p.list {
		i, err := strconv.Atoi(strings.Trim(name, "[]"))
		if err != nil || i < 0 || i >= len(p.inner) {
			return nil
		}
		return &p.inner[i]
	}
	compare := func(field position, name string) int { return strings.Compare(field.name, name) }
	if i, found := slices.BinarySearchFunc(p.inner, name, compare); found {
		return &p.inner[i]
	}
	return nil
}

// PathText returns a path of Document.Line as users read it, as in "items[2].spec".
func PathText(path []string) string { return strings.ReplaceAll(strings.Join(path, "."), ".[", "[") }

// Line returns the line of a value in the file; if there is no such value, that of the innermost field on the path. A
// path's elements are names of fields, and "[INDEX]" for items of lists.
func (d Document) Line(path ...string) int {
	at := &d.root
	for _, name := range path {
		next := at.below(name)
		if next == nil {
			break
		}
		at = next
	}
	return max(int(at.line), 1)
}
