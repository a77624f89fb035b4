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
)

const httpsPort = 443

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

	annotations
}

// Translation is the Ingresses of one Gateway.
type Translation struct {
	Gateway model.ServiceKey
	// DefaultTLS is set if the Gateway has an HTTPS listener of its own.
	DefaultTLS bool
	// Roots returns the PEM certificates in a ConfigMap. The error continues a sentence about it.
	Roots func(model.ServiceKey) (string, error)

	// Listeners has one for each host with a certificate.
	Listeners []policy.ListenerObject
	Served    []*Served
	// secure has the hosts that have TLS, and byExpression those with a regular expression among their paths.
	secure, byExpression map[string]bool
}

// Set returns the ListenerSet that stands for the Ingresses of the Gateway. No object can have its name.
func (t *Translation) Set() model.ServiceKey {
	return model.ServiceKey{Namespace: t.Gateway.Namespace, Name: "ingresses:" + t.Gateway.Name}
}

// Translate takes the Ingresses in their order of precedence, the oldest first.
func (t *Translation) Translate(ingresses []*networkingv1.Ingress) {
	t.secure, t.byExpression = map[string]bool{}, map[string]bool{}
	for _, in := range ingresses {
		s := &Served{Ingress: in}
		if t.Served = append(t.Served, s); !s.readAnnotations() {
			continue
		}
		t.addListeners(s)
		for _, rule := range in.Spec.Rules {
			t.byExpression[rule.Host] = t.byExpression[rule.Host] || s.expressions || rule.HTTP != nil && slices.ContainsFunc(rule.HTTP.Paths, isTextPrefix)
		}
	}
	for _, s := range t.Served {
		if !s.ignored {
			t.addRoutes(s)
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

func (s *Served) hosts() (out []string) {
	for _, rule := range s.Spec.Rules {
		if !slices.Contains(out, rule.Host) {
			out = append(out, rule.Host)
		}
	}
	return out
}

func (t *Translation) addListeners(s *Served) {
	if name := s.clientCA; !name.IsZero() {
		var err error
		if s.clientRoots, err = t.Roots(name); err != nil {
			s.close("ConfigMap %s %v: copy ca.crt into it from the Secret of auth-tls-secret, because agents read no Secrets", name.Path(), err)
		}
	}
	for _, tls := range s.Spec.TLS {
		if tls.SecretName == "" && !t.DefaultTLS {
			s.warn("An entry of spec.tls has no secretName, and the Gateway has no HTTPS listener with a default certificate")
		}
		hosts := slices.Clone(tls.Hosts)
		// A host below a wildcard gets a listener of its own if it needs client certificates, and so do all hosts of an entry without any.
		for _, host := range s.hosts() {
			covers := func(wide string) bool { return model.CoversHost(wide, host) }
			if host != "" && (len(tls.Hosts) == 0 || slices.ContainsFunc(tls.Hosts, covers)) {
				if t.secure[host] = true; len(tls.Hosts) == 0 || s.clientRoots != "" {
					hosts = append(hosts, host)
				}
			}
		}
		for _, host := range hosts {
			if t.secure[host] = true; tls.SecretName != "" {
				t.addListener(s, host, policy.CertificateReference{Namespace: s.Namespace, Name: tls.SecretName})
			}
		}
	}
}

func (t *Translation) listener(host string) *policy.ListenerObject {
	if i := slices.IndexFunc(t.Listeners, func(l policy.ListenerObject) bool { return l.Hostname == host }); i >= 0 {
		return &t.Listeners[i]
	}
	return nil
}

func (t *Translation) addListener(s *Served, host string, certificate policy.CertificateReference) {
	if older := t.listener(host); older != nil {
		if ref := older.TLS.CertificateRefs[0]; ref != certificate {
			s.warn("Host %s has the certificate of an older Ingress", host)
		}
		return
	}
	t.Listeners = append(t.Listeners, policy.ListenerObject{Set: t.Set(), Namespaces: []string{policy.Any}, ClientCA: s.clientRoots, GatewayListener: policy.GatewayListener{
		Name: host, Hostname: host, Port: httpsPort, Protocol: policy.ListenerHTTPS, TLS: &policy.GatewayListenerTLS{CertificateRefs: []policy.CertificateReference{certificate}},
	}})
}

// ownListeners returns the parent for the listeners that the Gateway itself declares.
func (t *Translation) ownListeners() policy.RouteParent {
	return policy.RouteParent{ParentReference: policy.ParentReference{Kind: policy.RefGateway, Namespace: t.Gateway.Namespace, Name: t.Gateway.Name}}
}

// parents returns the listeners for a host. With client certificates, that is only the one that verifies them.
func (t *Translation) parents(s *Served, host string) []policy.RouteParent {
	own := t.ownListeners()
	set := policy.RouteParent{ParentReference: policy.ParentReference{Kind: policy.RefListenerSet, Namespace: t.Set().Namespace, Name: t.Set().Name}}
	if !s.clientCA.IsZero() {
		if l := t.listener(host); l != nil && l.ClientCA == s.clientRoots && s.Closed == "" {
			set.SectionName = host
			return []policy.RouteParent{set}
		}
		s.close("host %q needs an entry in spec.tls with a Secret, and the same auth-tls-secret in its oldest Ingress", host)
	}
	if slices.ContainsFunc(t.Listeners, func(l policy.ListenerObject) bool {
		return host == "" || len(model.CommonHosts(l.Hostname, []string{host})) > 0
	}) {
		return []policy.RouteParent{own, set}
	}
	return []policy.RouteParent{own}
}

func (t *Translation) addRoutes(s *Served) {
	hosts, paths := s.hosts(), map[string][]networkingv1.HTTPIngressPath{}
	for _, rule := range s.Spec.Rules {
		paths[rule.Host] = append(paths[rule.Host], ptr.Deref(rule.HTTP, networkingv1.HTTPIngressRuleValue{}).Paths...)
	}
	// As in ingress-nginx, a default backend serves the hosts of its own Ingress, and only without rules all others.
	if b := s.Spec.DefaultBackend; b != nil {
		if len(hosts) == 0 {
			hosts = []string{""}
		}
		for _, host := range hosts {
			paths[host] = append(paths[host], networkingv1.HTTPIngressPath{Backend: *b})
		}
	}
	for _, host := range hosts {
		s.Routes = append(s.Routes, t.route(s, host))
	}
	// The rules come last, because any host can close all.
	for i, host := range hosts {
		for _, p := range paths[host] {
			t.addRules(s, s.Routes[i], host, p)
		}
		if s.Closed != "" || s.Routes[i].Ingress.Guards() {
			s.Routes[i].Ingress.Reserved = s.spellings(paths[host])
		}
		if s.Routes[i].Parents[0].SectionName != "" {
			s.Routes = append(s.Routes, t.unverified(s, *s.Routes[i], host, paths[host]))
		}
	}
}

// unverified returns the twin of a route with client certificates for all other listeners, where another route would otherwise get its requests.
func (t *Translation) unverified(s *Served, o policy.RouteObject, host string, paths []networkingv1.HTTPIngressPath) *policy.RouteObject {
	o.Name, o.Parents, o.Rules, o.Granted = o.Name+":redirect", []policy.RouteParent{t.ownListeners()}, nil, nil
	o.Ingress = &policy.IngressSettings{Reserved: s.spellings(paths)}
	for _, p := range paths {
		addRule(s, &o, toHTTPS(t.match(s, host, p)), "", "")
	}
	return &o
}

func toHTTPS(m policy.HTTPRouteMatch) policy.HTTPRouteRule {
	redirect := policy.HTTPRouteFilter{Type: policy.FilterRedirect, RequestRedirect: &policy.HTTPRequestRedirectFilter{Scheme: "https", StatusCode: 308}}
	return policy.HTTPRouteRule{Matches: []policy.HTTPRouteMatch{m}, Filters: []policy.HTTPRouteFilter{redirect}}
}

// route returns the route for a host, without rules.
func (t *Translation) route(s *Served, host string) *policy.RouteObject {
	o := &policy.RouteObject{
		Kind: policy.KindHTTPRoute, Namespace: s.Namespace, Name: strings.TrimSuffix("ingress:"+s.Name+":"+host, ":"), Generation: s.Generation, Created: s.CreationTimestamp.UTC(),
		Parents: t.parents(s, host), Ingress: new(s.settings),
	}
	if host != "" {
		o.Hostnames = []string{host}
	}
	if o.Ingress.Login = t.login(s, host); o.Ingress.Login != nil {
		o.Granted = []policy.BackendReference{o.Ingress.Login.Backend}
	}
	return o
}

const acmePath = "/.well-known/acme-challenge"

// addRules adds the rule for a path, and before it the one that redirects to HTTPS.
func (t *Translation) addRules(s *Served, o *policy.RouteObject, host string, p networkingv1.HTTPIngressPath) {
	match := t.match(s, host, p)
	if ptr.Deref(s.sslRedirect, true) && t.secure[host] && !strings.HasPrefix(p.Path, acmePath) || s.forceRedirect {
		// The header also tells the scheme at a trusted load balancer.
		plain := match
		plain.Headers = append(slices.Clone(match.Headers), policy.HTTPValueMatch{Name: "x-forwarded-proto", Value: "http"})
		addRule(s, o, toHTTPS(plain), "", "")
	}
	rule, service := policy.HTTPRouteRule{Matches: []policy.HTTPRouteMatch{match}, Filters: s.filters(match)}, p.Backend.Service
	if service == nil {
		addRule(s, o, rule, "", cmp.Or(s.Closed, "only a Service can be a backend"))
		return
	}
	if rule.Filter(policy.FilterRedirect) == nil {
		rule.BackendRefs = []policy.HTTPBackendRef{{Name: service.Name, Port: service.Port.Number}}
	}
	addRule(s, o, rule, service.Port.Name, s.Closed)
}

// addRule validates a rule as that of an HTTPRoute object. If it is closed, it keeps its requests, and they fail.
func addRule(s *Served, o *policy.RouteObject, rule policy.HTTPRouteRule, portName, closed string) {
	var content any
	text, _ := json.Marshal(rule)
	_ = json.Unmarshal(text, &content)
	o.Kind = policy.KindHTTPRoute
	o.AddRule(content)
	if o.Ingress.PortNames = append(o.Ingress.PortNames, portName); s.grpc {
		o.Kind = policy.KindGRPCRoute
	}
	added := &o.Rules[len(o.Rules)-1]
	if closed != "" {
		*added = policy.RouteObjectRule{HTTPRouteRule: policy.HTTPRouteRule{Matches: added.Matches}, Invalid: closed}
	}
	if added.Invalid != "" && s.Closed == "" {
		s.warn("Requests for %s fail: %s", added.MatchText(), added.Invalid)
	}
}
