//go:build e2e

package ingress

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// This file generates configurations of an Istio gateway, and evaluates requests as Istio's reference describes it. It shares no code with 'hanse convert'.

type object = map[string]any

// istio is one Gateway with its VirtualServices and AuthorizationPolicies.
type istio struct {
	servers  []istioServer
	services []virtualService
	policies []istioPolicy
}

type istioServer struct {
	port      int
	host      string
	redirects bool
}

type virtualService struct {
	host   string
	routes []istioRoute
	// delegates is set if the routes are in another VirtualService.
	delegates bool
}

// istioRoute has one match, whose zero fields match everything. It redirects if backend is 0.
type istioRoute struct {
	kind, path, method, user string
	anyCase                  bool
	port, backend            int
	rewrite, authority       string
	// notUser is a prefix in withoutHeaders, or * for any value.
	notUser, scheme string
}

// istioPolicy has one rule, whose zero fields match everything.
type istioPolicy struct{ action, path, notPath, method, host, user string }

type istioRequest struct {
	port                     int
	method, host, path, user string
}

func pick[T any](r *rand.Rand, of ...T) T { return of[r.IntN(len(of))] }

func generateIstio(r *rand.Rand, ports []int) (c istio) {
	host := func() string { return pick(r, "*", "*", "*.example", "a.example", "a.example", "b.example") }
	for _, port := range append(slices.Clone(ports), ports[0]) {
		c.servers = append(c.servers, istioServer{port, host(), r.IntN(6) == 0})
	}
	for range pick(r, 1, 1, 2) {
		s := virtualService{host: host(), delegates: r.IntN(3) == 0}
		for range 1 + r.IntN(6) {
			s.routes = append(s.routes, generateRoute(r, ports))
		}
		c.services = append(c.services, s)
	}
	// withoutHeaders is not converted for a host that VirtualServices share.
	if len(c.services) == 1 {
		for i := range c.services[0].routes {
			c.services[0].routes[i].notUser = pick(r, "", "", "y", "*")
		}
	}
	for range r.IntN(3) {
		c.policies = append(c.policies, istioPolicy{
			pick(r, "ALLOW", "DENY", "DENY"), pick(r, "", "/a", "/a*", "/a/*", "*/b"), pick(r, "", "", "/a/b", "/ab*"), pick(r, "", "", "GET"), pick(r, "", "", "a.example", "*.example"), pick(r, "", "x", "y*"),
		})
	}
	return c
}

func generateRoute(r *rand.Rand, ports []int) istioRoute {
	route := istioRoute{
		kind: pick(r, "", "exact", "prefix", "prefix", "regex"), method: pick(r, "", "", "PUT"), user: pick(r, "", "", "x"), port: pick(r, 0, 0, 0, ports[1]), backend: pick(r, 0, 81, 81, 82, 82, 83, 83),
	}
	route.method = pick(r, route.method, route.method, route.method, "GET|HEAD")
	route.scheme = pick(r, "", "", "", "", "http", "https")
	if route.kind != "" {
		route.path, route.anyCase = pick(r, "/", "/a", "/a/", "/ab", "/a/b", "/b"), route.kind != "regex" && r.IntN(5) == 0
	}
	if route.kind == "regex" {
		route.path += pick(r, ".*", "[ab]+", "|/b")
	}
	if route.backend != 0 {
		route.rewrite, route.authority = pick(r, "", "", "/", "/v1", "/v1/"), pick(r, "", "", "", "inner.example", "inner.example:8080")
	}
	return route
}

// given returns an object without its zero values.
func given(o object) object {
	for name, value := range o {
		if text, _ := json.Marshal(value); slices.Contains([]string{`""`, `[""]`, "0", "false", "{}", "[{}]"}, string(text)) {
			delete(o, name)
		}
	}
	return o
}

func (r istioRoute) manifest() object {
	match := given(object{
		"uri": given(object{r.kind: r.path}), "ignoreUriCase": r.anyCase, "port": r.port, "method": given(object{"exact": r.method}), "headers": given(object{"user": given(object{"exact": r.user})}),
	})
	if strings.Contains(r.method, "|") {
		match["method"] = object{"regex": r.method}
	}
	if r.scheme != "" {
		match["scheme"] = object{"exact": r.scheme}
	}
	if r.notUser != "" {
		match["withoutHeaders"] = object{"user": given(object{"prefix": strings.Trim(r.notUser, "*")})}
	}
	out := given(object{"match": []object{match}, "rewrite": given(object{"uri": r.rewrite, "authority": r.authority})})
	if r.backend == 0 {
		out["redirect"] = object{"uri": "/moved", "redirectCode": 302}
	} else {
		out["route"] = []object{{"destination": object{"host": "echo", "port": object{"number": r.backend}}}}
	}
	return out
}

func (p istioPolicy) manifest() object {
	operation := given(object{"paths": []string{p.path}, "notPaths": []string{p.notPath}, "methods": []string{p.method}, "hosts": []string{p.host}})
	rule := given(object{"to": []object{given(object{"operation": operation})}})
	if p.user != "" {
		rule["when"] = []object{{"key": "request.headers[user]", "values": []string{p.user}}}
	}
	return object{"selector": object{"matchLabels": object{"istio": "ingressgateway"}}, "action": p.action, "rules": []object{rule}}
}

