package xds

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/internal/fixture"
)

var valueStep = flag.Int("value-step", 24, "the distance between the awkward values that each field of a policy gets")

// awkwardValues are values at and beyond the limits of fields, and with characters that mean something to Envoy or RE2.
func awkwardValues() []any {
	out := []any{
		0, 1, 2, 10, 100, 599, 65535, 1000000, 1000000000, 1 << 30, 1<<31 - 2, -1, false,
		"0s", "1ms", "50ms", "51ms", "1m", "24h", "8760h", "99999h99999h99999h99999h", "0001-01-01T00:00:00Z", "9999-12-31T23:59:59Z",
		"", " ", "a b", "\t", "a\n", "\x00", "\x7f", "ü", "\U0001F600", "*", "**", "*a*", "%", "%%", "%REQ(a)%", "%zz", `\`, `\1`, "$1", `"`, "'", "#", "?", ".", "a.b", "|", ",",
		"/", "/*", "/a/", "/{*}", "/{*}/{*}/*", "/%", "/%20", "/%FF%00", "/a;b", "/$1", `/\1`, "/ü", "/a\x00", "/(", "/a*", "/a%2",
		"host", "Host", ":path", "cookie", "set-cookie", "content-type", "x-request-id", "x-forwarded-for", "authorization", "a-b-c-d-e-f-g-h-i", "a_b",
		`[\x{4e00}-\x{9fff}]+`, `\x{100}`, `\400`, `\xff`, `[^\x00-\xff]`, `\Q\x{100}`, `\Qa`, `(?i)k`, `(?P<a>b)(?P<a>c)`, `(?<a>b)`, `(?P<1>b)`, `a{0}`, `(?:a{1000}){0}`,
		`[[:^alpha:]]`, `\pL`, `\C`, `\z`, `(?U)a*`, `()`, `a)(b`, `a)|(b`,
	}
	for _, n := range []int{32, 63, 90, 100, 253, 256, 1023, 1024, 4096} {
		out = append(out, strings.Repeat("A", n), strings.Repeat("a", n), "/"+strings.Repeat("a", n-1))
	}
	return append(out, strings.Repeat("/a", 512), strings.Repeat("/{*}", 256), strings.Repeat("%", 4096), strings.Repeat("\U0001F600", 1024), strings.Repeat("\U0001F600", 4096))
}

// fieldsOf returns a function for each value in a decoded document that replaces it and returns what it was. What selects ports stays, so that the document
// reaches Envoy.
func fieldsOf(content any) (out []func(any) any) {
	add := func(value any, set func(any)) {
		if inner := fieldsOf(value); inner != nil {
			out = append(out, inner...)
			return
		}
		out = append(out, func(next any) any {
			was := value
			value = next
			set(next)
			return was
		})
	}
	switch c := content.(type) {
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(c)) {
			if !slices.Contains([]string{"target", "parentRefs", "service", "provider", "authorizer"}, name) || c["protocol"] == nil && name == "service" {
				add(c[name], func(v any) { c[name] = v })
			}
		}
	case []any:
		for i := range c {
			add(c[i], func(v any) { c[i] = v })
		}
	}
	return out
}

// changing is a document whose values are replaced for as long as it stays valid.
type changing struct {
	content map[string]any
	fields  []func(any) any
}

// parse returns the document as it is stored, or nil if it is rejected.
func (c changing) parse() json.RawMessage {
	text, _ := json.Marshal(c.content)
	documents, err := policy.ParseDocuments("changed", text)
	if err != nil {
		return nil
	}
	return fixture.Must(documents[0].CanonicalJSON())
}

func loadChanging(t *testing.T) (out []changing) {
	text, err := os.ReadFile("testdata/accepted.yaml")
	if err != nil {
		t.Fatal(err)
	}
	documents, err := policy.ParseDocuments("accepted.yaml", text)
	if err != nil {
		t.Fatal(err)
	}
	for _, d := range documents {
		var c changing
		if text, err = d.CanonicalJSON(); err != nil || json.Unmarshal(text, &c.content) != nil {
			t.Fatalf("%s: %v", d.Name(), err)
		}
		c.fields = fieldsOf(c.content["spec"])
		out = append(out, c)
	}
	return out
}

// Law: Envoy accepts whatever validation does. Route tables and listeners are shared, so a rejected value in one namespace would hold up all others.
// With -value-step 1, each field gets each awkward value once.
func TestLawEnvoyAcceptsValidPolicies(t *testing.T) {
	g := startGuarded(t, "web")
	w := &g.in.Workloads[0]
	w.Ports = append(w.Ports, model.WorkloadPort{Port: model.Port{Name: "grpc", Number: 9090, Protocol: model.ProtocolGRPC}, Target: w.Ports[0].Target})
	w.Open = &model.OpenUpstreams{HTTPBind: loopback(freePort(t))}
	w.Upstreams = []model.Upstream{{Service: payments, Port: "5432", Bind: loopback(freePort(t))}}
	startAuthorizer(t).serve(g)
	keys := map[string]string{"corp": newTokenIssuer(t, "a", "k").keys()}
	documents, values, accepted := loadChanging(t), awkwardValues(), 0
	for round := 0; round < len(values); round += *valueStep {
		stored := map[model.Ref]json.RawMessage{}
		for _, d := range documents {
			for i, replace := range d.fields {
				if was := replace(values[(round+i)%len(values)]); d.parse() == nil {
					replace(was)
				} else {
					accepted++
				}
			}
			stored[model.Ref{Kind: fmt.Sprint(d.content["kind"]), Name: fmt.Sprint(d.content["name"])}] = d.parse()
		}
		all := policy.ReadEnforced(stored, nil)
		all.Keys, g.in.Policies = keys, &all
		if s := snapshot.Build(g.in); len(all.Unsupported) > 0 || len(service(s, payments, 8080).Rules) == 0 || len(service(s, payments, 9090).Rules) == 0 {
			t.Fatalf("round %d: not all documents reach Envoy: %v, %v", round, all.Unsupported, s.Problems)
		}
		g.push(t)
	}
	t.Logf("%d values were accepted", accepted)
}
