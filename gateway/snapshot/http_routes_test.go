package snapshot

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

var genMatch = rapid.Custom(func(t *rapid.T) policy.HTTPRouteMatch {
	m := policy.HTTPRouteMatch{Method: rapid.SampledFrom([]string{"", "", "GET", "POST"}).Draw(t, "method")}
	if rapid.Bool().Draw(t, "path") {
		m.Path = &policy.HTTPPathMatch{
			Type:  rapid.SampledFrom([]string{"", policy.MatchExact, policy.MatchPathPrefix, policy.MatchRegularExpression}).Draw(t, "type"),
			Value: rapid.SampledFrom([]string{"", "/", "/a", "/a/", "/a/b"}).Draw(t, "value"),
		}
	}
	for i := range rapid.IntRange(0, 2).Draw(t, "headers") {
		m.Headers = append(m.Headers, policy.HTTPValueMatch{Name: fmt.Sprint("h", i), Value: "1"})
	}
	for i := range rapid.IntRange(0, 2).Draw(t, "parameters") {
		m.QueryParams = append(m.QueryParams, policy.HTTPValueMatch{Name: fmt.Sprint("q", i), Value: "1"})
	}
	return m
})

// genPolicies draws up to three routes between the services that genInputs draws.
func genPolicies(t *rapid.T) *policy.Enforced {
	out := &policy.Enforced{Since: map[model.Ref]uint64{}}
	for i := range rapid.IntRange(0, 3).Draw(t, "routes") {
		r := policy.HTTPRoute{Name: fmt.Sprint("r", i)}
		for range rapid.IntRange(1, 2).Draw(t, "parents") {
			k := genKey.Draw(t, "parent")
			r.Spec.ParentRefs = append(r.Spec.ParentRefs, policy.ParentReference{
				Kind: policy.RefService, Namespace: k.Namespace, Name: k.Name, Port: rapid.SampledFrom([]int32{0, 0, 80, 81}).Draw(t, "port"),
			})
		}
		for range rapid.IntRange(1, 2).Draw(t, "rules") {
			rule := policy.HTTPRouteRule{Matches: rapid.SliceOfN(genMatch, 0, 2).Draw(t, "matches")}
			for range rapid.IntRange(0, 2).Draw(t, "backends") {
				k, weight := genKey.Draw(t, "backend"), rapid.Int32Range(0, 2).Draw(t, "weight")
				rule.BackendRefs = append(rule.BackendRefs, policy.HTTPBackendRef{Namespace: k.Namespace, Name: k.Name, Weight: &weight, Clusters: genClusters.Draw(t, "clusters")})
			}
			r.Spec.Rules = append(r.Spec.Rules, rule)
		}
		out.HTTPRoutes = append(out.HTTPRoutes, r)
		out.Since[model.Ref{Kind: string(policy.KindHTTPRoute), Name: r.Name}] = rapid.Uint64Range(1, 2).Draw(t, "since")
	}
	out.External = genExternal(t)
	if rapid.Bool().Draw(t, "former") {
		k := genKey.Draw(t, "former")
		out.Former = []policy.ParentReference{{Kind: policy.RefService, Namespace: k.Namespace, Name: k.Name}}
	}
	return out
}

var genClusters = rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b"}), 0, 2)

// Law: which rule comes first is a total order, whatever the rules are.
func TestPrecedenceIsATotalOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		draw := func(name string) rankedRule {
			return rankedRule{origin: origin{since: rapid.Uint64Range(1, 2).Draw(t, name)}, match: rapid.IntRange(0, 1).Draw(t, "match"), CallRule: CallRule{
				Route: rapid.SampledFrom([]string{"r", "s"}).Draw(t, "route"), Number: rapid.Uint32Range(1, 2).Draw(t, "number"), Match: genMatch.Draw(t, name),
			}}
		}
		a, b, c := draw("a"), draw("b"), draw("c")
		if a.compare(b) != -b.compare(a) || a.compare(a) != 0 {
			t.Fatalf("%+v and %+v have no order", a, b)
		}
		if a.compare(b) <= 0 && b.compare(c) <= 0 && a.compare(c) > 0 {
			t.Fatalf("%+v, %+v and %+v form a circle", a, b, c)
		}
		if a.compare(b) == 0 && (a.Route != b.Route || a.Number != b.Number || a.match != b.match) {
			t.Fatalf("%+v and %+v are different and have one place", a, b)
		}
	})
}

