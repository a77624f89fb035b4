package gatewayapi

import (
	"fmt"
	"net/netip"
	"reflect"
	"regexp"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"pgregory.net/rapid"
	"sigs.k8s.io/yaml"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/capture"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// cluster returns a cluster with sidecars. Of its Services only shop/cart is exported.
func cluster() snapshot.Inputs {
	ports := []model.Port{{Name: "http", Number: 80, Protocol: model.ProtocolHTTP}, {Name: "tcp", Number: 81, Protocol: model.ProtocolTCP}}
	in := snapshot.Inputs{Cluster: "eu", OwnExports: []model.ServiceExport{{Service: model.ServiceKey{Namespace: "shop", Name: "cart"}, Ports: ports}}}
	in.Capture.Pods = in.Capture.Pods.With("client", &capture.Pod{})
	for _, path := range []string{"shop/cart", "shop/v1", "shop/v2", "shop/headless", "bank/vault"} {
		namespace, name, _ := strings.Cut(path, "/")
		s := &capture.Service{Key: model.ServiceKey{Namespace: namespace, Name: name}, Ports: ports, Exported: name == "cart", Failover: name == "cart"}
		if name != "headless" {
			s.ClusterIP = netip.MustParseAddr("10.96.0.1")
		}
		in.Capture.Services = in.Capture.Services.With(path, s)
	}
	return in
}

// scenario has objects as "KIND NAMESPACE/NAME SPEC", the oldest first, and documents. Its description must have all of want, and none of those that begin with !.
type scenario struct {
	name      string
	objects   []string
	documents string
	want      []string
}

var shorthand = strings.NewReplacer("CART", `group: "", kind: Service, name: cart`, "IMPORT", "group: multicluster.x-k8s.io, kind: ServiceImport")

// parseObject returns the i-th oldest object of a scenario.
func parseObject(t rapid.TB, i int, text string) *unstructured.Unstructured {
	words, u := strings.SplitN(shorthand.Replace(text), " ", 3), &unstructured.Unstructured{}
	namespace, name, _ := strings.Cut(words[1], "/")
	text = fmt.Sprintf("{kind: %s, metadata: {namespace: %s, name: %s, creationTimestamp: '2026-01-01T00:00:0%dZ'}, spec: {%s}}", words[0], namespace, name, i, words[2])
	if err := yaml.Unmarshal([]byte(text), u); err != nil {
		t.Fatal(err)
	}
	return u
}

func expectTexts(t *testing.T, got string, all []string) {
	t.Helper()
	for _, want := range all {
		if text, absent := strings.CutPrefix(want, "!"); strings.Contains(got, text) == absent {
			t.Fatalf("want %q in:%s", want, got)
		}
	}
}

// apply replaces the routes and policies of a cluster.
func (s scenario) apply(t rapid.TB, in *snapshot.Inputs) (routes []*Route) {
	var grants []Grant
	for i, text := range s.objects {
		u := parseObject(t, i, text)
		if g, ok := ReadGrant(u); ok {
			grants = append(grants, g)
		} else if r, ok := (Kind{route: policy.Kind(u.GetKind())}).ReadRoute(u, false); ok {
			routes = append(routes, r)
		}
	}
	var set policy.Set
	if s.documents != "" {
		documents, err := policy.ParseDocuments("test", []byte(shorthand.Replace(s.documents)))
		if err != nil {
			t.Fatal(err)
		}
		set = set.With(documents[0])
	}
	in.Routes, in.Policies = State{routes, &Ingress{}}.Collect(in.Routes, grants), new(set.Enforced())
	return routes
}

// describe has a line for the rules of each port and consumer, for each condition and for each problem.
func describe(s *snapshot.Snapshot, routes []*Route) string {
	var out strings.Builder
	names := map[string]string{"": "none"}
	for _, sp := range s.Services {
		names[sp.SNI] = fmt.Sprintf("%s%s:%d", map[bool]string{false: "import/"}[sp.Local], sp.Service.Name, sp.Port.Number)
	}
	line := func(title string, rules []snapshot.CallRule) {
		out.WriteString("\n" + title)
		for _, r := range rules {
			fmt.Fprintf(&out, " | %s ->", r.Match)
			for i, b := range r.Backends {
				fmt.Fprintf(&out, " %s%s*%d", names[b.SNI], strings.Join(b.Clusters, ""), r.Rule.BackendRefs[i].Share())
			}
		}
		out.WriteString(".")
	}
	for _, sp := range s.Services {
		line(names[sp.SNI], sp.Rules)
		for namespace := range sp.Consumers {
			line(names[sp.SNI]+" from "+namespace, sp.From(namespace).Rules)
		}
	}
	for i, r := range routes {
		for _, e := range r.entries(s.Routes[i], time.Now()) {
			for _, c := range e.Conditions {
				fmt.Fprintf(&out, "\n%s %s=%s %s: %s", r.Object.Name, c.Type, c.Status, c.Reason, c.Message)
			}
		}
	}
	for _, p := range s.Problems {
		fmt.Fprintf(&out, "\n%s %s", p.Code, p.Text)
	}
	return out.String()
}

func toCart(rules string) []string {
	return []string{"HTTPRoute shop/r parentRefs: [{CART}], rules: [" + rules + "]"}
}

const (
	toV1     = "{backendRefs: [{name: v1, port: 80}]}"
	toVault  = "{backendRefs: [{name: vault, namespace: bank, port: 80}]}"
	consumer = "HTTPRoute web/c parentRefs: [{CART, namespace: shop}], rules: [{backendRefs: [{name: cart, namespace: shop, port: 80}]}]"
	split    = "{kind: HTTPRoute, name: d, spec: {parentRefs: [{CART, namespace: shop}], rules: [{backendRefs: [{name: cart, weight: 80}, {name: v2, weight: 20}]"
	document = split + "}]}}"
	rollout  = split + ", name: hanse-rollout}]}}"
)

func grant(namespace, from, to string) string {
	return "ReferenceGrant " + namespace + "/g from: [{group: gateway.networking.k8s.io, " + from + `}], to: [{group: "", kind: Service, ` + to + "}]"
}

var scenarios = []scenario{
	{"Service parent", toCart(toV1), "", []string{"\ncart:80 | /* -> v1:80*1.", "import/cart:80.", "\ncart:81.", "Accepted=True", "ResolvedRefs=True", "!Partially", "!policy-"}},
	{"ServiceImport parent", []string{"HTTPRoute shop/r parentRefs: [{IMPORT, name: cart}], rules: [{backendRefs: [{name: cart}, {IMPORT, name: cart}, {IMPORT, name: v1}]}]"}, "",
		[]string{
			"\ncart:80.", "import/cart:80 | /* -> cart:80*1 import/cart:80*1 none*1.",
			"ResolvedRefs=False BackendNotFound",
		}},
	{"Gateway parent", []string{"HTTPRoute shop/r parentRefs: [{name: cart}], rules: [" + toV1 + "]"}, "", []string{"!->", "!Accepted"}},
	{"parents without effect", []string{"HTTPRoute shop/r parentRefs: [{CART, port: 81}, {group: core, kind: Service, name: headless}, {IMPORT, name: v1}], rules: [" + toVault + "]"}, "",
		[]string{"!->", "!=True", "NoMatchingParent", "matches no HTTP or gRPC port", "is headless", "is not exported"}},
	{"gRPC and TCP", []string{
		"GRPCRoute shop/g parentRefs: [{CART}], rules: [{matches: [{method: {service: .a.B, method: C}}], backendRefs: [{name: v1}]}, {matches: [{method: {type: RegularExpression, service: 'x('}}], backendRefs: [{name: v1}]}]",
		"TCPRoute shop/t parentRefs: [{CART}], rules: [{backendRefs: [{name: v2, port: 81}, {name: v1, port: 80}]}]",
	}, "", []string{"cart:80 | /a.B/C -> v1:80*1 | ~/(?:x.*)/(?:.*) ->.", "cart:81 | /* -> v2:81*1 none*1.", "t ResolvedRefs=False UnsupportedProtocol"}},
	{"unknown kind of backend", toCart("{backendRefs: [{name: v1}, {group: a.test, kind: Bucket, name: v2.b}]}"), "", []string{"-> v1:80*1 none*1.", "Accepted=True", "InvalidKind"}},
	{"grant", append(toCart(toVault), grant("bank", "kind: HTTPRoute, namespace: shop", "name: vault")), "", []string{"-> vault:80*1."}},
	{"grants for something else", append(toCart(toVault), grant("shop", "kind: HTTPRoute, namespace: shop", ""), grant("bank", "kind: GRPCRoute, namespace: shop", ""),
		grant("bank", "kind: HTTPRoute, namespace: web", ""), grant("bank", "kind: HTTPRoute, namespace: shop", "name: lobby")), "", []string{"-> none*1.", "RefNotPermitted"}},
	{"mirror without a grant", toCart("{backendRefs: [{name: v1}], filters: [{type: RequestMirror, requestMirror: {backendRef: {name: vault, namespace: bank}}}]}"), "",
		[]string{"-> v1:80*1.", "RefNotPermitted", "no requests are mirrored"}},
	{"consumer", append(toCart(toV1), consumer), "", []string{"\ncart:80 | /* -> v1:80*1.", "cart:80 from web | /* -> cart:80*1.", "!policy-"}},
	{"consumer through an egress gateway", []string{"HTTPRoute web/c parentRefs: [{IMPORT, name: cart, namespace: shop}], rules: [" + toVault + "]"}, "", []string{"from web | /* -> none*1."}},
	{"field of a newer definition", toCart(toV1 + ", {matches: [{path: {value: /a}}], hedge: true, backendRefs: [{name: v2}]}"), "",
		[]string{"cart:80 | /a/* -> | /* -> v1:80*1.", "Accepted=True", "PartiallyInvalid=True UnsupportedValue: Dropped Rule 2", "spec.rules[1].hedge: unknown field"}},
	{"invalid expressions", toCart("{matches: [{path: {type: RegularExpression, value: '/admins?/(?!x)'}}, {headers: [{type: RegularExpression, name: u, value: 'a|('}]}], backendRefs: [{name: v2}]}"), "",
		[]string{"cart:80 | ~/admin.* -> | /* with u=~.* ->.", "Accepted=False UnsupportedValue", "!Partially"}},
	{"valid only as an object", toCart("{name: a.b, matches: [{headers: [{name: u, value: a}, {name: U, value: b}]}], filters: [{type: RequestHeaderModifier, requestHeaderModifier: {}}], backendRefs: [{name: v1}]}"), "",
		[]string{"| /* with u=a -> v1:80*1."}},
	{"older object", append(toCart(toV1), "HTTPRoute shop/a parentRefs: [{CART}], rules: [{backendRefs: [{name: v2}]}]"), "",
		[]string{"cart:80 | /* -> v1:80*1 |", "a Accepted=True Accepted: The route is accepted; its rule 1 never applies"}},
	{"object before document", toCart(toV1), document, []string{"\ncart:80 | /* -> v1:80*1 |", "HTTPRoute d: its rule 1 never applies", "HTTPRoute shop/r matches the same"}},
	{"escaped policy", toCart(toV1), "{kind: AuthorizationPolicy, name: p, spec: {target: {namespaces: [shop], services: [cart]}, action: Allow}}",
		[]string{"policy-escaped HTTPRoute shop/r", "accepted; lets requests bypass a policy"}},
	{"rollout", append(toCart("{matches: [{path: {value: /a}}], backendRefs: [{name: cart, weight: 2}, {name: v1}, {name: v2}]}, {matches: [{method: PUT}], backendRefs: [{name: v2}]}"), consumer), rollout,
		[]string{"\ncart:80 | /a/* -> v1:80*100 cart:80*240 v2:80*60 | PUT /* -> v2:80*1.", "from web | /* -> cart:80*80 v2:80*20.", "the rollout of HTTPRoute d sets the weights", "!policy-"}},
	{"rollout of another version", toCart(toV1), rollout, []string{"\ncart:80 | /* -> v1:80*1.", "policy-ineffective HTTPRoute shop/r: the rollout of HTTPRoute d has no effect"}},
}

func TestRouteObjects(t *testing.T) {
	for _, s := range scenarios {
		t.Run(s.name, func(t *testing.T) {
			in := cluster()
			routes := s.apply(t, &in)
			expectTexts(t, describe(snapshot.Build(in), routes), s.want)
		})
	}
}

// Whatever changes, the incremental snapshot equals a new one, and a port keeps the route resource that its open connections use.
func TestChangingRoutes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var memory snapshot.Memory
		in, routed := cluster(), map[string]bool{}
		for _, s := range rapid.SliceOfN(rapid.SampledFrom(scenarios), 2, 5).Draw(t, "scenarios") {
			next := in
			if s.apply(t, &next); rapid.Bool().Draw(t, "only the policies change") {
				in.Policies = new(next.Policies.Succeeds(in.Policies))
			} else {
				in.Routes = next.Routes
			}
			got := memory.Build(in)
			if want := snapshot.Build(in); !reflect.DeepEqual(got, want) {
				t.Fatalf("got:%s\nwant:%s", describe(got, nil), describe(want, nil))
			}
			for _, sp := range got.Services {
				if routed[sp.SNI] && !sp.From("web").Routed {
					t.Fatalf("%s has lost its route resource", sp.SNI)
				}
				routed[sp.SNI] = sp.From("web").Routed && sp.Port.Protocol.IsHTTP()
			}
		}
	})
}

