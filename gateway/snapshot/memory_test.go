package snapshot

import (
	"fmt"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
)

// alter changes one of the things that inputs are made of, and nothing of the inputs given.
func alter(t *rapid.T, in Inputs) Inputs {
	other := genInputs(t)
	switch rapid.IntRange(0, 19).Draw(t, "what changes") {
	case 0:
		in.Workloads = other.Workloads
	case 1:
		in.Imports = other.Imports
	case 2:
		in.Exports = other.Exports
	case 3:
		in.Bundles = other.Bundles
	case 4:
		in.VIPs = map[model.ServiceKey]netip.Addr{genKey.Draw(t, "service"): netip.MustParseAddr("127.64.0.9")}
	case 5:
		bad := []route.GatewayPoint{{Address: "192.0.2.9", Port: 1, Reach: route.ReachBad}}
		in.Gateways = map[model.ClusterName][]route.GatewayPoint{"b": rapid.SampledFrom([][]route.GatewayPoint{nil, bad}).Draw(t, "gateways")}
	case 6:
		k := route.RampKey{Service: genKey.Draw(t, "service"), Cluster: model.ClusterName(rapid.SampledFrom([]string{"a", "b"}).Draw(t, "cluster")), Locality: euA}
		in.Ramps = map[route.RampKey]uint32{k: rapid.Uint32Range(0, 100).Draw(t, "percent")}
		in.Drains = rapid.MapOfN(rapid.Just(k.Cluster), rapid.Uint32Range(0, 50), 0, 1).Draw(t, "drains")
	case 7:
		order := policy.RegionOrder{From: "*", To: []string{"us"}, Only: rapid.Bool().Draw(t, "only")}
		if rapid.Bool().Draw(t, "steps") {
			order.To, order.Steps = nil, []policy.FailoverStep{{Clusters: []string{"b"}}}
		}
		in.Failover = []policy.FailoverPolicy{{Name: "f", Spec: policy.FailoverPolicySpec{Failover: []policy.RegionOrder{order}}}}
	case 8:
		if in.Imports = slices.Clone(in.Imports); len(in.Imports) > 0 {
			imp := &in.Imports[rapid.IntRange(0, len(in.Imports)-1).Draw(t, "which")]
			imp.Stale = !imp.Stale
		}
	case 12:
		if len(in.Imports) > 0 {
			in = flip(in, rapid.IntRange(0, len(in.Imports)-1).Draw(t, "which"))
		}
	case 13:
		if in.Pods = slices.Clone(in.Pods); len(in.Pods) > 0 {
			p := &in.Pods[rapid.IntRange(0, len(in.Pods)-1).Draw(t, "which")]
			p.Workloads = slices.Clone(p.Workloads)
			p.Workloads[0].Health.Ready = !p.Workloads[0].Health.Ready
		}
	case 14:
		in.Policies = other.Policies
	case 15:
		if in.Workloads = slices.Clone(in.Workloads); len(in.Workloads) > 0 {
			last := &in.Workloads[len(in.Workloads)-1]
			last.Health.Ready = !last.Health.Ready
		}
	case 16, 17, 18, 19:
		if in.Policies != nil && other.Policies != nil {
			p := *in.Policies
			p.Authorization, p.RateLimits = oneChanged(t, p.Authorization, other.Policies.Authorization), oneChanged(t, p.RateLimits, other.Policies.RateLimits)
			p.Traffic, p.HTTPRoutes = oneChanged(t, p.Traffic, other.Policies.Traffic), oneChanged(t, p.HTTPRoutes, other.Policies.HTTPRoutes)
			in.Policies = &p
		}
	case 10:
		in.OwnExports = other.OwnExports
	case 11:
		in.EgressPorts = other.EgressPorts
	case 9:
		if in.Workloads = slices.Clone(in.Workloads); len(in.Workloads) > 0 {
			in.Workloads[0].Health.Ready = !in.Workloads[0].Health.Ready
		}
	}
	return in
}