func route1(name string, backend string, m policy.HTTPRouteMatch) policy.HTTPRoute {
	return policy.HTTPRoute{Name: name, Spec: policy.HTTPRouteSpec{
		ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: "shop", Name: "pay"}},
		Rules:      []policy.HTTPRouteRule{{Matches: []policy.HTTPRouteMatch{m}, BackendRefs: []policy.HTTPBackendRef{{Name: backend}}}},
	}}
}

func path(kind, value string) *policy.HTTPPathMatch {
	return &policy.HTTPPathMatch{Type: kind, Value: value}
}

// The order is Gateway API's. The names begin with the place that each route must have.
func TestPrecedence(t *testing.T) {
	one := []policy.HTTPValueMatch{{Name: "x", Value: "1"}}
	matches := []policy.HTTPRouteMatch{
		{Path: path("Exact", "/a")},
		{Path: path("RegularExpression", "/a.*")},
		{Path: path("PathPrefix", "/a/b"), Method: "GET"},
		{Path: path("PathPrefix", "/a/b/"), Headers: append(one, one...)},
		{Path: path("PathPrefix", "/a/b"), Headers: one, QueryParams: one},
		{Path: path("", "/a/b"), Headers: one},
		{Path: path("PathPrefix", "/a"), Method: "GET", Headers: one},
		{Method: "GET"},
		{},
		{},
		{},
	}
	in := base()
	in.Policies = &policy.Enforced{Since: map[model.Ref]uint64{}}
	for i, m := range matches {
		name := fmt.Sprintf("r%02d", i)
		in.Policies.HTTPRoutes = append(in.Policies.HTTPRoutes, route1(name, "pay", m))
		in.Policies.Since[model.Ref{Kind: "HTTPRoute", Name: name}] = uint64(min(i, 9))
	}
	slices.Reverse(in.Policies.HTTPRoutes)
	var got []string
	for _, r := range find(t, Build(in), model.PassthroughSNI(pay, 80)).Rules {
		got = append(got, r.Route)
	}
	if len(got) != len(matches) || !slices.IsSorted(got) {
		t.Errorf("the order is %v", got)
	}
}

// A backend that appears or vanishes changes the ports whose routes name it, also with a memory.
func TestABackendReachesTheRoutesThatNameIt(t *testing.T) {
	in := base()
	in.Policies = &policy.Enforced{HTTPRoutes: []policy.HTTPRoute{route1("canary", "next", policy.HTTPRouteMatch{})}}
	next := model.ServiceKey{Namespace: "shop", Name: "next"}
	sni := model.PassthroughSNI(pay, 80)
	var m Memory
	without := m.Build(in)
	if b := find(t, without, sni).Rules[0].Backends; b[0].SNI != "" {
		t.Fatalf("the route leads to %+v, which is not there", b)
	}
	if !slices.ContainsFunc(without.Problems, func(p model.SiteProblem) bool {
		return p.Code == model.ProblemPolicyIneffective && strings.Contains(p.Text, "next.shop is not reachable from cluster a")
	}) {
		t.Errorf("nobody is told: %+v", without.Problems)
	}
	in.Imports = append(slices.Clone(in.Imports), imported1("b", next, euB, 1, port(80, "http", model.ProtocolHTTP)))
	with := m.Build(in)
	if b := find(t, with, sni).Rules[0].Backends; b[0].SNI != model.PassthroughSNI(next, 80) {
		t.Errorf("the route does not lead to the new service: %+v", b)
	}
	if len(with.Problems) > 0 {
		t.Errorf("a problem stays: %v", with.Problems)
	}
	again := m.Build(flip(in, 2))
	if find(t, again, sni) != find(t, with, sni) {
		t.Error("a change of the backend's endpoints gives the parent another part")
	}
	in.Imports = in.Imports[:2]
	if after := m.Build(in); !reflect.DeepEqual(after, without) {
		t.Error("the route still leads to the service that is gone")
	}
}