// No rule is lost, an invalid one forwards nothing, and Envoy gets no invalid expression, for which it would reject the port's other routes too.
func FuzzRouteRule(f *testing.F) {
	f.Add(toVault, false)
	f.Add(`{matches: [{path: {type: RegularExpression, value: '/a(\'}}, null], filters: [{type: RequestMirror}], backendRefs: [{name: a}]}`, false)
	f.Add("{matches: [{method: {type: RegularExpression, method: '['}}]}", true)
	f.Fuzz(func(t *testing.T, text string, grpc bool) {
		var content any
		if yaml.Unmarshal([]byte(text), &content) != nil {
			return
		}
		o := policy.RouteObject{Kind: map[bool]policy.Kind{false: policy.KindHTTPRoute, true: policy.KindGRPCRoute}[grpc]}
		if o.AddRule(content); len(o.Rules) != 1 || o.Rules[0].Invalid != "" && len(o.Backends()) > 0 {
			t.Fatalf("%+v", o.Rules)
		}
		for _, m := range o.Rules[0].Matches {
			if kind, value := m.PathMatch(); kind == policy.MatchRegularExpression {
				regexp.MustCompile(value)
			}
		}
	})
}

// An annotation does not change an object's generation.
func TestAnAnnotationKeepsBackendsLocal(t *testing.T) {
	u := parseObject(t, 0, `HTTPRoute shop/r parentRefs: [{group: "", kind: Service, name: v1}], `+
		`rules: [{backendRefs: [{name: cart}]}]`)
	in := cluster()
	for _, c := range []struct{ value, want string }{
		{want: "-> cart:80*1."}, {value: "false", want: "-> cart:80eu*1."}, {value: "true", want: "-> cart:80*1."},
	} {
		u.SetAnnotations(map[string]string{capture.AnnotationFailover: c.value})
		r, _ := Kind{route: policy.KindHTTPRoute}.ReadRoute(u, false)
		in.Routes = State{Routes: []*Route{r}, Ingress: &Ingress{}}.Collect(in.Routes, nil)
		expectTexts(t, describe(snapshot.Build(in), nil), []string{c.want})
	}
}
