package gatewayapi

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	gatewayv1 "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/clock"
)

var (
	public = model.ServiceKey{Namespace: "shop", Name: "public"}
	today  = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
)

// site is a cluster whose Gateway shop/public has a Service and a current Envoy.
type site struct {
	objects []*unstructured.Unstructured
	service Service
	proxies Proxies
	state   State
}

// newSite takes objects as a scenario has them. The spec of a ConfigMap is its data.
func newSite(t *testing.T, objects ...string) *site {
	s := &site{proxies: Proxies{Current: true}, state: State{Ingress: &Ingress{}}, service: Service{Ready: true, addresses: []string{"192.0.2.1"}, ports: []int32{80, 443}}}
	s.service.report.Certificates = map[string]CertificateReport{
		"shop/good": {NotAfter: today.AddDate(0, 1, 0)}, "shop/ending": {NotAfter: today.Add(time.Hour)}, "shop/expired": {NotAfter: today.Add(-time.Hour)},
		"shop/kept": {NotAfter: today.AddDate(0, 1, 0), Error: "mismatch"}, "shop/missing": {Error: "not found"},
	}
	for i, text := range append(objects, "GatewayClass x/hanse controllerName: hanse.dev/ingress", "GatewayClass x/other controllerName: other.test/ingress") {
		s.objects = append(s.objects, parseObject(t, i, text))
	}
	return s
}

func (s *site) read() []Grant {
	var policies []*BackendPolicy
	o := Objects{ConfigMap: func(name model.ServiceKey) (map[string]string, error) {
		if u := s.find("ConfigMap", name.Name); u != nil {
			return recode[map[string]string](u.Object["spec"]), nil
		}
		return nil, errAbsent
	}}
	s.state.Routes = nil
	for _, u := range s.objects {
		switch u.GetKind() {
		case "GatewayClass":
			o.Classes = append(o.Classes, recode[*gatewayv1.GatewayClass](u))
		case "Gateway":
			o.Gateways = append(o.Gateways, recode[*gatewayv1.Gateway](u))
		case "ListenerSet":
			o.Sets = append(o.Sets, recode[*gatewayv1.ListenerSet](u))
		case "ReferenceGrant":
			g, _ := ReadGrant(u)
			o.Grants = append(o.Grants, g)
		case "BackendTLSPolicy":
			p, _ := ReadBackendPolicy(u)
			policies = append(policies, p)
		case "HTTPRoute":
			r, _ := Kind{route: policy.KindHTTPRoute}.ReadRoute(u, true)
			s.state.Routes = append(s.state.Routes, r)
		}
	}
	s.state.Ingress = s.state.Ingress.Next(o, policies, func(model.ServiceKey) *Service { return &s.service })
	return o.Grants
}

func (s *site) find(kind, name string) *unstructured.Unstructured {
	if i := slices.IndexFunc(s.objects, func(u *unstructured.Unstructured) bool { return u.GetKind() == kind && u.GetName() == name }); i >= 0 {
		return s.objects[i]
	}
	return nil
}

// write applies the updates of a pass, and returns their number.
func (s *site) write(now time.Time) int {
	in, grants := cluster(), s.read()
	in.Routes = s.state.Collect(nil, grants)
	p := pass{s.state, snapshot.Build(in), map[model.ServiceKey]Proxies{public: s.proxies}, now}
	updates := append(p.ingressUpdates(), new(routeChecker).updates(p)...)
	for _, u := range updates {
		s.find(u.kind, u.name).Object["status"] = recode[any](u.status)
	}
	return len(updates)
}

// statusTree is any status, or a part of one.
type statusTree struct {
	Name                          string
	ParentRef, AncestorRef        struct{ Name string }
	Conditions                    []metav1.Condition
	Listeners, Parents, Ancestors []statusTree
}

func (s statusTree) describe(path string) (out string) {
	for _, c := range s.Conditions {
		out += fmt.Sprintf("\n%s %s=%s %s: %s", path, c.Type, c.Status, c.Reason, c.Message)
	}
	for _, part := range slices.Concat(s.Listeners, s.Parents, s.Ancestors) {
		out += part.describe(path + "/" + cmp.Or(part.Name, part.ParentRef.Name, part.AncestorRef.Name))
	}
	return out
}

// expect checks the conditions and problems as a scenario does, and that a second pass changes nothing.
func (s *site) expect(t *testing.T, want ...string) {
	t.Helper()
	s.write(today)
	if before := s.state.Ingress; s.write(today.Add(time.Minute)) > 0 || !before.SameConfiguration(s.state.Ingress) {
		t.Error("a second pass changes something")
	}
	g := s.state.Ingress.gateways[0]
	got := fmt.Sprintf("keys=%v addresses=%v clients=%v problems=%v", g.Certificates(), g.Object.Addresses, g.Object.Clients, g.problems(today))
	for _, u := range s.objects {
		got += recode[statusTree](u.Object["status"]).describe(u.GetName())
	}
	expectTexts(t, got, want)
}

