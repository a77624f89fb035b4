package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// Outcome is the end of a check.
type Outcome string

// The outcomes.
const (
	Passed Outcome = "passed"
	Failed Outcome = "failed"
	// Untested means that something prevented the check, so the feature may be broken.
	Untested Outcome = "untested"
	// Skipped means that the settings rule the feature out.
	Skipped Outcome = "skipped"
)

// Result is the outcome of one check.
type Result struct {
	Check string `json:"check"`
	// From is a cluster, or a pod as CLUSTER/POOL. To is set for requests.
	From    string  `json:"from"`
	To      string  `json:"to,omitempty"`
	Outcome Outcome `json:"outcome"`
	// Code names the cause. It is stable: scripts may rely on it.
	Code    string `json:"code,omitempty"`
	Message string `json:"message,omitempty"`
	Remedy  string `json:"remedy,omitempty"`
}

// Report holds the results of a run.
type Report struct {
	Clusters []*Cluster `json:"clusters"`
	// Omitted are the federation's other members.
	Omitted []string `json:"omitted,omitempty"`
	// Relays has, for each member without an inbound address, the clusters through which it is reached.
	Relays  map[string][]model.ClusterName `json:"relays,omitempty"`
	Results []Result                       `json:"results"`
	// Leftovers is the reason why temporary objects remain, if any do.
	Leftovers string `json:"leftovers,omitempty"`
}

// Report returns the results. A check that has not run is untested.
func (r *Run) Report() Report {
	report := Report{Clusters: r.Clusters}
	for _, c := range r.Checks {
		if c.Ready(); c.Outcome == "" {
			c.Outcome, c.Message = Untested, "it has not run"
		}
		report.Results = append(report.Results, c.Result)
	}
	return report
}

// Count returns the number of checks with an outcome.
func (r Report) Count(o Outcome) int {
	return len(slices.DeleteFunc(slices.Clone(r.Results), func(result Result) bool { return result.Outcome != o }))
}

// Summary returns the numbers of all outcomes.
func (r Report) Summary() string {
	parts := []string{fmt.Sprintf("%d of %d checks passed", r.Count(Passed), len(r.Results))}
	for _, o := range []Outcome{Failed, Untested, Skipped} {
		if n := r.Count(o); n > 0 {
			parts = append(parts, fmt.Sprint(n, " ", o))
		}
	}
	return strings.Join(parts, ", ")
}

// Lines returns the report for people: the clusters, a line for each kind of check, and each cause once with its remedy.
func (r Report) Lines() (lines []string) {
	for _, c := range r.Clusters {
		for _, p := range c.Pools {
			lines = append(lines, fmt.Sprintf("%s/%s: %s", c.Name, p.Name, strings.TrimPrefix(fmt.Sprintf("%s, %s, nodes: %d", c.Platform, p.System, len(p.Nodes)), ", ")))
		}
		if via := r.Relays[c.Name]; len(via) > 0 {
			lines = append(lines, c.Name+": other clusters reach it through relays: "+model.FewNames(via))
		}
	}
	if len(r.Omitted) > 0 {
		lines = append(lines, "not tested, because they are not in --contexts: "+strings.Join(r.Omitted, ", "))
	}
	lines = append(lines, "")
	for _, group := range groupBy(r.Results, func(result Result) string { return result.Check }) {
		part := Report{Results: group}
		lines = append(lines, fmt.Sprintf("%s %s: %s", part.mark(), group[0].Check, strings.Replace(part.Summary(), " checks", "", 1)))
	}
	// Checks without a code lack only one that has failed.
	reasons := slices.DeleteFunc(slices.Clone(r.Results), func(result Result) bool { return result.Code == "" && result.Outcome != Skipped })
	for _, group := range groupBy(reasons, func(result Result) string { return cmp.Or(result.Code+result.Remedy, result.Message) }) {
		lines = append(append(lines, ""), describe(group)...)
	}
	return append(lines, "", r.Summary())
}

func (r Report) mark() string {
	switch {
	case r.Count(Failed) > 0:
		return "✗"
	case r.Count(Untested) > 0:
		return "?"
	case r.Count(Passed) == 0:
		return "·"
	default:
		return "✓"
	}
}

// describe returns the lines of results with one cause.
func describe(group []Result) []string {
	const few = 4
	first := group[0]
	if first.Outcome == Skipped {
		return []string{fmt.Sprintf("· skipped (%d): %s", len(group), first.Message)}
	}
	lines := []string{fmt.Sprintf("%s [%s]", Report{Results: group}.mark(), first.Code)}
	examples := groupBy(group, func(result Result) string { return result.Message })
	for _, alike := range examples[:min(few, len(examples))] {
		subject := strings.TrimSuffix(alike[0].Check+", "+alike[0].From+" → "+alike[0].To, " → ")
		if len(alike) > 1 {
			subject += fmt.Sprintf(" and %d more", len(alike)-1)
		}
		lines = append(lines, fmt.Sprintf("    %s: %s", subject, alike[0].Message))
	}
	if len(examples) > few {
		lines = append(lines, fmt.Sprintf("    and %d more; -o json lists all", len(examples)-few))
	}
	return append(lines, "    to do: "+first.Remedy)
}

// groupBy groups results by a key, in the order of first appearance.
func groupBy(results []Result, key func(Result) string) (groups [][]Result) {
	index := map[string]int{}
	for _, r := range results {
		at, known := index[key(r)]
		if !known {
			at, groups = len(groups), append(groups, nil)
			index[key(r)] = at
		}
		groups[at] = append(groups[at], r)
	}
	return groups
}
