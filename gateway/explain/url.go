package explain

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/trust/authz"
)

// URLQuestion describes a GET request from outside the federation, without headers or a token.
type URLQuestion struct {
	URL string `json:"url"`
	// Client is its IP address; empty for one that no policy names.
	Client string `json:"client,omitempty"`
}

// IngressPath is the path of such a request through one Gateway.
type IngressPath struct {
	Gateway  string `json:"gateway" doc:"NAMESPACE/NAME"`
	Listener string `json:"listener"`
	Summary  string `json:"summary" doc:"What the configuration does with the request"`
	// Proxy and Backends are the arguments for the explanations of the rest of the path.
	Proxy    string      `json:"proxy,omitempty" doc:"One of the Gateway's ready proxies"`
	Backends []string    `json:"backends,omitempty" doc:"The services that get the request, as NAMESPACE/NAME:PORT"`
	Routes   []RouteRule `json:"routes,omitempty" doc:"The rules for the URL in their order. All but the last need another method or a header"`
	Policies []string    `json:"policies,omitempty" doc:"The effects of the policies that target the Gateway"`
	Problems []string    `json:"problems,omitempty"`
}

// visit is a parsed URLQuestion.
type visit struct {
	url    *url.URL
	host   string
	port   int32
	client netip.Prefix
	now    time.Time
}

func (q URLQuestion) parse(now time.Time) (visit, error) {
	u, err := url.Parse(q.URL)
	if err != nil || u.Hostname() == "" || !slices.Contains([]string{"http", "https", "tcp"}, u.Scheme) {
		return visit{}, fmt.Errorf("%.100q is not a URL such as https://shop.example.org/cart or tcp://db.example.org:5432", q.URL)
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), map[string]string{"http": "80", "https": "443"}[u.Scheme]), 10, 16)
	if err != nil {
		return visit{}, fmt.Errorf("%.100q needs a port from 1 to 65535", q.URL)
	}
	client := policy.AddressRange(cmp.Or(q.Client, "0.0.0.0/0"))
	if !client.IsValid() {
		return visit{}, fmt.Errorf("client %.100q is not an IP address", q.Client)
	}
	// An ingress resolves dot segments too.
	return visit{u.ResolveReference(u), strings.TrimSuffix(strings.ToLower(u.Hostname()), "."), int32(port), client, now}, nil
}

// URL returns the path of a request through each Gateway that has a listener for it. reported are the problems of proxies.
func URL(s *snapshot.Snapshot, q URLQuestion, now time.Time, reported []model.SiteProblem) ([]IngressPath, error) {
	v, err := q.parse(now)
	if err != nil {
		return nil, err
	}
	out := []IngressPath{}
	for _, in := range s.Ingresses {
		l := in.ListenerFor(v.port, v.host)
		if l == nil {
			continue
		}
		p := IngressPath{Gateway: in.Gateway.Key.Path(), Listener: l.ID()}
		for _, w := range s.Workloads {
			if w.IngressGateway() != in.Gateway.Key {
				continue
			}
			if p.note(reported, model.ProxySubject(s.Cluster, w.ID)); w.Available() {
				p.Proxy = cmp.Or(p.Proxy, w.ID)
			}
		}
		if p.Summary = p.follow(s, in, l, v); p.Proxy == "" {
			p.Summary = "the Gateway has no ready proxy in this cluster; with one, " + p.Summary
		}
		out = append(out, p)
	}
	return out, nil
}

// follow fills in the path behind a listener, and returns its summary.
func (p *IngressPath) follow(s *snapshot.Snapshot, in *snapshot.Ingress, l *snapshot.IngressListener, v visit) string {
	host := l.HostFor(v.host)
	rule := p.match(host, v)
	if l.ClientCA != "" && !l.ClientOptional {
		p.Policies = append(p.Policies, "the TLS handshake fails without a client certificate of the listener's CA")
	}
	switch denial := cmp.Or(p.judge(in.Access[slices.Index(in.Listeners, l)], v), p.judgeAnnotations(host, rule, v)); {
	case l.Invalid != "":
		return "the listener rejects it: " + l.Invalid
	case l.Protocol != policy.ListenerTCP && v.url.Scheme != "tcp" && l.Encrypted() != (v.url.Scheme == "https"):
		return "the connection fails, because the listener's protocol is " + l.Protocol
	case rule == nil && l.IsHTTP():
		return "no route matches, so the response is 404"
	case rule == nil:
		return "no route matches, so the connection is closed"
	case denial != "":
		return denial
	}
	for i, to := range rule.Backends {
		if k, port, ok := to.Port(); ok && rule.Rule.BackendRefs[i].Share() > 0 {
			p.Backends = append(p.Backends, fmt.Sprint(k.Path(), ":", port))
		}
	}
	p.note(s.Problems, model.PolicySubject(string(rule.Kind), rule.Route))
	last := p.Routes[len(p.Routes)-1]
	return fmt.Sprintf("rule %d of %s matches: %s", last.Rule, last.Route, last.GoTo)
}

func (p *IngressPath) note(problems []model.SiteProblem, subject string) {
	for _, problem := range problems {
		if problem.Subject == subject {
			p.Problems = append(p.Problems, problem.Text)
		}
	}
}

// match lists the rules for the URL, and returns the one that takes the request, or nil.
func (p *IngressPath) match(host *snapshot.IngressHost, v visit) *snapshot.CallRule {
	x := explainer{in: Input{Now: v.now}}
	x.q.Service.Namespace, _, _ = strings.Cut(p.Gateway, "/")
	for _, r := range host.Rules {
		possible, certain := v.hasHeaders(r.Match.Headers)
		if !possible || !matchesURL(r.Match, v.url) {
			continue
		}
		if p.Routes = append(p.Routes, x.routeRule(r)); certain && cmp.Or(r.Match.Method, "GET") == "GET" {
			return &r
		}
	}
	return nil
}