const plainListener = "{name: http, port: 80, protocol: HTTP}"

func gateway(fields string, listeners ...string) string {
	return "Gateway shop/public gatewayClassName: hanse, listeners: [" + cmp.Or(strings.Join(listeners, ", "), plainListener) + "], " + fields
}

func https(name, ref string) string {
	return fmt.Sprintf("{name: %[1]s, hostname: %[1]s.test, port: 443, protocol: HTTPS, tls: {certificateRefs: [{%s}]}}", name, cmp.Or(ref, "name: "+name))
}

func listenerSet(name, listener string) string {
	return "ListenerSet " + name + " parentRef: {namespace: shop, name: public}, listeners: [" + listener + "]"
}

func backendPolicy(name, target string) string {
	return "BackendTLSPolicy shop/" + name + " targetRefs: [{" + target + "}], validation: {hostname: a.test, wellKnownCACertificates: System}"
}

var gatewayScenarios = []scenario{
	{"parents of several controllers", []string{gateway(""), "Gateway shop/theirs gatewayClassName: other", "HTTPRoute shop/r parentRefs: [{name: theirs}, {name: public}, {name: gone}, {CART}], rules: [" + toV1 + "]"}, "",
		[]string{"\npublic Programmed=True", "r/public Accepted=True", "r/cart Accepted=True", "hanse Accepted=True", "problems=[]", "!theirs", "!gone", "!\nother", "!=False"}},
	{"certificates", []string{gateway("", https("good", ""), https("ending", ""), https("expired", ""), https("kept", ""), https("missing", ""))}, "", []string{
		"public Accepted=True ListenersNotValid", "public Programmed=True", "ending ResolvedRefs=True", "Secret shop/ending: the certificate is not valid after", "!Secret shop/good",
		"expired ResolvedRefs=False", "kept ResolvedRefs=False", "kept Programmed=True", "missing Programmed=False Invalid"}},
	{"unreported certificate", []string{gateway("", https("new", ""))}, "", []string{
		"new ResolvedRefs=Unknown Pending", "new Programmed=Unknown Pending", "public ResolvedRefs=Unknown Pending", "public Programmed=Unknown Pending", "!=False"}},
	{"unreported and missing certificates", []string{gateway("", https("new", ""), https("missing", ""), https("both", "name: new}, {name: missing"))}, "", []string{
		"new ResolvedRefs=Unknown Pending", "both ResolvedRefs=False InvalidCertificateRef", "both Programmed=False Invalid", "public ResolvedRefs=False ListenersNotResolved"}},
	{"keys of other namespaces", []string{
		gateway("allowedListeners: {namespaces: {from: Same}}, tls: {backend: {clientCertificateRef: {namespace: web, name: e}}}", https("a", "namespace: bank, name: a"), https("d", "name: ../bank/d")),
		listenerSet("shop/ours", https("b", "namespace: bank, name: b")), listenerSet("web/theirs", https("c", "")),
		"ReferenceGrant bank/g from: [{group: gateway.networking.k8s.io, kind: Gateway, namespace: shop}], to: [{kind: Secret}]",
	}, "", []string{"keys=[bank/a]", "ours/b ResolvedRefs=False RefNotPermitted", "theirs Accepted=False NotAllowed", "d ResolvedRefs=False InvalidCertificateRef", "public ResolvedRefs=False RefNotPermitted"}},
	{"conflict", []string{gateway("allowedListeners: {namespaces: {from: All}}"), listenerSet("shop/old", https("good", "")+
		", {name: tcp, port: 80, protocol: TCP}, {name: web, hostname: a.test, port: 80, protocol: HTTP}"), listenerSet("bank/new", https("good", ""))}, "",
		[]string{"old Programmed=True", "old/tcp Conflicted=True", "old/web Programmed=True", "new Accepted=False ListenersNotValid", "new/good Conflicted=True HostnameConflict"}},
	{"client CA", []string{gateway("tls: {frontend: {default: {validation: {caCertificateRefs: [{kind: ConfigMap, name: ca}]}}}}", plainListener, https("good", "")), "ConfigMap shop/ca ca.crt: text"}, "",
		[]string{"http Programmed=True", "good Accepted=False NoValidCACertificate", "good Programmed=False Invalid", "has no PEM certificate"}},
	{"invalid listeners", []string{gateway("", "{name: udp, port: 53, protocol: UDP}", "{name: health, port: 7720, protocol: TCP}",
		"{name: http, port: 80, protocol: HTTP, allowedRoutes: {namespaces: {from: Selector, selector: {matchExpressions: [{key: a, operator: Like}]}}}}")}, "",
		[]string{"public Accepted=False ListenersNotValid", "UnsupportedProtocol", "PortUnavailable", "http Accepted=False UnsupportedValue", "!Programmed=True"}},
	{
		"a listener's filter",
		[]string{gateway("", "{name: http, port: 80, protocol: HTTP, filters: {requests: [{type: ExternalAuth}]}}")},
		"", []string{"http Accepted=False UnsupportedValue", "filters are not supported", "!Programmed=True"},
	},
	{
		"an address for the cluster alone", []string{gateway("addresses: [{routability: Cluster}]")},
		"", []string{"public Accepted=False UnsupportedAddress", "routability"},
	},
	{"another address", []string{gateway("addresses: [{value: 192.0.2.2}]")}, "", []string{"AddressNotUsable", "addresses=[]"}},
	{"backend TLS", []string{
		gateway(""), "HTTPRoute shop/r parentRefs: [{name: public}], rules: [{backendRefs: [{name: cart, port: 80}, {IMPORT, name: cart, port: 80}]}]", backendPolicy("old", "CART"),
		backendPolicy("new", "CART"), backendPolicy("typo", "CART, sectionName: htp"), backendPolicy("import", "IMPORT, name: cart"), backendPolicy("unused", "kind: Service, name: v1"),
	}, "", []string{"old/public Accepted=True", "new/public Accepted=False Conflicted", "typo/public Accepted=False TargetNotFound", "import/public Accepted=False Invalid", "!unused"}},
}

