package policy

import (
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/model"
)

// ExportSet finds, among many export rules, those that are about a namespace. It is immutable, and the zero value has no rules.
type ExportSet struct {
	// named are the rules by the namespaces that they name, open those that are about all.
	named map[string][]ExportRule
	open  []ExportRule
	// scopes are listed under each name of their rules' To, Any too.
	scopes map[string][]*scope
}

// scope is the union of the rules that have the same From and To.
type scope struct {
	from       []string
	namespaces map[string]bool
}

// NewExportSet prepares rules.
func NewExportSet(rules []ExportRule) ExportSet {
	s := ExportSet{named: map[string][]ExportRule{}, scopes: map[string][]*scope{}}
	scopes := map[string]*scope{}
	for _, r := range rules {
		if slices.Contains(r.Spec.Namespaces, Any) {
			s.open = append(s.open, r)
		} else {
			for _, namespace := range distinct(r.Spec.Namespaces) {
				s.named[namespace] = append(s.named[namespace], r)
			}
		}
		key := strings.Join(r.Spec.From, ",") + ">" + strings.Join(r.Spec.To, ",")
		if scopes[key] == nil {
			scopes[key] = &scope{from: r.Spec.From, namespaces: map[string]bool{}}
			for _, importer := range r.Spec.To {
				s.scopes[importer] = append(s.scopes[importer], scopes[key])
			}
		}
		for _, namespace := range r.Spec.Namespaces {
			scopes[key].namespaces[namespace] = true
		}
	}
	return s
}

// distinct returns the names sorted, each once.
func distinct(names []string) []string {
	out := slices.Clone(names)
	slices.Sort(out)
	return slices.Compact(out)
}

// About returns the rules that are about a namespace. Whoever asks Exports or Exported of a service there needs no others.
func (s ExportSet) About(namespace string) []ExportRule {
	named := s.named[namespace]
	switch {
	case len(named) == 0:
		return s.open
	case len(s.open) == 0:
		return named
	}
	return slices.Concat(named, s.open)
}

// Anything is ExportsAnything for the rules of the set. A node asks it for every pair of clusters when a rule changes, so its cost must not grow with the
// number of namespaces, nor with the rules for other importers.
func (s ExportSet) Anything(origin model.Cluster, importer model.ClusterName) bool {
	opens := func(c *scope) bool { return c.opens(origin) }
	return origin.Name != importer && (slices.ContainsFunc(s.scopes[Any], opens) || slices.ContainsFunc(s.scopes[string(importer)], opens))
}

// opens reports whether the scope has a namespace that the origin may export.
func (c *scope) opens(origin model.Cluster) bool {
	return len(c.namespaces) > 0 && matches(c.from, string(origin.Name)) && slices.ContainsFunc(origin.ExportNamespaces, func(allowed string) bool {
		return allowed == Any || c.namespaces[Any] || c.namespaces[allowed]
	})
}
