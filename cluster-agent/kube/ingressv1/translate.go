// Package ingressv1 owns the translation of Kubernetes' Ingress objects, with ingress-nginx's annotations, to the listeners and routes of a Gateway.
package ingressv1

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/utils/ptr"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/capture"
)

// HTTPSPort is the port of the listeners for spec.tls.
const HTTPSPort = 443

const httpPort = 80

// Served is an Ingress with its translation.
type Served struct {
	*networkingv1.Ingress
	// Spec is that of the Ingress, with rules for the aliases of its hosts.
	Spec networkingv1.IngressSpec
	// Routes has one route for each host, and one for the default backend.
	Routes []*policy.RouteObject
	// Reasons say why its requests fail; empty if they do not. Warnings are about what has no effect.
	Reasons, Warnings []string
	// Failures are those of the Warnings that make some requests fail.
	Failures []string
	// Weakenings are those of the Warnings about a protection that is lost.
	Weakenings []string
	// Unknown are further warnings, about annotations that ingress-nginx does not have either.
	Unknown []string
	// Ignored has the names of the annotations that have no effect, and deserve no Event.
	Ignored []string
	// Differences are those from ingress-nginx that deserve no Event, because Kubernetes specifies Hanse's behavior.
	Differences []string
	// ClosedHosts has the reasons why the requests for single hosts fail.
	ClosedHosts map[string]string
	// Denied is set if the Gateway allows none of its hosts.
	Denied bool
	// Shared is set if another controller serves it too, and writes its status.
	Shared    bool
	Passwords Passwords

	config Config
	// www has the redirect of each host that from-to-www-redirect adds.
	www map[string]*redirect
	// hosts are those of its rules that the Gateway allows.
	hosts []string
	// roots is the content of the ConfigMap for auth-tls-secret.
	roots string
	annotations
}

// Translation is the Ingresses of one Gateway.
type Translation struct {
	Gateway model.ServiceKey
	// Declared are the listeners of the Gateway and its ListenerSets that receive traffic.
	Declared []*policy.ListenerObject
	// Frontend has the ClientCA, ClientOptional and Invalid that the Gateway's spec.tls.frontend gives port 443.
	Frontend policy.ListenerObject
	// Roots returns the PEM certificates in a ConfigMap. The error continues a sentence about it.
	Roots func(model.ServiceKey) (string, error)
	// ConfigMap is the same for the data of a ConfigMap.
	ConfigMap func(model.ServiceKey) (map[string]string, error)
	// Classes has the IngressClass through which the Gateway serves each result of ClassOf.
	Classes map[string]*networkingv1.IngressClass
	// Compare asks for Served.Differences, which cost a scan of a host's paths for each path.
	Compare bool

	// Listeners has one for each host with a certificate.
	Listeners []policy.ListenerObject
	Served    []*Served
	// secure has the Ingresses that ask for TLS at each host.
	secure  map[string][]*Served
	servers map[string]server
	// certified has the namespaces whose Secret would serve each host if no other namespace had one.
	certified map[string][]string
}

// Set returns the ListenerSet that stands for the Ingresses of the Gateway. No object can have its name.
func (t *Translation) Set() model.ServiceKey {
	return model.ServiceKey{Namespace: t.Gateway.Namespace, Name: "ingresses:" + t.Gateway.Name}
}

// Translate takes the Ingresses in the order of OldestFirst.
func (t *Translation) Translate(ingresses []*networkingv1.Ingress) {
	t.secure = map[string][]*Served{}
	t.servers = map[string]server{}
	t.certified = map[string][]string{}
	routed := map[string]bool{}
	declared := map[string][]*Served{}
	for _, in := range ingresses {
		s := &Served{Ingress: in, Spec: in.Spec, ClosedHosts: map[string]string{}}
		t.Served = append(t.Served, s)
		t.readAnnotations(s)
		for _, host := range s.ruleHosts() {
			if len(t.attachments(s, host)) > 0 {
				routed[host] = true
				declared[host] = append(declared[host], s)
			}
		}
	}
	for _, s := range t.Served {
		t.addAliases(s, routed, declared)
	}
	var active, canaries []*Served
	for _, s := range t.Served {
		s.addWWW(routed)
		t.admit(s)
		switch {
		case s.Denied:
			s.Reasons = nil // It gets no requests that could fail.
		case s.canary != nil:
			canaries = append(canaries, s)
		default:
			active = append(active, s)
			for _, l := range s.locations() {
				t.servers[l.host] = append(t.servers[l.host], l)
			}
		}
	}
	for _, s := range canaries {
		t.attachCanary(s)
	}
	t.addListeners(active)
	for _, s := range active {
		for _, host := range s.hosts {
			o := t.route(s, host)
			s.Routes = append(s.Routes, o)
			t.addRules(s, o, host)
		}
	}
}