func TestGateways(t *testing.T) {
	for _, s := range gatewayScenarios {
		t.Run(s.name, func(t *testing.T) { newSite(t, s.objects...).expect(t, s.want...) })
	}
}

func TestProgrammedFollowsEnvoy(t *testing.T) {
	s := newSite(t, gateway(""))
	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() { s.proxies.Current = false }, "Unknown Pending: No Envoy"},
		{func() { s.proxies.Current = true }, "True"},
		{func() { s.proxies.Current = false }, "True"},
		{func() { s.objects[0].SetGeneration(2) }, "Unknown Pending: No Envoy"},
		{func() { s.proxies.Current, s.service.ports = true, nil }, "Unknown Pending: The ingress controller has not added port 80"},
		{func() { s.service.Ready = false }, "Unknown Pending: No pod"},
		{func() { s.proxies.Rejection = "cannot bind" }, "False Invalid: Envoy rejects the configuration: cannot bind"},
		{func() { s.service.addresses = nil }, "False AddressNotAssigned"},
		{func() { s.service.report.Error = "quota" }, "False NoResources: quota"},
		{func() { s.service.owner = "another" }, "Unknown Pending: The ingress controller has not created"},
	} {
		step.change()
		s.expect(t, "public Programmed="+step.want)
	}
}

// Invalid parameters are named, and leave the trusted addresses as they were.
func TestInvalidParameters(t *testing.T) {
	const clients = "clients={[10.0.0.0/8] true}"
	s := newSite(t, "ConfigMap shop/p trustedAddresses: '[10.0.0.0/8]', proxyProtocol: 'true'", gateway("infrastructure: {parametersRef: {kind: ConfigMap, name: p}}"))
	s.expect(t, clients, "!=False")
	for data, want := range map[string]string{
		"replica: '1'": "unknown key replica", "replicas: many": "replicas: ", "serviceType: ExternalName": "serviceType must be", "resources: 'request: {}'": `unknown field "request"`,
		"trustedAddresses: '[lb]'": `"lb" is not an IP address`, "proxyProtocol: 'true'": "requires trustedAddresses", "shutdownDelay: -1s": "shutdownDelay must be",
	} {
		s.objects[0] = parseObject(t, 0, "ConfigMap shop/p "+data)
		s.expect(t, "public Accepted=False InvalidParameters", want, clients)
	}
}

func TestTheIngressControllersFailuresAreProblems(t *testing.T) {
	for want, change := range map[string]func(*Service){
		"[]":                   func(*Service) {},
		"secrets is forbidden": func(s *Service) { s.report.Problems = []string{"secrets is forbidden"} },
		"has not created":      func(s *Service) { s.owner = "another" },
		"updated its Service":  func(s *Service) { s.ports = nil },
	} {
		s := newSite(t, gateway(""))
		change(&s.service)
		s.read()
		got := (&Writer{Clock: clock.NewFake(today), State: func() State { return s.state }}).Problems()
		if !strings.Contains(fmt.Sprint(got), want) || len(got) > 0 && got[0].Code != model.ProblemControllerFailing {
			t.Errorf("got %v, want %q", got, want)
		}
	}
}

func TestAGatewayWithoutProxiesAndARouteWithoutAParentAreProblems(t *testing.T) {
	s := newSite(t, gateway(""), "Gateway shop/theirs gatewayClassName: other", "HTTPRoute shop/lost parentRefs: [{name: publik}]", "HTTPRoute shop/fine parentRefs: [{name: theirs}]")
	s.service.Ready = false
	s.read()
	got := fmt.Sprint((&Writer{Clock: clock.NewFake(today.Add(time.Hour)), State: func() State { return s.state }}).Problems())
	if !strings.Contains(got, "HTTPRoute shop/lost names shop/publik") || !strings.Contains(got, "no ready proxy") || strings.Contains(got, "fine") {
		t.Error(got)
	}
}