// hasHeaders compares matches with the headers that follow from the URL. The result is not certain if they need another one.
func (v visit) hasHeaders(matches []policy.HTTPValueMatch) (possible, certain bool) {
	known, certain := map[string]string{"host": v.url.Host, "x-forwarded-proto": v.url.Scheme}, true
	for _, m := range matches {
		if value, ok := known[strings.ToLower(m.Name)]; !ok {
			certain = false
		} else if !matchesText(m.Type, m.Value, value) {
			return false, false
		}
	}
	return true, certain
}

func matchesURL(m policy.HTTPRouteMatch, u *url.URL) bool {
	pairs := strings.Split(u.RawQuery, "&")
	for _, want := range m.QueryParams {
		i := slices.IndexFunc(pairs, func(pair string) bool { return strings.HasPrefix(pair, want.Name+"=") })
		if i < 0 || !matchesText(want.Type, want.Value, pairs[i][len(want.Name)+1:]) {
			return false
		}
	}
	kind, path := m.PathMatch()
	return matchesText(kind, path, cmp.Or(u.EscapedPath(), "/"))
}

func matchesText(kind, pattern, text string) bool {
	switch kind {
	case policy.MatchPathPrefix:
		return pattern == "/" || strings.HasPrefix(text+"/", pattern+"/")
	case policy.MatchMethodName:
		return strings.Count(text, "/") == 2 && strings.HasSuffix(text, "/"+pattern)
	case policy.MatchRegularExpression:
		matched, _ := regexp.MatchString("^(?:"+pattern+")$", text) // It was validated.
		return matched
	}
	return pattern == text
}

// judgeAnnotations is judge for the guards of Kubernetes Ingresses. rule may be nil.
func (p *IngressPath) judgeAnnotations(host *snapshot.IngressHost, rule *snapshot.CallRule, v visit) (denial string) {
	if rule == nil {
		return ""
	}
	if reserved := host.Reserved(); len(reserved) > 0 {
		guard := authz.Guard{Deny: []authz.Rule{{Requests: reserved}}}
		allowed := guard.JudgeAddress(v.client, &authz.Request{Method: "GET", Path: v.url.RequestURI()}).Allowed
		if !allowed || slices.ContainsFunc(host.Expressions(), v.decodedOtherwise) {
			return "it is denied, because an application may read its path as " +
				"that of an Ingress with access restrictions"
		}
	}
	if s := rule.Ingress; s.Guards() {
		guard := authz.Guard{Closed: true, Allow: []authz.Rule{{Sources: []authz.Source{{In: s.Allowed, NotIn: s.Denied}}}}}
		if !guard.JudgeAddress(v.client, nil).Allowed {
			return "the source ranges of " + rule.Route + " deny " + v.request()
		}
		for _, l := range s.Limits {
			p.Policies = append(p.Policies, "the Ingress limits requests to "+l.String())
		}
		switch {
		case s.Login == nil || len(rule.Backends) == 0:
		case s.Login.Passwords != "":
			p.Policies = append(p.Policies, "it needs a password of Secret "+s.Login.Passwords)
		default:
			p.Policies = append(p.Policies, "the login proxy "+s.Login.Backend.Namespace+"/"+s.Login.Backend.Name+" must allow it")
		}
	}
	return ""
}

var emptySegments = regexp.MustCompile(`/(?:\.?/)+(?:\.$)?|/\.$`)

// decodedOtherwise reports whether an expression matches the path either only as it is sent, or only as nginx reads it.
func (v visit) decodedOtherwise(expression string) bool {
	matches := func(path string) bool { return matchesText(policy.MatchRegularExpression, expression, path) }
	decoded := emptySegments.ReplaceAllString(v.url.Path, "/")
	return strings.Contains(decoded, "\n") || matches(decoded) != matches(v.url.EscapedPath())
}

// request describes the request for a sentence.
func (v visit) request() string {
	if v.client.Bits() == 0 {
		return "a GET request without a token from an address that no policy names"
	}
	return "a GET request without a token from " + v.client.Addr().String()
}

// judge lists the effects of the Gateway's policies, and returns why they deny the request; empty if they do not.
func (p *IngressPath) judge(a snapshot.Access, v visit) (denial string) {
	headers := map[string]string{"host": v.url.Host}
	if v.client.IsSingleIP() {
		headers["x-forwarded-for"], headers["x-real-ip"] = v.client.Addr().String(), v.client.Addr().String()
	}
	verdict := a.JudgeAddress(v.client, &authz.Request{Method: "GET", Path: v.url.RequestURI(), Headers: headers})
	switch request := v.request(); {
	case !verdict.Allowed && verdict.Policy == "":
		return "no AuthorizationPolicy allows " + request + ", so it is denied"
	case !verdict.Allowed:
		return "AuthorizationPolicy " + verdict.Policy + " denies " + request
	case verdict.Pending:
		p.Policies = append(p.Policies, "AuthorizationPolicies decide about "+request+" by the headers that the authorizer sets")
	case verdict.Policy != "":
		p.Policies = append(p.Policies, "AuthorizationPolicy "+verdict.Policy+" allows "+request)
	case len(a.Deny) > 0:
		p.Policies = append(p.Policies, "no AuthorizationPolicy denies "+request)
	}
	for _, name := range verdict.Asked {
		p.Policies = append(p.Policies, "ExternalAuthorizer "+name+" must allow it")
	}
	if n := len(a.Limits.Enforced); n > 0 {
		p.Policies = append(p.Policies, fmt.Sprintf("rate limits on this port: %d; see 'hanse get ratelimits'", n))
	}
	return ""
}