func (s *Served) warn(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(s.Warnings, text) {
		s.Warnings = append(s.Warnings, text)
	}
}

func (s *Served) fail(format string, args ...any) {
	s.warn(format, args...)
	s.Failures = append(s.Failures, fmt.Sprintf(format, args...))
}

func (s *Served) weaken(format string, args ...any) {
	s.warn(format, args...)
	s.Weakenings = append(s.Weakenings, fmt.Sprintf(format, args...))
}

func (s *Served) close(format string, args ...any) {
	s.Reasons = append(s.Reasons, fmt.Sprintf(format, args...))
}

// Closed returns the first reason why the requests of the Ingress fail; empty if they do not.
func (s *Served) Closed() string { return cmp.Or(s.Reasons...) }

// closeHost closes one host. A reason that depends on other Ingresses must not close the hosts that they do not share.
func (s *Served) closeHost(host, reason string) {
	s.ClosedHosts[host] = cmp.Or(s.ClosedHosts[host], reason)
}

// closedAt returns the reason why the requests for a host fail; empty if they do not.
func (s *Served) closedAt(host string) string { return cmp.Or(s.Closed(), s.ClosedHosts[host]) }

func (s *Served) ruleHosts() (out []string) {
	for _, rule := range s.Spec.Rules {
		if !slices.Contains(out, rule.Host) {
			out = append(out, rule.Host)
		}
	}
	if len(out) == 0 && s.Spec.DefaultBackend != nil {
		return []string{""}
	}
	return append(out, slices.Sorted(maps.Keys(s.www))...)
}

// ownListeners returns the parent for the listeners that the Gateway itself declares.
func (t *Translation) ownListeners() policy.RouteParent {
	return policy.RouteParent{ParentReference: policy.ParentReference{Kind: policy.RefGateway, Namespace: t.Gateway.Namespace, Name: t.Gateway.Name}}
}

// addedListeners returns the parent for the Listeners.
func (t *Translation) addedListeners() policy.RouteParent {
	set := policy.ParentReference{Kind: policy.RefListenerSet, Namespace: t.Set().Namespace, Name: t.Set().Name}
	return policy.RouteParent{ParentReference: set}
}

// verifies reports whether the Ingress serves a host to clients with certificates.
func (s *Served) verifies(host string) bool { return s.roots != "" && s.closedAt(host) == "" }

// httpsParents returns a parent for each of the Gateway's own HTTPS listeners at which an Ingress serves a host.
func (t *Translation) httpsParents(s *Served, host string) (out []policy.RouteParent) {
	for _, l := range t.attachments(s, host) {
		if l.Encrypted() {
			parent := t.ownListeners()
			parent.SectionName = l.Name
			out = append(out, parent)
		}
	}
	return out
}

// parents returns the listeners for a host. With client certificates, these are only the HTTPS listeners.
func (t *Translation) parents(s *Served, host string) []policy.RouteParent {
	own := t.ownListeners()
	set := t.addedListeners()
	if s.verifies(host) {
		return append(t.httpsParents(s, host), set)
	}
	if slices.ContainsFunc(t.Listeners, func(l policy.ListenerObject) bool {
		return len(model.CommonHosts(l.Hostname, []string{orAny(host)})) > 0 && s.allowedBy(&l)
	}) {
		return []policy.RouteParent{own, set}
	}
	return []policy.RouteParent{own}
}

// route returns the route for a host, without rules.
func (t *Translation) route(s *Served, host string) *policy.RouteObject {
	o := &policy.RouteObject{
		Kind: policy.KindHTTPRoute, Namespace: s.Namespace, Name: strings.TrimSuffix("ingress:"+s.Name+":"+host, ":"), Generation: s.Generation, Created: s.CreationTimestamp.UTC(),
		Parents: t.parents(s, host), Ingress: new(s.settings),
		LocalBackends: strings.EqualFold(s.Annotations[capture.AnnotationFailover], "false"),
	}
	if host != "" {
		o.Hostnames = []string{host}
	}
	if s.verifies(host) {
		o.Ingress.ClientCA = s.roots
	}
	if s.verifies(host) || s.guardsHosts() && s.closedAt(host) != "" {
		o.Ingress.HostClosedBy = s.Namespace + "/" + s.Name
	}
	o.Ingress.Login = t.login(s, host)
	if o.Ingress.Login != nil && o.Ingress.Login.Passwords == "" {
		o.Granted = []policy.BackendReference{o.Ingress.Login.Backend}
	}
	return o
}

