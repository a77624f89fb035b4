package upgrade

import (
	"regexp"
	"strings"
)

var (
	typeLine   = regexp.MustCompile(`^# TYPE (hanse_\w+) (\w+)$`)
	sampleLine = regexp.MustCompile(`^(hanse_\w+)\{(.*)\} `)
	label      = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

// metrics reads what of a page of metrics dashboards rely on: names, types and labels.
func metrics(page string) any {
	found := map[string]any{}
	for line := range strings.Lines(page) {
		line = strings.TrimSpace(line)
		if m := typeLine.FindStringSubmatch(line); m != nil {
			found[m[1]] = map[string]any{"type": m[2]}
		} else if m := sampleLine.FindStringSubmatch(line); m != nil {
			metric, ok := found[m[1]].(map[string]any)
			if !ok {
				continue
			}
			for _, l := range label.FindAllStringSubmatch(m[2], -1) {
				metric["label "+l[1]] = true
			}
		}
	}
	// This metric has series only while a problem lasts. The findings of 'hanse check' are compared instead.
	delete(found, "hanse_reported_problems")
	return found
}
