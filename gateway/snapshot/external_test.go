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

// genExternal draws documents about the services that genInputs draws.
func genExternal(t *rapid.T) (out []policy.ExternalService) {
	for i := range rapid.IntRange(0, 2).Draw(t, "outside") {
		k := genKey.Draw(t, "external")
		out = append(out, external(fmt.Sprint("e", i), k, rapid.SampledFrom([]string{"a", "b", "*"}).Draw(t, "callers")))
	}
	return out
}

func external(name string, k model.ServiceKey, callers string) policy.ExternalService {
	return policy.ExternalService{Name: name, Spec: policy.ExternalServiceSpec{
		Namespace: k.Namespace, Service: k.Name, Ports: []policy.ExternalPort{{Name: "http", Number: 80, Protocol: "http"}},
		Steps: []policy.ExternalStep{{Addresses: []string{"api.example.com"}}}, From: []policy.ExternalCaller{{Clusters: []string{callers}}},
	}}
}

// Laws: a service of the federation comes before one outside it, who is kept out calls nothing there, and nothing outside has endpoints or leaves by a
// gateway.
func TestExternalServiceLaws(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := genInputs(t)
		s := Build(in)
		for _, sp := range s.Services {
			if sp.External == nil {
				continue
			}
			if slices.ContainsFunc(in.Workloads, func(w model.Workload) bool { return w.Service == sp.Service && serves(&w) }) {
				t.Fatalf("%s is outside, and a workload serves it", sp.Service)
			}
			if slices.ContainsFunc(sp.Assignments, func(a LocalAssignment) bool { return len(a.Assignment.Priorities) > 0 }) || len(sp.Identities)+len(sp.Terminators) > 0 {
				t.Fatalf("%s is outside, and has endpoints: %+v", sp.Service, sp)
			}
			if slices.ContainsFunc(s.Passthrough, func(p *Passthrough) bool { return p.SNI == sp.SNI }) {
				t.Fatalf("gateways lead others to %s", sp.SNI)
			}
		}
		for _, w := range s.Workloads {
			for _, c := range w.Calls {
				i := slices.IndexFunc(s.Services, func(sp *ServicePort) bool { return sp.SNI == c.SNI })
				if e := s.Services[i].External; e != nil && e.Spec.From[0].Clusters[0] == "b" {
					t.Fatalf("%s calls %s, which lets in cluster b only", w.ID, c.SNI)
				}
			}
		}
	})
}