func TestRoutesWithoutEffectAreReported(t *testing.T) {
	tcp, http := port(5432, "db", model.ProtocolTCP), port(80, "http", model.ProtocolHTTP)
	for name, c := range map[string]struct {
		change func(*policy.HTTPRouteSpec)
		want   string
	}{
		"a TCP port":         {func(s *policy.HTTPRouteSpec) { s.ParentRefs[0].Port = 5432 }, "pay.shop:5432 matches no HTTP or gRPC port"},
		"a port that is not": {func(s *policy.HTTPRouteSpec) { s.ParentRefs[0].SectionName = "web" }, "has db (5432), http (80)"},
		"a backend's port":   {func(s *policy.HTTPRouteSpec) { s.Rules[0].BackendRefs[0].Port = 81 }, "backend pay.shop has no HTTP or gRPC port 81, so its share of the traffic fails"},
		"a TCP backend":      {func(s *policy.HTTPRouteSpec) { s.Rules[0].BackendRefs[0].Port = 5432 }, "has no HTTP or gRPC port 5432"},
		"another namespace":  {func(s *policy.HTTPRouteSpec) { s.Rules[0].BackendRefs[0].Namespace = "hr" }, "backend pay.hr is not reachable from cluster a"},
		"a mirror to nowhere": {func(s *policy.HTTPRouteSpec) {
			s.Rules[0].Filters = []policy.HTTPRouteFilter{{Type: policy.FilterMirror, RequestMirror: &policy.HTTPRequestMirrorFilter{BackendRef: policy.BackendReference{Name: "log"}}}}
		}, "so no requests are mirrored"},
		"all is well":         {func(*policy.HTTPRouteSpec) {}, ""},
		"a service elsewhere": {func(s *policy.HTTPRouteSpec) { s.ParentRefs[0].Name = "other" }, ""},
	} {
		in := base()
		in.Workloads = []model.Workload{workload("w1", pay, euA, tcp, http)}
		in.Imports = nil
		r := route1("r", "pay", policy.HTTPRouteMatch{})
		c.change(&r.Spec)
		in.Policies = &policy.Enforced{HTTPRoutes: []policy.HTTPRoute{r}}
		got := strings.Join(model.ProblemTexts(Build(in).Problems), "\n")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// What is explained is what is configured.
func TestRulesAreThoseOfTheSnapshot(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := genInputs(t)
		for _, sp := range Build(in).Services {
			rules, _ := Rules(in, sp.Service, sp.Port, sp.Local, "")
			if !reflect.DeepEqual(rules, sp.Rules) {
				t.Fatalf("%s: %+v, configured are %+v", sp.SNI, rules, sp.Rules)
			}
		}
	})
}

// Of two routes that cover the same calls, the newer one is reported: it has no effect.
func TestARouteBehindAnotherIsReported(t *testing.T) {
	in := base()
	older, newer := route1("z", "pay", policy.HTTPRouteMatch{}), route1("a", "pay", policy.HTTPRouteMatch{})
	ref := func(name string) model.Ref { return model.Ref{Kind: string(policy.KindHTTPRoute), Name: name} }
	in.Policies = &policy.Enforced{HTTPRoutes: []policy.HTTPRoute{newer, older}, Since: map[model.Ref]uint64{ref("z"): 1, ref("a"): 2}}
	wantProblem(t, Build(in).Problems, "HTTPRoute a: its rule 1 never applies", "HTTPRoute z matches the same")
	newer.Spec.Rules[0].Matches = []policy.HTTPRouteMatch{{Method: "GET"}}
	in.Policies = &policy.Enforced{HTTPRoutes: []policy.HTTPRoute{newer, older}, Since: in.Policies.Since}
	if p := Build(in).Problems; len(p) > 0 {
		t.Errorf("routes for different calls are reported: %v", p)
	}
}
