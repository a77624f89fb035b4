package checks

import (
	"fmt"
	"slices"
	"strings"
)

// Plan is what "make check" does about a change.
type Plan struct {
	// Commands are in the order in which they run, the cheapest first.
	Commands []string
	// Notes say what is left out, and why everything is selected if it is.
	Notes []string
}

// Select returns the plan for the changed files, whose paths start at the repository's root.
func Select(tree Tree, files []string) Plan {
	var p Plan
	c := newChange(tree, files)
	if c.everything() {
		p.note("Everything is selected, because no row in e2e/checks knows", c.unknown)
	}
	affected := c.affected()
	p.addVerify(c, affected)
	p.addTests(c, affected)
	p.addRace(c, affected)
	p.addSuites(c)
	return p
}

func (p *Plan) add(format string, arguments ...any) {
	p.Commands = append(p.Commands, fmt.Sprintf(format, arguments...))
}

// note adds a note with a list, unless that is empty.
func (p *Plan) note(heading string, list []string) {
	if len(list) > 0 {
		p.Notes = append(p.Notes, heading+": "+strings.Join(list, ", "))
	}
}

func (p *Plan) addVerify(c change, affected set) {
	var chosen, omitted []string
	for _, part := range parts {
		if c.has(part.paths) || c.rebuilds(c.tree.named(part.programs).sorted()) {
			chosen = append(chosen, part.name)
		} else {
			omitted = append(omitted, part.name)
		}
	}
	p.note("Left out of make verify", omitted)
	switch {
	case chosen == nil:
	case c.has(linters) || len(affected) == 0:
		p.add("make verify PARTS='%s'", strings.Join(chosen, " "))
	default:
		p.add("make verify PARTS='%s' PACKAGES='%s'", strings.Join(chosen, " "), relative(affected.sorted()))
	}
}

func (p *Plan) addTests(c change, affected set) {
	whole := set{}
	all := 0
	for dir, pkg := range c.tree.Packages {
		if !pkg.Tested {
			continue
		}
		all++
		reads := func(r reader) bool { return r.dir == dir && r.filter == "" && c.has(r.paths) }
		if affected[dir] || slices.ContainsFunc(readers, reads) {
			whole[dir] = true
		}
	}
	for _, r := range readers {
		if r.filter != "" && !whole[r.dir] && c.has(r.paths) {
			p.add("deploy/scripts/test.sh -run '%s' ./%s", r.filter, r.dir)
		}
	}
	if len(whole) > 0 {
		p.add("make test PACKAGES='%s'", relative(whole.sorted()))
		p.add("make test-scenarios PACKAGES='%s'", relative(whole.sorted()))
	}
	if len(whole) < all {
		p.Notes = append(p.Notes, fmt.Sprintf("Left out of make test: %d of %d packages", all-len(whole), all))
	}
}

func (p *Plan) addRace(c change, affected set) {
	all := c.tree.Raced()
	raced := slices.DeleteFunc(slices.Clone(all), func(dir string) bool { return !affected[dir] })
	if len(raced) > 0 {
		p.add("make race JOBS=4 SHORT=1 PACKAGES='%s'", relative(raced))
	}
	if omitted := len(all) - len(raced); omitted > 0 {
		p.Notes = append(p.Notes, fmt.Sprintf("Left out of make race: %d of %d packages", omitted, len(all)))
	}
}

func (p *Plan) addSuites(c change) {
	var omitted, long []string
	if c.everything() || slices.ContainsFunc(c.tree.CLI, func(dir string) bool { return c.compiled[dir] }) {
		p.add("make cross")
	} else {
		omitted = append(omitted, "cross")
	}
	for _, stage := range stages {
		for _, s := range suites {
			switch {
			case s.stage != stage:
			case c.triggers(s):
				p.add("%s", s.command(s.ci))
			default:
				omitted = append(omitted, s.target)
			}
		}
	}
	for _, s := range suites {
		// A suite that CI runs in full is among the commands.
		inFull := s.stage != "" && s.ci == ""
		if s.long != nil && !inFull && c.triggers(s) {
			long = append(long, s.target)
		}
	}
	p.note("Left out of CI's other targets", omitted)
	p.note("The change also calls for these long targets, which do not run here in full", long)
}