func TestWhatIsSaidOfExternalServices(t *testing.T) {
	db := model.ServiceKey{Namespace: "shop", Name: "db"}
	to := func(k model.ServiceKey) policy.Target {
		return policy.Target{Namespaces: []string{k.Namespace}, Services: []string{k.Name}}
	}
	route := func(k model.ServiceKey, change func(*policy.HTTPRouteRule)) policy.Enforced {
		r := policy.HTTPRouteRule{BackendRefs: []policy.HTTPBackendRef{{Name: k.Name}}}
		change(&r)
		return policy.Enforced{HTTPRoutes: []policy.HTTPRoute{{Name: "r", Spec: policy.HTTPRouteSpec{
			ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: pay.Namespace, Name: pay.Name}}, Rules: []policy.HTTPRouteRule{r},
		}}}}
	}
	for name, c := range map[string]struct {
		policies policy.Enforced
		caller   string
		want     []string
	}{
		"a caller that may": {policy.Enforced{External: []policy.ExternalService{external("e", db, "a")}}, "", nil},
		"a caller that may not": {policy.Enforced{External: []policy.ExternalService{external("e", db, "b")}},
			"upstream shop/db: service is outside the federation, and ExternalService e does not allow client spiffe://a.acme/ns/shop/sa/web: add it to spec.from", nil},
		"no step for the caller": {policy.Enforced{External: []policy.ExternalService{func() policy.ExternalService {
			e := external("e", db, "a")
			e.Spec.Steps[0].Regions = []string{"us"}
			return e
		}()}}, "upstream shop/db: service is outside the federation, and ExternalService e has no step for clients in cluster a and region eu", nil},
		"a service of the federation": {policy.Enforced{External: []policy.ExternalService{external("d", db, "a"), external("e", pay, "a")}}, "",
			[]string{"ExternalService e: service shop/pay also exists in the federation"}},
		"two documents": {policy.Enforced{External: []policy.ExternalService{external("d", db, "a"), external("e", db, "b")}, Since: map[model.Ref]uint64{externalRef("d"): 2, externalRef("e"): 1}},
			"upstream shop/db: service is outside the federation, and ExternalService e", []string{"ExternalService d: ExternalService e also defines service shop/db and takes precedence"}},
		"policies for servers": {policy.Enforced{
			External:      []policy.ExternalService{external("e", db, "a")},
			Authorization: []policy.AuthorizationPolicy{{Name: "p", Spec: policy.AuthorizationPolicySpec{Target: to(db)}}, {Name: "q", Spec: policy.AuthorizationPolicySpec{Target: policy.Target{Namespaces: []string{"*"}}}}},
			RateLimits:    []policy.RateLimit{{Name: "l", Spec: policy.RateLimitSpec{Target: to(db)}}},
		}, "", []string{"AuthorizationPolicy p: service shop/db is outside the federation", "RateLimit l: service shop/db is outside the federation"}},
		"a backend": {route(db, func(*policy.HTTPRouteRule) {}), "", nil},
		"a backend in a cluster": {route(db, func(r *policy.HTTPRouteRule) { r.BackendRefs[0].Clusters = []string{"a"} }), "",
			[]string{"HTTPRoute r: backend db.shop is outside the federation and not served by any cluster"}},
		"a backend with another Host": {route(db, func(r *policy.HTTPRouteRule) {
			r.Filters = []policy.HTTPRouteFilter{{Type: policy.FilterRewrite, URLRewrite: &policy.HTTPURLRewriteFilter{Hostname: "x.example"}}}
		}), "", []string{"HTTPRoute r: backend db.shop is outside the federation, so urlRewrite.hostname is ignored"}},
	} {
		t.Run(name, func(t *testing.T) {
			in := base()
			if c.policies.External == nil {
				c.policies.External = []policy.ExternalService{external("e", db, "a")}
			}
			in.Policies = &c.policies
			web := workload("w9", model.ServiceKey{}, euA)
			web.Namespace, web.ServiceAccount, web.Upstreams = "shop", "web", []model.Upstream{{Service: db, Bind: "127.0.0.1:1"}}
			in.Workloads = append(in.Workloads, web)
			s := Build(in)
			var got []string
			for _, p := range s.Problems {
				if p.Code == model.ProblemPolicyIneffective {
					got = append(got, p.Text)
				}
			}
			if !slices.EqualFunc(got, c.want, strings.HasPrefix) {
				t.Errorf("got %q\nwant %q", got, c.want)
			}
			caller := s.Workload("w9")
			if c.caller == "" && (len(caller.Problems) > 0 || len(caller.Calls) != 1) || c.caller != "" && (len(caller.Problems) != 1 || !strings.HasPrefix(caller.Problems[0].Text, c.caller)) {
				t.Errorf("the caller has %+v, %q", caller.Calls, model.ProblemTexts(caller.Problems))
			}
		})
	}
}

// A failover policy that names a service outside the federation has no effect on it.
func TestFailoverOfExternalServices(t *testing.T) {
	in := base()
	db := model.ServiceKey{Namespace: "shop", Name: "db"}
	in.Policies = &policy.Enforced{External: []policy.ExternalService{external("e", db, "a")}}
	in.Failover = []policy.FailoverPolicy{{Name: "f", Spec: policy.FailoverPolicySpec{Services: []string{"db"}, Failover: []policy.RegionOrder{{From: "*", To: []string{"us"}}}}}}
	wantProblem(t, Build(in).Problems, "FailoverPolicy f: service shop/db is outside the federation", "ExternalService e")
}

// Routes see a service come home although its port stays the same.
func TestAMemorySeesAServiceComeHome(t *testing.T) {
	db := model.ServiceKey{Namespace: "shop", Name: "db"}
	in := base()
	in.Policies = &policy.Enforced{External: []policy.ExternalService{external("e", db, "a")}, HTTPRoutes: []policy.HTTPRoute{{Name: "r", Spec: policy.HTTPRouteSpec{
		ParentRefs: []policy.ParentReference{{Kind: policy.RefService, Namespace: pay.Namespace, Name: pay.Name}},
		Rules:      []policy.HTTPRouteRule{{BackendRefs: []policy.HTTPBackendRef{{Name: db.Name, Clusters: []string{"a"}}}}},
	}}}}
	var m Memory
	m.Build(in)
	in.Workloads = append(slices.Clone(in.Workloads), workload("w2", db, euA, port(80, "http", model.ProtocolHTTP)))
	if got, want := m.Build(in), Build(in); !reflect.DeepEqual(got, want) || len(find(t, got, "p.80.pay.shop.svc.clusterset.local").Rules[0].Backends[0].Clusters) != 1 {
		t.Errorf("with a memory: %+v\nwithout: %+v", got.Problems, want.Problems)
	}
}
