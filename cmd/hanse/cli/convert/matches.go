package convert

import (
	"regexp"
	"slices"
	"strings"

	"github.com/hanse-mesh/hanse/api/policy"
)

// entry is one match of an Istio route, with the rule that its requests get.
type entry struct {
	*node
	match  policy.HTTPRouteMatch
	action policy.HTTPRouteRule
	// port is 0 for all ports.
	port int32
	// Every path that matches begins with stem; if open is set, every such path matches.
	stem string
	open bool
}

// matchesOf returns a route's matches, or an empty one for a route that takes everything.
func matchesOf(route *node) []*node {
	if list := route.get("match").items(); len(list) > 0 {
		return list
	}
	return []*node{{of: route.of, path: route.path}}
}

// expressible reports whether all conditions of a match were read. Without one of them, it would take requests that are not meant.
func expressible(match *node, lost Effect) bool {
	if !forSidecars(match.get("gateways")) {
		match.drop(Omitted, "applies only to gateways")
		return false
	}
	// A match is read again for each host.
	match.used = false
	rest := match.unread()
	for _, n := range rest {
		n.note(lost, "has no equivalent, so the whole match is left out and its requests go to later rules")
	}
	match.used = true
	return len(rest) == 0
}

func rewritesPrefix(route *node) bool {
	return route.get("rewrite", "uri").given() && slices.ContainsFunc(matchesOf(route), func(m *node) bool { return len(m.get("uri", "prefix").text()) > 1 })
}

// lossOf returns the effect of leaving out HTTP routes. Some keep requests from the service, or keep clients from setting a header.
func lossOf(routes ...*node) Effect {
	for _, n := range routes {
		changesHeaders := func(n *node) bool { return n.get("headers", "request").given() }
		destinations := n.get("route").items()
		if len(destinations) == 0 || n.get("fault", "abort").given() || slices.ContainsFunc(append(destinations, n), changesHeaders) {
			return Looser
		}
	}
	return Omitted
}

// entries translates a route. With segments, prefixes become PathPrefix matches instead of regular expressions.
func (r router) entries(route *node, segments bool) (out []entry) {
	action, lost := r.action(route), lossOf(route)
	for _, m := range matchesOf(route) {
		e := entry{node: m, action: action, port: m.get("port").integer()}
		e.readPath(segments)
		e.match.Method = m.get("method", "exact").text()
		e.match.Headers, e.match.QueryParams = mapped(m.get("headers").fields(), valueMatch), mapped(m.get("queryParams").fields(), valueMatch)
		for _, label := range filter([]*node{m.get("name"), m.get("statPrefix")}, (*node).given) {
			label.drop(Omitted, "matches have no names")
		}
		r.rewrite(&e, route.get("rewrite"))
		if err := r.invalid(policy.HTTPRouteRule{Matches: unlessZero(e.match)}); err != nil {
			m.drop(lost, "%v; its requests go to later rules", err)
		} else if expressible(m, lost) {
			out = append(out, e)
		}
	}
	return out
}

func (e *entry) setPath(kind, value string) {
	e.match.Path = &policy.HTTPPathMatch{Type: kind, Value: value}
}

func (e *entry) readPath(segments bool) {
	exact, prefix, expression := e.get("uri", "exact"), e.get("uri", "prefix"), e.get("uri", "regex")
	anyCase := e.get("ignoreUriCase").truth()
	switch {
	case expression.given():
		e.setPath(policy.MatchRegularExpression, expression.text())
		if compiled, err := regexp.Compile(strings.TrimPrefix(expression.text(), "^")); err == nil {
			e.stem, _ = compiled.LiteralPrefix()
		}
		return
	case exact.given():
		e.stem = exact.text()
		e.setPath(policy.MatchExact, e.stem)
	case prefix.text() == "" || prefix.text() == "/":
		e.open = true
		return
	case segments:
		e.stem = strings.TrimSuffix(prefix.text(), "/")
		e.setPath(policy.MatchPathPrefix, e.stem)
		prefix.note(Differs, "matches %s and the paths below it, because prefixes are rewritten by whole segments", e.stem)
	default:
		e.stem, e.open = prefix.text(), true
		e.setPath(policy.MatchRegularExpression, regexp.QuoteMeta(e.stem)+".*")
	}
	if anyCase {
		e.setPath(policy.MatchRegularExpression, "(?i)"+e.expression())
		e.stem, e.open = "", false
	}
}

func valueMatch(n *node) policy.HTTPValueMatch {
	m := policy.HTTPValueMatch{Name: n.name(), Type: policy.MatchRegularExpression}
	switch exact, expression := n.get("exact"), n.get("regex"); {
	case exact.text() != "":
		m.Type, m.Value = policy.MatchExact, exact.text()
	case exact.given():
		m.Value = "^$"
	case expression.given() && expression.text() != policy.Any:
		m.Value = expression.text()
	default:
		m.Value = regexp.QuoteMeta(n.get("prefix").text()) + ".*"
	}
	return m
}

// rewrite adds the filter for a route's rewrite. Istio replaces what the match covers: the prefix, or else the whole path.
func (r router) rewrite(e *entry, n *node) {
	f := policy.HTTPURLRewriteFilter{Hostname: n.get("authority").text()}
	switch uri := n.get("uri").text(); {
	case uri == "":
	case e.get("uri", "exact").given() || e.get("uri", "regex").given():
		f.Path = &policy.HTTPPathModifier{Type: policy.ReplaceFullPath, ReplaceFullPath: uri}
	default:
		f.Path = &policy.HTTPPathModifier{Type: policy.ReplacePrefixMatch, ReplacePrefixMatch: uri}
		if prefix := e.get("uri", "prefix").text(); strings.HasSuffix(uri, "/") != (prefix == "" || strings.HasSuffix(prefix, "/")) {
			n.get("uri").note(Differs, "exactly one slash separates it from the rest of the path")
		}
	}
	if block(f) != nil {
		e.action.Matches = unlessZero(e.match)
		r.addFilter(&e.action, n, Omitted, policy.HTTPRouteFilter{Type: policy.FilterRewrite, URLRewrite: &f})
		e.action.Matches = nil
	}
}