// oneChanged returns a list in which one entry at most is replaced by that of another list, or removed.
func oneChanged[T any](t *rapid.T, list, other []T) []T {
	switch i := rapid.IntRange(0, 3).Draw(t, "which policy"); {
	case i >= len(list):
		return list
	case i >= len(other):
		return slices.Concat(list[:i], list[i+1:])
	default:
		return slices.Concat(list[:i], other[i:i+1], list[i+1:])
	}
}

// together moves exported workloads without an Envoy from Workloads to Pods, grouped by service.
func together(in Inputs) Inputs {
	pods := map[model.ServiceKey][]model.Workload{}
	in.Workloads = slices.DeleteFunc(slices.Clone(in.Workloads), func(w model.Workload) bool {
		if w.Plain && w.Export {
			pods[w.Service] = append(pods[w.Service], w)
		}
		return w.Plain && w.Export
	})
	for k, list := range pods {
		in.Pods = append(in.Pods, model.ServicePods{Service: k, Workloads: list})
	}
	return in
}

func TestPodsAreWorkloads(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := genInputs(t)
		if got, want := Build(together(in)), Build(in); !reflect.DeepEqual(got, want) {
			t.Fatalf("told together: %+v\none by one: %+v", got, want)
		}
	})
}

// Whatever the sequence of inputs, a Memory gives the same snapshots as none, and earlier snapshots stay unchanged. The observed changes add up to
// the present availability.
func TestAMemoryChangesNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		changed := genInputs(t)
		if rapid.Bool().Draw(t, "pods together") {
			changed = together(changed)
		}
		var m Memory
		var snapshots, fresh []*Snapshot
		available := route.Available{}
		for range rapid.IntRange(1, 8).Draw(t, "derivations") {
			in := changed
			if in.Pods == nil && rapid.Bool().Draw(t, "pods together now") {
				in = together(in)
			}
			if rapid.Bool().Draw(t, "build") {
				s := m.Build(in)
				if !reflect.DeepEqual(s, Build(in)) {
					t.Fatalf("with a memory: %+v\nwithout: %+v", s, Build(in))
				}
				snapshots, fresh = append(snapshots, s), append(fresh, Build(in))
			}
			if rapid.Bool().Draw(t, "observe") {
				for k, c := range m.Observe(in) {
					if before, there := available[k]; (c.Was == route.Gone) == there || there && c.Was != route.AvailabilityOf(before) {
						t.Fatalf("%v was %v, which is said to have been %v", k, before, c.Was)
					}
					if available[k] = c.Is == route.Ready; c.Is == route.Gone {
						delete(available, k)
					}
				}
				if !reflect.DeepEqual(available, Observe(in)) {
					t.Fatalf("with a memory: %v\nwithout: %v", available, Observe(in))
				}
			}
			changed = alter(t, changed)
		}
		if !reflect.DeepEqual(snapshots, fresh) {
			t.Fatal("a later build has changed an earlier snapshot")
		}
	})
}

func TestAMemorySeesRamps(t *testing.T) {
	in := base()
	var m Memory
	before := m.Build(in)
	in.Ramps = map[route.RampKey]uint32{{Service: pay, Cluster: "a", Locality: euA}: 10}
	after := m.Build(in)
	if !reflect.DeepEqual(after, Build(in)) || reflect.DeepEqual(after, before) {
		t.Error("a ramp that begins is not seen")
	}
	in.Ramps = nil
	if again := m.Build(in); !reflect.DeepEqual(again, before) {
		t.Error("a ramp that ends is not seen")
	}
}

func TestUnchangedServicesAreDerivedOnce(t *testing.T) {
	in := many(10)
	var m Memory
	before := m.Build(in)
	in = flip(in, 4)
	after := m.Build(in)
	for i, p := range after.Services {
		if shared, changed := p == before.Services[i], p.Service == in.Imports[4].Record.Service; shared == changed {
			t.Errorf("%s: shared with the build before: %v, changed: %v", p.SNI, shared, changed)
		}
	}
	for i, w := range after.Workloads {
		if w != before.Workloads[i] {
			t.Errorf("%s has not changed and is another", w.ID)
		}
	}
}

