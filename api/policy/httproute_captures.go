package policy

import (
	"regexp"
	"slices"
)

// groupReference matches \1 to \9 in a rewritten path. A path cannot contain a backslash, so this extension of Gateway API needs no field and no CRD.
var groupReference = regexp.MustCompile(`\\([1-9])`)

// lastGroup returns the highest capture group that the modifier, which may be nil, refers to; 0 for none.
func (m *HTTPPathModifier) lastGroup() (last int) {
	if m != nil {
		for _, reference := range groupReference.FindAllString(m.ReplaceFullPath, -1) {
			last = max(last, int(reference[1]-'0'))
		}
	}
	return last
}

// Replaced returns the regular expression for the path that ReplaceFullPath replaces in the requests of a match.
func (m *HTTPPathModifier) Replaced(match HTTPRouteMatch) string {
	if kind, path := match.PathMatch(); m.lastGroup() > 0 && kind == MatchRegularExpression {
		return "^(?:" + path + ")$"
	}
	return "^/.*$"
}

func (r HTTPRouteRule) checkGroups(c *checker) {
	for i, f := range r.Filters {
		last := f.path().lastGroup()
		lacks := func(m HTTPRouteMatch) bool {
			expression, err := regexp.Compile(f.path().Replaced(m))
			return err != nil || expression.NumSubexp() < last
		}
		c.failIf(last > 0 && (f.URLRewrite == nil || len(r.Matches) == 0 || slices.ContainsFunc(r.Matches, lacks)),
			`.filters[%d]: \%d requires type %s, and in every match a path of type %s with that many groups`, i, last, FilterRewrite, MatchRegularExpression)
	}
}

// fullPath returns the result of ReplaceFullPath for a path of a match.
func (m *HTTPPathModifier) fullPath(match HTTPRouteMatch, path string) string {
	var groups []string
	if expression, err := regexp.Compile(m.Replaced(match)); err == nil {
		groups = expression.FindStringSubmatch(path)
	}
	return groupReference.ReplaceAllStringFunc(m.ReplaceFullPath, func(reference string) string {
		if n := int(reference[1] - '0'); n < len(groups) {
			return groups[n]
		}
		return reference
	})
}
