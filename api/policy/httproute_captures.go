package policy

import (
	"regexp"
	"slices"
)

// groupReference matches \1 to \9 in a rewritten path. A path cannot contain a backslash, so this extension of Gateway API needs no field and no CRD.
var groupReference = regexp.MustCompile(`\\([1-9])`)

// dollarReference matches nginx's spelling of a groupReference. A path can contain it, so it is one only if the match has that group.
var dollarReference = regexp.MustCompile(`\$[1-9]`)

// lastGroup returns the highest capture group that the modifier, which may be nil, refers to with a backslash; 0 for none.
func (m *HTTPPathModifier) lastGroup() (last int) {
	if m != nil {
		for _, reference := range groupReference.FindAllString(m.ReplaceFullPath, -1) {
			last = max(last, int(reference[1]-'0'))
		}
	}
	return last
}

func anchored(expression string) string { return "^(?:" + expression + ")$" }

// groups returns the number of capture groups in the path.
func (m HTTPRouteMatch) groups() int {
	if kind, path := m.PathMatch(); kind == MatchRegularExpression {
		if expression, err := regexp.Compile(anchored(path)); err == nil {
			return expression.NumSubexp()
		}
	}
	return 0
}

// Substitution returns ReplaceFullPath for the requests of a match, with a backslash in every reference to a group.
func (m *HTTPPathModifier) Substitution(match HTTPRouteMatch) string {
	return dollarReference.ReplaceAllStringFunc(m.ReplaceFullPath, func(reference string) string {
		if int(reference[1]-'0') > match.groups() {
			return reference
		}
		return `\` + reference[1:]
	})
}

// Replaced returns the regular expression for the path that ReplaceFullPath replaces in the requests of a match.
func (m *HTTPPathModifier) Replaced(match HTTPRouteMatch) string {
	if kind, path := match.PathMatch(); kind == MatchRegularExpression && groupReference.MatchString(m.Substitution(match)) {
		return anchored(path)
	}
	return "^/.*$"
}

func (r HTTPRouteRule) checkGroups(c *checker) {
	for i, f := range r.Filters {
		last := f.path().lastGroup()
		lacks := func(m HTTPRouteMatch) bool { return m.groups() < last }
		c.failIf(last > 0 && (f.URLRewrite == nil || len(r.Matches) == 0 || slices.ContainsFunc(r.Matches, lacks)),
			`.filters[%d]: \%d requires type %s, and in every match a path of type %s with that many groups`, i, last, FilterRewrite, MatchRegularExpression)
		literal := func(m HTTPRouteMatch) bool { return dollarReference.MatchString(f.path().Substitution(m)) }
		c.warnIf(f.hasDollar() && (f.URLRewrite == nil || len(r.Matches) == 0 || slices.ContainsFunc(r.Matches, literal)),
			".filters[%d]: $ and its digit stay in the path: a capture group requires type %s, and a path of type %s with that group", i, FilterRewrite, MatchRegularExpression)
	}
}

func (f HTTPRouteFilter) hasDollar() bool {
	return f.path() != nil && dollarReference.MatchString(f.path().ReplaceFullPath)
}

// fullPath returns the result of ReplaceFullPath for a path of a match.
func (m *HTTPPathModifier) fullPath(match HTTPRouteMatch, path string) string {
	var groups []string
	if expression, err := regexp.Compile(m.Replaced(match)); err == nil {
		groups = expression.FindStringSubmatch(path)
	}
	return groupReference.ReplaceAllStringFunc(m.Substitution(match), func(reference string) string {
		if n := int(reference[1] - '0'); n < len(groups) {
			return groups[n]
		}
		return reference
	})
}
