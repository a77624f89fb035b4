package checks

import (
	"path"
	"slices"
	"strings"
)

// A change is a list of added, changed and deleted files, sorted by what they can affect.
type change struct {
	tree  Tree
	files []string
	// compiled are the packages whose importers get other code. They include deleted packages.
	compiled set
	// touched are the packages with any changed file, which may be only a test or its data.
	touched set
	// shipped are the files that are neither tests nor their data.
	shipped []string
	// unknown are the files that belong to no package and match no row. They can affect anything.
	unknown []string
}

func newChange(tree Tree, files []string) change {
	c := change{tree: tree, files: files, compiled: set{}, touched: set{}}
	for _, file := range files {
		if !strings.HasSuffix(file, "_test.go") && !strings.Contains(file, "/testdata/") {
			c.shipped = append(c.shipped, file)
			if strings.HasSuffix(file, ".go") {
				c.compiled[path.Dir(file)] = true
			}
		}
		for dir, p := range tree.Packages {
			if matches(strings.Join(p.Embeds, " "), file) {
				c.compiled[dir] = true
			}
		}
		if dir, ok := tree.owner(file); ok {
			c.touched[dir] = true
		} else if !inARow(file) {
			c.unknown = append(c.unknown, file)
		}
	}
	return c
}

func inARow(file string) bool {
	return matches(unread, file) ||
		slices.ContainsFunc(suites, func(s suite) bool { return matches(s.paths, file) }) ||
		slices.ContainsFunc(parts, func(p part) bool { return matches(p.paths, file) }) ||
		slices.ContainsFunc(readers, func(r reader) bool { return matches(r.paths, file) })
}

func (c change) everything() bool { return len(c.unknown) > 0 }

// has reports whether a changed file matches one of the patterns.
func (c change) has(patterns string) bool {
	return c.everything() || anyMatches(patterns, c.files)
}

func anyMatches(patterns string, files []string) bool {
	return slices.ContainsFunc(files, func(file string) bool { return matches(patterns, file) })
}

// affected returns the packages that have changed, or whose code or tests import one that has.
func (c change) affected() set {
	found := set{}
	for dir := range c.tree.Packages {
		if c.everything() || c.touched[dir] || c.compiled.meets(c.tree.testSources(dir)) {
			found[dir] = true
		}
	}
	return found
}

// rebuilds reports whether the change alters the code of one of the packages, or of what they import.
func (c change) rebuilds(dirs []string) bool {
	return c.everything() || c.compiled.meets(c.tree.sources(dirs...))
}

// triggers reports whether the change calls for a suite. Every suite depends on most of the product, so imports count
// only for test code, and the suite's paths say which parts of the product it tests.
func (c change) triggers(s suite) bool {
	if c.everything() || anyMatches(s.paths, c.shipped) {
		return true
	}
	product := c.tree.sources("cmd/hanse", "cmd/hanse-proxy")
	for own := range c.tree.named(s.packages) {
		if c.touched[own] {
			return true
		}
		for dir := range c.tree.testSources(own) {
			if c.compiled[dir] && !product[dir] {
				return true
			}
		}
	}
	return false
}
