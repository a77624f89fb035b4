package convert

import (
	"cmp"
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
	// guards is set if the route keeps requests from a service, or clients from setting a header.
	guards bool
	// table is nil for the routes of a service.
	table *routeTable
}

// takesAll reports whether Istio regards the entry as the last one of its host.
func (e entry) takesAll() bool {
	rest := e.match
	rest.Path = nil
	return unlessZero(rest) == nil && (e.open && e.prefix() == "/" || e.expression() == ".*")
}

// matchesOf returns a route's matches, or an empty one for a route that takes everything.
func matchesOf(route *node) []*node {
	if list := route.get("match").items(); len(list) > 0 {
		return list
	}
	return []*node{{of: route.of, path: route.path}}
}

// expressible reports whether all conditions of a match were read. Without one of them, it would take requests that are not meant.
func (r router) expressible(match *node, lost Effect) bool {
	// A match is read again for each parent.
	r.applied[match], match.used = true, false
	rest := match.unread()
	for _, n := range rest {
		n.note(lost, "has no equivalent, so the whole match is left out and its requests go to later rules")
	}
	match.used = true
	return len(rest) == 0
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
	return Broken
}

// entries translates a route.
func (r router) entries(route *node) (out []entry) {
	matches := filter(matchesOf(route), r.takes)
	if len(matches) == 0 {
		return nil
	}
	r.applied[route] = true
	action, lost := r.action(route), lossOf(route)
	for _, m := range matches {
		e := entry{node: m, action: action, port: m.get("port").integer(), guards: lost == Looser}
		e.readPath(route.get("rewrite", "uri").text())
		e.match.Method = m.get("method", "exact").text()
		e.match.Headers, e.match.QueryParams = mapped(m.get("headers").fields(), valueMatch), mapped(m.get("queryParams").fields(), valueMatch)
		if authority := m.get("authority"); authority.given() {
			host := valueMatch(authority)
			host.Name = "host"
			e.match.Headers = append(e.match.Headers, host)
		}
		for _, label := range filter([]*node{m.get("name"), m.get("statPrefix")}, (*node).given) {
			label.drop(Omitted, "matches have no names")
		}
		r.rewrite(&e, route.get("rewrite"))
		if err := r.invalid(policy.HTTPRouteRule{Matches: unlessZero(e.match)}); err != nil {
			r.applied[m] = true
			m.drop(lost, "%v; its requests go to later rules", err)
		} else if r.expressible(m, lost) {
			out = append(out, e)
		}
	}
	return out
}

func (e *entry) setPath(kind, value string) {
	e.match.Path = &policy.HTTPPathMatch{Type: kind, Value: value}
}

// readPath sets the path match. Istio's prefixes are not whole segments, so they become expressions, with a group for the rest if the prefix is rewritten.
func (e *entry) readPath(rewrite string) {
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
	case e.rewritesPrefix(rewrite):
		e.stem, e.open = e.prefix(), true
		e.setPath(policy.MatchRegularExpression, regexp.QuoteMeta(e.stem)+"(.*)")
	case e.prefix() == "/":
		e.open = true
		return
	default:
		e.stem, e.open = prefix.text(), true
		e.setPath(policy.MatchRegularExpression, regexp.QuoteMeta(e.stem)+".*")
	}
	if anyCase {
		e.setPath(policy.MatchRegularExpression, "(?i)"+e.expression())
		e.stem, e.open = "", false
	}
}

func (e entry) prefix() string { return cmp.Or(e.get("uri", "prefix").text(), "/") }

// rewritesPrefix reports whether a match is one of a prefix, and a rewrite changes that.
func (e entry) rewritesPrefix(to string) bool {
	return to != "" && !e.get("uri", "exact").given() && !e.get("uri", "regex").given() && (to != e.prefix() || e.get("ignoreUriCase").truth())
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
	if path := e.rewrittenPath(n); path != "" {
		f.Path = &policy.HTTPPathModifier{Type: policy.ReplaceFullPath, ReplaceFullPath: path}
		if f.Path.Substitution(e.match) != path {
			n.note(Differs, "$ and a digit insert a capture group")
		}
	}
	if host := f.Hostname; strings.Contains(host, ":") {
		f.Hostname = ""
		r.try(&e.action, n.get("authority"), Broken, func(to *policy.HTTPRouteRule) { setHost(to, host) })
	}
	if block(f) != nil {
		e.action.Matches = unlessZero(e.match)
		r.addFilter(&e.action, n, Broken, policy.HTTPRouteFilter{Type: policy.FilterRewrite, URLRewrite: &f})
		e.action.Matches = nil
	}
}

// rewrittenPath returns the ReplaceFullPath for a rewrite; empty if the path stays.
// It may add a group to the match.
func (e *entry) rewrittenPath(n *node) string {
	uri, byExpression, own := n.get("uri").text(), n.get("uriRegexRewrite"), e.get("uri", "regex")
	bare := func(n *node) string { return strings.TrimSuffix(strings.TrimPrefix(n.text(), "^"), "$") }
	switch {
	case byExpression.given() && own.given() && bare(own) == bare(byExpression.get("match")):
		return byExpression.get("rewrite").text()
	case byExpression.given() && e.open && bare(byExpression.get("match")) == regexp.QuoteMeta(e.prefix())+"(.*)":
		e.setPath(policy.MatchRegularExpression, bare(byExpression.get("match")))
		return byExpression.get("rewrite").text()
	case byExpression.given():
		byExpression.drop(Broken, "is converted only if its match is the route's uri.regex, or its prefix and (.*)")
	case e.rewritesPrefix(uri):
		return uri + `\1`
	case e.get("uri", "exact").given() || own.given():
		return uri
	}
	return ""
}

// setHost rewrites the host by a header modifier, which unlike a URLRewrite takes a port.
func setHost(rule *policy.HTTPRouteRule, host string) {
	var changes policy.HTTPHeaderFilter
	if f := rule.Filter(policy.FilterRequestHeaders); f != nil {
		changes = *f.RequestHeaderModifier
	}
	changes.Set = append(slices.Clip(changes.Set), policy.HTTPHeader{Name: "host", Value: host})
	others := filter(rule.Filters, func(f policy.HTTPRouteFilter) bool { return f.Type != policy.FilterRequestHeaders })
	rule.Filters = append(others, policy.HTTPRouteFilter{Type: policy.FilterRequestHeaders, RequestHeaderModifier: &changes})
}