// String returns the manifests.
func (c istio) String() (out string) {
	add := func(kind, name string, spec object) {
		text, _ := json.Marshal(object{"apiVersion": "networking.istio.io/v1", "kind": kind, "metadata": object{"name": name}, "spec": spec})
		out += "---\n" + string(text) + "\n"
	}
	var servers []object
	for _, s := range c.servers {
		servers = append(servers, given(object{"port": object{"number": s.port, "protocol": "HTTP"}, "hosts": []string{s.host}, "tls": given(object{"httpsRedirect": s.redirects})}))
	}
	add("Gateway", "istio", object{"selector": object{"istio": "ingressgateway"}, "servers": servers})
	for i, s := range c.services {
		var routes []object
		for _, r := range s.routes {
			routes = append(routes, r.manifest())
		}
		if s.delegates {
			add("VirtualService", fmt.Sprint("d", i), object{"http": routes})
			routes = []object{{"delegate": object{"name": fmt.Sprint("d", i)}}}
		}
		add("VirtualService", fmt.Sprint("v", i), object{"hosts": []string{s.host}, "gateways": []string{"istio"}, "http": routes})
	}
	for i, p := range c.policies {
		add("AuthorizationPolicy", fmt.Sprint("p", i), p.manifest())
	}
	return out
}

// like reports whether a value matches a pattern with a star at either end.
func like(pattern, value string) bool {
	if suffix, ok := strings.CutPrefix(pattern, "*"); ok {
		return strings.HasSuffix(value, suffix)
	}
	prefix, ok := strings.CutSuffix(pattern, "*")
	return pattern == value || ok && strings.HasPrefix(value, prefix)
}

func (c istio) allows(q istioRequest) bool {
	closed, allowed := false, false
	for _, p := range c.policies {
		matches := like(cmp.Or(p.path, "*"), q.path) && (p.notPath == "" || !like(p.notPath, q.path)) && like(cmp.Or(p.method, "*"), q.method) &&
			like(cmp.Or(p.host, "*"), q.host) && like(cmp.Or(p.user, "*"), q.user)
		if p.action == "DENY" && matches {
			return false
		}
		closed, allowed = closed || p.action == "ALLOW", allowed || p.action == "ALLOW" && matches
	}
	return allowed || !closed
}

// virtualHost returns the routes of the most specific host for a request, and whether that redirects to HTTPS.
func (c istio) virtualHost(q istioRequest) (routes []istioRoute, redirects bool) {
	var last []istioRoute
	for _, host := range []string{q.host, "*" + q.host[strings.Index(q.host, "."):], "*"} {
		for _, s := range c.servers {
			redirects = redirects || s.port == q.port && s.redirects && s.host == host
			for _, v := range c.services {
				if s.port == q.port && (s.host == host && like(v.host, host) || v.host == host && like(s.host, host)) {
					own, rest := v.at(q.port)
					routes, last, redirects = append(routes, own...), append(last, rest...), redirects || s.redirects && len(own)+len(rest) > 0
				}
			}
		}
		if redirects || len(routes)+len(last) > 0 {
			break
		}
	}
	return append(routes, last...), redirects
}

// at returns the routes for a port up to the first that takes everything. That one is apart, because it follows those of other VirtualServices.
func (v virtualService) at(port int) (routes, last []istioRoute) {
	for _, r := range v.routes {
		switch {
		case cmp.Or(r.port, port) != port:
		case r.method+r.user+r.notUser+r.scheme == "" && (r.kind == "" || r.kind == "prefix" && r.path == "/"):
			return routes, []istioRoute{r}
		default:
			routes = append(routes, r)
		}
	}
	return routes, nil
}

// rest returns the part of a request's path that a rewrite keeps; false if the route does not match.
func (r istioRoute) rest(q istioRequest) (string, bool) {
	path := q.path
	if r.anyCase {
		path = strings.ToLower(path)
	}
	switch {
	case r.scheme == "https", r.notUser != "" && q.user != "" && like(strings.Trim(r.notUser, "*")+"*", q.user):
		return "", false
	case !strings.Contains(cmp.Or(r.method, q.method), q.method), cmp.Or(r.user, q.user) != q.user:
		return "", false
	case r.kind == "exact":
		return "", path == r.path
	case r.kind == "regex":
		return "", regexp.MustCompile("^(?:" + r.path + ")$").MatchString(path)
	}
	prefix := cmp.Or(r.path, "/")
	return q.path[min(len(path), len(prefix)):], strings.HasPrefix(path, prefix)
}

// evaluate returns a response's status, and for 200 the backend's port with the host and path that it gets.
func (c istio) evaluate(q istioRequest) string {
	routes, redirects := c.virtualHost(q)
	if !c.allows(q) {
		return "403"
	} else if redirects {
		return "301"
	}
	for _, r := range routes {
		switch rest, matches := r.rest(q); {
		case !matches:
		case r.backend == 0:
			return "302"
		case r.rewrite == "":
			return fmt.Sprint("200 ", r.backend, " ", cmp.Or(r.authority, q.host), " ", q.path)
		default:
			return fmt.Sprint("200 ", r.backend, " ", cmp.Or(r.authority, q.host), " ", r.rewrite, rest)
		}
	}
	return "404"
}
