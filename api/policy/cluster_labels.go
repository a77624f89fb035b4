package policy

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// isClusterLabel reports whether an entry in a rule's list of clusters is KEY=VALUE. No cluster has such a name, so a
// label that is not resolved matches none.
func isClusterLabel(entry string) bool { return strings.Contains(entry, "=") }

// HasClusterLabels reports whether some lists of clusters have a label among their entries.
func HasClusterLabels(lists ...[]string) bool {
	return slices.ContainsFunc(lists, func(list []string) bool { return slices.ContainsFunc(list, isClusterLabel) })
}

// SelectsCluster reports whether a rule's list has a cluster's name, one of its labels, or Any.
func SelectsCluster(list []string, c model.Cluster) bool {
	return matches(list, string(c.Name)) || slices.ContainsFunc(list, func(entry string) bool {
		key, value, _ := strings.Cut(entry, "=")
		return value != "" && c.Labels[key] == value
	})
}

// ResolveExports returns the rules with the names of the members that their labels select. Exports and the other
// functions that evaluate rules compare only names, so they need resolved rules.
func ResolveExports(rules []ExportRule, members []model.Cluster) []ExportRule {
	resolve := labelResolver(members)
	return mapRules(rules, func(r *ExportRule) {
		r.Spec.From = resolve(r.Spec.From)
		r.Spec.To = resolve(r.Spec.To)
	})
}

// ResolveImports is ResolveExports for import rules.
func ResolveImports(rules []ImportRule, members []model.Cluster) []ImportRule {
	resolve := labelResolver(members)
	return mapRules(rules, func(r *ImportRule) {
		r.Spec.From = resolve(r.Spec.From)
		r.Spec.To = resolve(r.Spec.To)
	})
}

func mapRules[R any](rules []R, change func(*R)) []R {
	out := slices.Clone(rules)
	for i := range out {
		change(&out[i])
	}
	return out
}

// labelResolver returns a function that appends the names of the selected members to a list with labels. The labels
// stay, because an empty list would mean all clusters to some readers. Equal lists share one result.
func labelResolver(members []model.Cluster) func([]string) []string {
	resolved := map[string][]string{}
	return func(list []string) []string {
		if !HasClusterLabels(list) {
			return list
		}
		key := strings.Join(list, ",")
		if resolved[key] == nil {
			names := slices.Clone(list)
			for _, c := range members {
				if !matches(list, string(c.Name)) && SelectsCluster(list, c) {
					names = append(names, string(c.Name))
				}
			}
			resolved[key] = names
		}
		return resolved[key]
	}
}