// addRules fills the route for a host. One with client certificates gets a twin for all other listeners, where another route would get its requests.
func (t *Translation) addRules(s *Served, o *policy.RouteObject, host string) {
	twin := *o
	twin.Name += ":redirect"
	twin.Parents = []policy.RouteParent{t.ownListeners()}
	twin.Granted = nil
	twin.Ingress = &policy.IngressSettings{}
	verified := o.Ingress.ClientCA != ""
	exempt := withoutLogin(*o)
	all := t.serverAt(s, host, t.attachments(s, host))
	for _, l := range all {
		if l.of != s {
			continue
		}
		match := all.match(l)
		if t.Compare {
			all.noteDifference(l)
		}
		if o.Ingress.Login != nil && s.config.needsNoLogin(l.path) {
			t.addLocation(exempt, l, match)
		} else {
			t.addLocation(o, l, match)
		}
		if verified {
			l.addRule(&twin, toHTTPS(match), "")
			twin.Ingress.Reserved = append(twin.Ingress.Reserved, l.spellings()...)
		}
	}
	if verified {
		s.Routes = append(s.Routes, &twin)
	}
	if len(exempt.Rules) > 0 {
		s.Routes = append(s.Routes, exempt)
	}
}

// withoutLogin returns a copy of a route without rules, for the paths that need no login.
func withoutLogin(o policy.RouteObject) *policy.RouteObject {
	o.Name += ":no-auth"
	o.Granted = nil
	o.Ingress = new(*o.Ingress)
	o.Ingress.Login = nil
	return &o
}

// addLocation adds the rules of a location to a route.
func (t *Translation) addLocation(o *policy.RouteObject, l *location, match policy.HTTPRouteMatch) {
	s := l.of
	if !l.isChallenge() && (s.forceRedirect || ptr.Deref(s.sslRedirect, true) && t.hasTLS(s, l.host)) {
		// The header also tells the scheme at a trusted load balancer.
		scheme := policy.HTTPValueMatch{Name: "x-forwarded-proto", Value: "http"}
		plain := match
		plain.Headers = append(slices.Clone(match.Headers), scheme)
		l.addRule(o, toHTTPS(plain), "")
	}
	whole, closed := l.rule(match)
	for _, rule := range l.withCanary(whole) {
		l.addRule(o, rule, closed)
	}
	if s.closedAt(l.host) != "" || o.Ingress.Guards() {
		o.Ingress.Reserved = append(o.Ingress.Reserved, l.spellings()...)
	}
}

func toHTTPS(m policy.HTTPRouteMatch) policy.HTTPRouteRule {
	redirect := policy.HTTPRouteFilter{Type: policy.FilterRedirect, RequestRedirect: &policy.HTTPRequestRedirectFilter{Scheme: "https", StatusCode: 308}}
	return policy.HTTPRouteRule{Matches: []policy.HTTPRouteMatch{m}, Filters: []policy.HTTPRouteFilter{redirect}}
}

// rule returns the rule that serves the location, and the reason if its requests must fail.
func (l *location) rule(match policy.HTTPRouteMatch) (rule policy.HTTPRouteRule, closed string) {
	rule = policy.HTTPRouteRule{Matches: []policy.HTTPRouteMatch{match}, Filters: l.filters(match)}
	if _, invalid := l.pattern(); invalid != nil {
		closed = "the path is no RE2 expression: " + invalid.Error()
	} else if service := l.backend.Service; service == nil && l.redirect == nil {
		closed = "only a Service can be a backend"
	} else if l.redirect == nil {
		rule.BackendRefs = []policy.HTTPBackendRef{{Name: service.Name, Port: service.Port.Number}}
	}
	return rule, cmp.Or(l.of.closedAt(l.host), closed)
}

// addRule validates a rule as that of an HTTPRoute object. If it is closed, it keeps its requests, and they fail.
func (l *location) addRule(o *policy.RouteObject, rule policy.HTTPRouteRule, closed string) {
	s, own := l.of, policy.IngressRule{Rank: l.rank()}
	if l.backend.Service != nil {
		own.PortName = l.backend.Service.Port.Name
	}
	if l.canary != nil {
		own.CanaryPortName = l.canary.backend.Service.Port.Name
	}
	var content any
	text, _ := json.Marshal(rule)
	_ = json.Unmarshal(text, &content)
	o.Kind = policy.KindHTTPRoute
	o.AddRule(content)
	if o.Ingress.Rules = append(o.Ingress.Rules, own); s.grpc {
		o.Kind = policy.KindGRPCRoute
	}
	added := &o.Rules[len(o.Rules)-1]
	if closed != "" {
		*added = policy.RouteObjectRule{HTTPRouteRule: policy.HTTPRouteRule{Matches: added.Matches}, Invalid: closed}
	}
	if added.Invalid != "" && s.closedAt(l.host) == "" {
		s.fail("Requests for %s fail: %s", l.path, added.Invalid)
	}
}
