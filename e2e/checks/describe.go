package checks

import (
	"cmp"
	"fmt"
	"strings"
)

// Help returns a line for each suite that the Makefile does not describe: its target, a tab and its description.
func Help() []string {
	var lines []string
	for _, s := range suites {
		if s.about != "" {
			lines = append(lines, s.target+"\t"+s.about)
		}
	}
	return lines
}

// Prerequisites returns the manual's table of what each suite needs.
func Prerequisites() string {
	table := "| Suite | Needs |\n|---|---|\n"
	for _, s := range suites {
		if s.needs != "" {
			table += fmt.Sprintf("| `%s` | %s |\n", s.command(""), s.needs)
		}
	}
	return table
}

// Triggers returns the manual's table of the suites that CI or "make test-long" runs, and of what calls for each.
func Triggers() string {
	table := "| Suite | After a change of | Stage of CI | `make test-long` |\n|---|---|---|---|\n"
	for _, s := range suites {
		if s.stage == "" && s.long == nil {
			continue
		}
		stage := s.stage
		if s.ci != "" {
			stage += ", in part"
		}
		long := "no"
		if s.long != nil {
			long = "yes"
		}
		paths := "its tests"
		if s.paths != "" {
			paths = "`" + strings.Join(strings.Fields(s.paths), "`, `") + "`"
		}
		table += fmt.Sprintf("| `%s` | %s | %s | %s |\n", s.command(""), paths, cmp.Or(stage, "none"), long)
	}
	return table
}
