// Package ingressv1 owns the translation of Kubernetes' Ingress objects, with ingress-nginx's annotations, to the listeners and routes of a Gateway.
package ingressv1

import (
	"cmp"
	"encoding/json"
	"fmt"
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

// ClassOf returns the name of an Ingress's class. The older annotation takes precedence, as in ingress-nginx.
func ClassOf(in *networkingv1.Ingress) string {
	return cmp.Or(in.Annotations["kubernetes.io/ingress.class"], ptr.Deref(in.Spec.IngressClassName, ""))
}

// Served is an Ingress with its translation.
type Served struct {
	*networkingv1.Ingress
	// Routes has one route for each host, and one for the default backend.
	Routes []*policy.RouteObject
	// Closed is the reason why its requests fail; empty if they do not. Warnings are about what has no effect.
	Closed   string
	Warnings []string
	// ClosedHosts has the reasons why the requests for single hosts fail.
	ClosedHosts map[string]string
	// Denied is set if the Gateway allows none of its hosts.
	Denied bool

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

// Translate takes the Ingresses in their order of precedence, the oldest first.
func (t *Translation) Translate(ingresses []*networkingv1.Ingress) {
	t.secure = map[string][]*Served{}
	t.servers = map[string]server{}
	t.certified = map[string][]string{}
	var active []*Served
	for _, in := range ingresses {
		s := &Served{Ingress: in, ClosedHosts: map[string]string{}}
		if t.Served = append(t.Served, s); !s.readAnnotations() {
			continue
		}
		t.admit(s)
		if s.Denied {
			s.Closed = "" // It gets no requests that could fail.
			continue
		}
		active = append(active, s)
		for _, l := range s.locations() {
			t.servers[l.host] = append(t.servers[l.host], l)
		}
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

func (s *Served) close(format string, args ...any) {
	s.Closed = cmp.Or(s.Closed, fmt.Sprintf(format, args...))
}

// closeHost closes one host. A reason that depends on other Ingresses must not close the hosts that they do not share.
func (s *Served) closeHost(host, reason string) {
	s.ClosedHosts[host] = cmp.Or(s.ClosedHosts[host], reason)
}

// closedAt returns the reason why the requests for a host fail; empty if they do not.
func (s *Served) closedAt(host string) string { return cmp.Or(s.Closed, s.ClosedHosts[host]) }

func (s *Served) ruleHosts() (out []string) {
	for _, rule := range s.Spec.Rules {
		if !slices.Contains(out, rule.Host) {
			out = append(out, rule.Host)
		}
	}
	if len(out) == 0 && s.Spec.DefaultBackend != nil {
		return []string{""}
	}
	return out
}

// ownListeners returns the parent for the listeners that the Gateway itself declares.
func (t *Translation) ownListeners() policy.RouteParent {
	return policy.RouteParent{ParentReference: policy.ParentReference{Kind: policy.RefGateway, Namespace: t.Gateway.Namespace, Name: t.Gateway.Name}}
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
	set := policy.RouteParent{ParentReference: policy.ParentReference{Kind: policy.RefListenerSet, Namespace: t.Set().Namespace, Name: t.Set().Name}}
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
	if o.Ingress.Login = t.login(s, host); o.Ingress.Login != nil {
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
	all := t.serverAt(s, host, t.attachments(s, host))
	for _, l := range all {
		if l.of != s {
			continue
		}
		match := all.match(l)
		if !l.isChallenge() && (s.forceRedirect || ptr.Deref(s.sslRedirect, true) && t.hasTLS(s, host)) {
			// The header also tells the scheme at a trusted load balancer.
			plain := match
			plain.Headers = append(slices.Clone(match.Headers), policy.HTTPValueMatch{Name: "x-forwarded-proto", Value: "http"})
			l.addRule(o, toHTTPS(plain), "")
		}
		rule, closed := l.rule(match)
		if l.addRule(o, rule, closed); s.closedAt(host) != "" || o.Ingress.Guards() {
			o.Ingress.Reserved = append(o.Ingress.Reserved, l.spellings()...)
		}
		if verified {
			l.addRule(&twin, toHTTPS(match), "")
			twin.Ingress.Reserved = append(twin.Ingress.Reserved, l.spellings()...)
		}
	}
	if verified {
		s.Routes = append(s.Routes, &twin)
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
	} else if service := l.backend.Service; service == nil {
		closed = "only a Service can be a backend"
	} else if rule.Filter(policy.FilterRedirect) == nil {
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
		s.warn("Requests for %s fail: %s", l.path, added.Invalid)
	}
}