func TestANewServiceResolvesNoOtherUpstream(t *testing.T) {
	const callers = 2000
	with := base()
	for i := range callers {
		w := workload(fmt.Sprint("c", i), model.ServiceKey{}, euA)
		w.Upstreams = []model.Upstream{{Service: pay, Bind: "127.0.0.1:1"}}
		with.Workloads = append(with.Workloads, w)
	}
	without := with
	with.Workloads = append(slices.Clone(with.Workloads), workload("n1", model.ServiceKey{Namespace: "shop", Name: "new"}, euA, port(80, "http", model.ProtocolHTTP)))
	var m Memory
	if n := testing.AllocsPerRun(3, func() { m.Build(with); m.Build(without) }); n > callers {
		t.Errorf("%.0f allocations beside %d workloads that the service does not concern", n, callers)
	}
}

func TestAMemorySeesWhoMayCallAnExternalService(t *testing.T) {
	in, db := base(), model.ServiceKey{Namespace: "shop", Name: "db"}
	in.Workloads[0].Upstreams = []model.Upstream{{Service: db, Bind: "127.0.0.1:1"}}
	var m Memory
	for _, callers := range []string{"a", "b", "a"} {
		in.Policies = &policy.Enforced{External: []policy.ExternalService{external("e", db, callers)}}
		if calls := m.Build(in).Workload(in.Workloads[0].ID).Calls; (len(calls) == 1) != (callers == "a") {
			t.Errorf("cluster %s may call, and a workload of cluster a has %+v", callers, calls)
		}
	}
}

func TestAChangedPolicyDerivesOnlyItsServices(t *testing.T) {
	in, target := many(10), model.ServiceKey{Namespace: "shop", Name: "service-4"}
	var m Memory
	m.Build(in)
	in.Policies = &policy.Enforced{Traffic: []policy.TrafficPolicy{{Name: "p", Spec: policy.TrafficPolicySpec{
		Target: policy.Target{Namespaces: []string{target.Namespace}, Services: []string{target.Name}}, Circuit: &policy.TrafficCircuit{MaxRequests: 7},
	}}}}
	if m.Observe(in); len(m.outdated) != 1 || !m.outdated[m.services[target]] {
		t.Errorf("%d services are derived again, want %s alone", len(m.outdated), target)
	}
}

func TestAWorkloadThatReturnsGetsThePolicyThatItMissed(t *testing.T) {
	in := base()
	var m Memory
	m.Build(in)
	in.Policies = &policy.Enforced{Authorization: []policy.AuthorizationPolicy{{Name: "p", Spec: policy.AuthorizationPolicySpec{
		Target: policy.Target{Namespaces: []string{pay.Namespace}, Services: []string{pay.Name}}, Action: policy.ActionAllow,
	}}}}
	away := in
	away.Workloads = nil
	m.Observe(away)
	if w := m.Build(in).Workloads[0]; !w.AccessTo(0).Closed {
		t.Errorf("%s has no policy", w.ID)
	}
}

// Others still hold the parts of the previous build: parts that are derived anew with equal content must not use memory twice.
func TestWhatIsDerivedAnewAndTheSameIsShared(t *testing.T) {
	in := many(10)
	var m Memory
	before := m.Build(in)
	in.Members = maps.Clone(in.Members)
	in.Members["newcomer"] = model.Cluster{Name: "newcomer", TrustDomain: "newcomer.acme"}
	if after := m.Build(in); !slices.Equal(after.Services, before.Services) || !slices.Equal(after.Terminated, before.Terminated) {
		t.Error("a member that offers nothing gives services other parts")
	}
}

