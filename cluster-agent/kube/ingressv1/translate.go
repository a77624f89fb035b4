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
	// secure has the hosts that have TLS.
	secure  map[string]bool
	servers map[string]server
}

// Set returns the ListenerSet that stands for the Ingresses of the Gateway. No object can have its name.
func (t *Translation) Set() model.ServiceKey {
	return model.ServiceKey{Namespace: t.Gateway.Namespace, Name: "ingresses:" + t.Gateway.Name}
}

// Translate takes the Ingresses in their order of precedence, the oldest first.
func (t *Translation) Translate(ingresses []*networkingv1.Ingress) {
	t.secure, t.servers = map[string]bool{}, map[string]server{}
	var active []*Served
	for _, in := range ingresses {
		s := &Served{Ingress: in}
		if t.Served = append(t.Served, s); !s.readAnnotations() {
			continue
		}
		active = append(active, s)
		t.addListeners(s)
		for _, l := range s.locations() {
			t.servers[l.host] = append(t.servers[l.host], l)
		}
	}
	for host, all := range t.servers {
		t.servers[host] = all.settle()
	}
	for _, s := range active {
		for _, host := range s.hosts() {
			s.Routes = append(s.Routes, t.route(s, host))
		}
		if s.Closed != "" {
			t.closeHosts(s)
		}
	}
	// The rules come last, because all steps before can close an Ingress.
	for _, s := range active {
		for i, host := range s.hosts() {
			t.addRules(s, s.Routes[i], host)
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
	if len(out) == 0 && s.Spec.DefaultBackend != nil {
		return []string{""}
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
		if older.TLS.CertificateRefs[0].Namespace == s.Namespace {
			older.ClientCA = cmp.Or(older.ClientCA, s.clientRoots)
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
		s.close("host %q needs an entry in spec.tls with a Secret, and no older Ingress with another auth-tls-secret or of another namespace", host)
	}
	if slices.ContainsFunc(t.Listeners, func(l policy.ListenerObject) bool {
		return host == "" || len(model.CommonHosts(l.Hostname, []string{host})) > 0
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
	}
	if host != "" {
		o.Hostnames = []string{host}
	}
	if o.Ingress.Login = t.login(s, host); o.Ingress.Login != nil {
		o.Granted = []policy.BackendReference{o.Ingress.Login.Backend}
	}
	return o
}

// closeHosts handles the guards that ingress-nginx applies to a whole host, if their Ingress is closed. Another namespace's mistake closes no Ingress.
func (t *Translation) closeHosts(s *Served) {
	for _, host := range s.hosts() {
		for _, l := range t.servers[host] {
			switch other := l.of; {
			case other == s:
			case !s.clientCA.IsZero() && other.Namespace == s.Namespace:
				other.close("Ingress %s demands client certificates for host %q, and is closed", s.Name, host)
			case !s.clientCA.IsZero() || s.Annotations[nginxPrefix+"server-snippet"] != "":
				other.warn("Ingress %s/%s is closed, so its server-snippet or auth-tls-secret does not protect this Ingress at host %q", s.Namespace, s.Name, host)
			}
		}
	}
}

// addRules fills the route for a host. One with client certificates gets a twin for all other listeners, where another route would get its requests.
func (t *Translation) addRules(s *Served, o *policy.RouteObject, host string) {
	twin := *o
	twin.Name, twin.Parents, twin.Granted, twin.Ingress = o.Name+":redirect", []policy.RouteParent{t.ownListeners()}, nil, &policy.IngressSettings{}
	verified := o.Parents[0].SectionName != ""
	for _, l := range t.servers[host] {
		if l.of != s {
			continue
		}
		match := t.servers[host].match(l)
		if !l.isChallenge() && (s.forceRedirect || ptr.Deref(s.sslRedirect, true) && t.secure[host]) {
			// The header also tells the scheme at a trusted load balancer.
			plain := match
			plain.Headers = append(slices.Clone(match.Headers), policy.HTTPValueMatch{Name: "x-forwarded-proto", Value: "http"})
			l.addRule(o, toHTTPS(plain), "")
		}
		rule, closed := l.rule(match)
		if l.addRule(o, rule, closed); s.Closed != "" || o.Ingress.Guards() {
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
	return rule, cmp.Or(l.of.Closed, closed)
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
	if added.Invalid != "" && s.Closed == "" {
		s.warn("Requests for %s fail: %s", l.path, added.Invalid)
	}
}