// leaves calls visit for every settable value below v that is no struct, list or pointer, with a way to change it. Empty lists and
// nil pointers are filled first, so that no field is overlooked, also not one that is added later.
func leaves(v reflect.Value, path string, visit func(path string, change func())) {
	switch v.Kind() {
	case reflect.Struct:
		if addr, ok := v.Addr().Interface().(*netip.Addr); ok {
			visit(path, func() { *addr = addr.Next() })
			return
		}
		if to, ok := v.Addr().Interface().(*netip.AddrPort); ok {
			visit(path, func() { *to = netip.AddrPortFrom(to.Addr(), to.Port()+1) })
			return
		}
		if at, ok := v.Addr().Interface().(*time.Time); ok {
			visit(path, func() { *at = at.Add(time.Second) })
			return
		}
		for i := range v.NumField() {
			leaves(v.Field(i), path+"."+v.Type().Field(i).Name, visit)
		}
	case reflect.Slice:
		if v.Len() == 0 {
			v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		}
		for i := range v.Len() {
			leaves(v.Index(i), path+"[]", visit)
		}
	case reflect.Pointer:
		if v.IsNil() {
			v.Set(reflect.New(v.Type().Elem()))
		}
		leaves(v.Elem(), path, visit)
	case reflect.Map:
		visit(path, func() {
			grown := reflect.MakeMap(v.Type())
			value := reflect.New(v.Type().Elem()).Elem()
			if value.Kind() == reflect.String {
				value.SetString("a value")
			}
			grown.SetMapIndex(reflect.ValueOf("a key"), value)
			v.Set(grown)
		})
	case reflect.String:
		visit(path, func() { v.SetString(v.String() + "x") })
	case reflect.Bool:
		visit(path, func() { v.SetBool(!v.Bool()) })
	case reflect.Int, reflect.Int32:
		visit(path, func() { v.SetInt(v.Int() + 1) })
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		visit(path, func() { v.SetUint(v.Uint() + 1) })
	default:
		panic("a kind of field that the test does not know: " + path)
	}
}

// Every field must count in these comparisons: otherwise a stale part would stay in use.
func TestEveryFieldCountsForTheMemory(t *testing.T) {
	check := func(fresh func() any, same func(a, b any) bool) {
		for i := 0; ; i++ {
			a, b := fresh(), fresh()
			seen, changed := 0, ""
			leaves(reflect.ValueOf(a).Elem(), "", func(string, func()) {})
			leaves(reflect.ValueOf(b).Elem(), "", func(path string, change func()) {
				if seen++; seen == i {
					change()
					changed = path
				}
			})
			if same(a, b) != (changed == "") {
				t.Errorf("%T: %q changed: counts for the same: %v", a, changed, same(a, b))
			}
			if i > seen {
				return
			}
		}
	}
	check(func() any { return &model.Workload{} }, func(a, b any) bool { return sameWorkload(a.(*model.Workload), b.(*model.Workload)) })
	check(func() any { return &Import{} }, func(a, b any) bool { return sameImport(*a.(*Import), *b.(*Import)) })
}

// many returns the inputs of a site in three zones that imports that many services, each from two clusters.
func many(services int) Inputs {
	in := base()
	in.Workloads = append(in.Workloads, workload("w2", pay, euB), workload("w3", pay, usA))
	for i := range services {
		k := model.ServiceKey{Namespace: "shop", Name: fmt.Sprintf("service-%d", i)}
		for j, c := range []string{"b", "c"} {
			in.Imports = append(in.Imports, imported1(c, k, []model.Locality{euB, usA}[j], 3, port(80, "http", model.ProtocolHTTP)))
		}
	}
	return in
}

// flip gives one import another capacity, as a new record would.
func flip(in Inputs, at int) Inputs {
	in.Imports = slices.Clone(in.Imports)
	r := *in.Imports[at].Record
	r.Capacity = slices.Clone(r.Capacity)
	r.Capacity[0].Ready = 3 - r.Capacity[0].Ready
	in.Imports[at].Record = &r
	return in
}

// BenchmarkBuild measures a site that imports 1,000 services from two clusters each, built without a memory and after a change of one service.
func BenchmarkBuild(b *testing.B) {
	in := many(1000)
	b.Run("all", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			if s := Build(in); len(s.Services) != 1001 {
				b.Fatal(len(s.Services), s.Problems)
			}
		}
	})
	b.Run("one change", func(b *testing.B) {
		b.ReportAllocs()
		var m Memory
		m.Build(in)
		for b.Loop() {
			in = flip(in, 7)
			m.Build(in)
		}
	})
}

func BenchmarkObserve(b *testing.B) {
	in := many(1000)
	b.Run("all", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			Observe(in)
		}
	})
	b.Run("one change", func(b *testing.B) {
		b.ReportAllocs()
		var m Memory
		m.Observe(in)
		for b.Loop() {
			in = flip(in, 7)
			m.Observe(in)
		}
	})
}
