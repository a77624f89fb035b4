package snapshot

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

// A listener gets a new number if and only if a caller is withdrawn there, even if the agent restarts in between.
func TestWithdrawalsAreNumbered(t *testing.T) {
	domains := []string{"a.acme", "b.acme", "c.acme"}
	rapid.Check(t, func(t *rapid.T) {
		var a Admissions
		before := map[Listener][]string{}
		numbers := map[Listener]map[uint64]bool{}
		for i := range rapid.IntRange(1, 10).Draw(t, "changes") {
			s := &Snapshot{Index: uint64(i / 2), Trust: &Trust{}}
			some := func(name string) []string {
				return slices.Sorted(slices.Values(rapid.SliceOfDistinct(rapid.SampledFrom(domains), rapid.ID).Draw(t, name)))
			}
			for _, d := range some("believed") {
				s.Trust.Bundles = append(s.Trust.Bundles, model.Bundle{TrustDomain: d})
			}
			w := &Workload{Workload: model.Workload{ID: "db", Service: pay, Ports: []model.WorkloadPort{{Port: port(5432, "", model.ProtocolTCP)}}}, Callers: some("workload")}
			gate := &Terminated{SNI: "db", Protocol: model.ProtocolTCP, Callers: some("gateway")}
			s.Workloads, s.Terminated = []*Workload{w}, []*Terminated{gate}
			next, changed := a.Next(s)
			if same := maps.Equal(next.Withdrawn(), a.Withdrawn()); !same && !changed {
				t.Fatal("a withdrawal is nothing new")
			}
			for e, listed := range map[Listener][]string{WorkloadListener("db"): w.Callers, GatewayListener("db"): gate.Callers} {
				now := s.Trust.among(listed)
				lost := slices.ContainsFunc(before[e], func(d string) bool { return !slices.Contains(now, d) })
				was, is := a.Withdrawn()[e], next.Withdrawn()[e]
				if lost != (was != is) {
					t.Fatalf("%s let in %v, and now %v: its number was %d and is %d", e, before[e], now, was, is)
				}
				if lost && numbers[e][is] {
					t.Fatalf("%s gets its number %d again", e, is)
				}
				if numbers[e] == nil {
					numbers[e] = map[uint64]bool{}
				}
				before[e], numbers[e][is] = now, true
			}
			a = next
			if rapid.Bool().Draw(t, "restart") {
				text, err := json.Marshal(a)
				if err != nil {
					t.Fatal(err)
				}
				a = Admissions{}
				if err := json.Unmarshal(text, &a); err != nil {
					t.Fatal(err)
				}
			}
		}
	})
}

// A member that leaves is withdrawn at every listener at once, while the agent holds what everybody needs.
func TestAWithdrawalEverywhereCostsItsSize(t *testing.T) {
	const listeners = 2000
	site := func(callers ...string) *Snapshot {
		s := &Snapshot{Index: 7, Trust: &Trust{Bundles: []model.Bundle{{TrustDomain: "a.acme"}, {TrustDomain: "b.acme"}}}}
		for i := range listeners {
			s.Terminated = append(s.Terminated, &Terminated{SNI: fmt.Sprint("db-", i), Protocol: model.ProtocolTCP, Callers: callers})
		}
		return s
	}
	before, _ := new(Admissions).Next(site("a.acme", "b.acme"))
	after := site("a.acme")
	if cost := testing.AllocsPerRun(1, func() { before.Next(after) }) / listeners; cost > 5 {
		t.Errorf("%.0f allocations for each listener", cost)
	}
	next, _ := before.Next(after)
	if n := len(next.Withdrawn()); n != listeners {
		t.Errorf("%d listeners have a number, want %d", n, listeners)
	}
	if next, _ = next.Next(&Snapshot{Trust: after.Trust}); len(next.Withdrawn()) != 0 {
		t.Errorf("%d listeners that are gone have a number", len(next.Withdrawn()))
	}
}

// A workload without a TCP port, or without callers by the rules, needs no number: HTTP calls are authorized one by one.
func TestCallsNeedNoNumber(t *testing.T) {
	s := &Snapshot{Trust: &Trust{Bundles: []model.Bundle{{TrustDomain: "a.acme"}}}}
	s.Workloads = []*Workload{{Workload: model.Workload{ID: "web", Service: pay, Ports: []model.WorkloadPort{{Port: port(80, "", model.ProtocolHTTP)}}}, Callers: []string{"a.acme"}}}
	s.Terminated = []*Terminated{{SNI: "dns", Protocol: model.ProtocolUDP, Callers: []string{"a.acme"}}}
	a, _ := new(Admissions).Next(s)
	s.Workloads[0].Callers, s.Terminated[0].Callers = nil, nil
	if a, _ = a.Next(s); len(a.Withdrawn()) > 0 {
		t.Errorf("ports without sessions have numbers: %v", a.Withdrawn())
	}
}

// Whatever roots and rules do, and whenever the agent restarts: a connection that was verified by a root that is gone is on a filter chain that was replaced,
// and its requests are denied. No chain is replaced while no root has ever gone.
func TestConnectionsOfWithdrawnRootsAreFoundOut(t *testing.T) {
	type connection struct {
		domain, root string
		chain        uint64
	}
	e := WorkloadListener("web").Requests()
	rapid.Check(t, func(t *rapid.T) {
		var a Admissions
		var open []connection
		anyGone := false
		for range rapid.IntRange(1, 12).Draw(t, "changes") {
			w := &Workload{Workload: model.Workload{ID: "web", Service: pay, Ports: []model.WorkloadPort{{Port: port(80, "", model.ProtocolHTTP)}}}}
			s, roots := &Snapshot{Trust: &Trust{}, Workloads: []*Workload{w}}, map[string]string{}
			for _, d := range []string{"a.acme", "b.acme"} {
				if roots[d] = rapid.SampledFrom([]string{"", "first", "second"}).Draw(t, "root"); roots[d] != "" {
					s.Trust.Bundles = append(s.Trust.Bundles, model.Bundle{TrustDomain: d, Roots: [][]byte{[]byte(roots[d])}})
				}
				if rapid.Bool().Draw(t, "admitted") {
					w.Callers = append(w.Callers, d)
				}
			}
			a, _ = a.Next(s)
			numbers := a.Withdrawn()
			for _, c := range open {
				gone := roots[c.domain] != c.root
				if anyGone = anyGone || gone; gone && slices.Contains(w.Callers, c.domain) && (c.chain >= numbers[RootOf(c.domain)] || c.chain == numbers[e]) {
					t.Fatalf("%+v goes on: %v", c, numbers)
				}
			}
			for _, d := range w.Callers {
				if numbers[e] < numbers[RootOf(d)] || !anyGone && numbers[e] > 0 {
					t.Fatalf("new connections of %s are denied, or the chain was replaced for nothing: %v", d, numbers)
				}
			}
			for _, b := range s.Trust.Bundles {
				open = append(open, connection{b.TrustDomain, roots[b.TrustDomain], numbers[e]})
			}
			if rapid.Bool().Draw(t, "restart") {
				text, err := json.Marshal(a)
				if a = (Admissions{}); err != nil || json.Unmarshal(text, &a) != nil {
					t.Fatal(err)
				}
			}
		}
	})
}

func TestClientsOfDistrustedServersAreRenumbered(t *testing.T) {
	serving := func(sni, domain string, p model.Protocol) *ServicePort {
		return &ServicePort{SNI: sni, Port: port(80, "", p), Identities: []string{model.WorkloadID(domain, "shop", "pay")}}
	}
	all := []*ServicePort{serving("a-http", "a", model.ProtocolHTTP), serving("a-tcp", "a", model.ProtocolTCP), serving("b-tcp", "b", model.ProtocolTCP)}
	root := func(domain, key string) model.Bundle {
		return model.Bundle{TrustDomain: domain, Roots: [][]byte{[]byte(key)}}
	}
	b, rotated := root("b", "1"), root("a", "2")
	rotated.Retired = root("a", "1").Roots
	revoked := map[string]Revoked{"a": {Workloads: []model.RevokedWorkload{{Namespace: "shop", ServiceAccount: "pay", At: time.Unix(1, 0)}}}}
	var a Admissions
	for _, step := range []struct {
		name     string
		services []*ServicePort
		trust    Trust
		want     string
	}{
		{"start", all, Trust{Bundles: []model.Bundle{root("a", "1"), b}}, ""},
		{"rotation", all, Trust{Bundles: []model.Bundle{rotated, b}}, ""},
		{"revocation", all, Trust{Bundles: []model.Bundle{rotated, b}, Revoked: revoked}, "servers servers/a-http servers/a-tcp"},
		{"its expiry", all, Trust{Bundles: []model.Bundle{rotated, b}}, ""},
		{"compromise", all, Trust{Bundles: []model.Bundle{root("a", "3"), b}}, "servers servers/a-http servers/a-tcp"},
		{"b leaves", append(all[:2:2], serving("b-tcp", "a", model.ProtocolTCP)), Trust{Bundles: []model.Bundle{root("a", "3")}}, "servers/b-tcp"},
	} {
		before, s := a.Withdrawn(), &Snapshot{Services: step.services, Trust: &step.trust}
		a, _ = a.Next(s)
		// A restart changes no number.
		text, err := json.Marshal(a)
		if a = (Admissions{}); err != nil || json.Unmarshal(text, &a) != nil {
			t.Fatal(err)
		}
		a, _ = a.Next(s)
		changed := slices.DeleteFunc([]string{"servers", "servers/a-http", "servers/a-tcp", "servers/b-tcp"}, func(e string) bool {
			return a.Withdrawn()[Listener(e)] == before[Listener(e)]
		})
		if got := strings.Join(changed, " "); got != step.want {
			t.Errorf("%s: renumbered %q, want %q", step.name, got, step.want)
		}
	}
}

// The revocation arrives after its workload has left the service, which has then gone from all routes.
func TestRoutesToARevokedServerAreRenumbered(t *testing.T) {
	serving := func(name string, p model.Protocol, rules ...CallRule) *ServicePort {
		return &ServicePort{SNI: name, Port: port(80, "", p), Identities: []string{model.WorkloadID("a", "shop", name)}, Rules: rules}
	}
	to := func(sni string) []CallRule { return []CallRule{{Backends: []Backend{{SNI: sni}}}} }
	site := func(backend string, services ...*ServicePort) *Snapshot {
		listener := func(number int32, sni string) *IngressListener {
			l := &IngressListener{Hosts: []*IngressHost{{Rules: to(sni)}}}
			l.Port = number
			return l
		}
		return &Snapshot{
			TrustDomain: "b", Trust: &Trust{},
			Services:  append([]*ServicePort{serving("dns", model.ProtocolUDP), serving("front", model.ProtocolHTTP, to(backend)...)}, services...),
			Ingresses: []*Ingress{{Gateway: &policy.GatewayObject{}, Listeners: []*IngressListener{listener(80, backend), listener(81, "dns")}}},
		}
	}
	a, _ := new(Admissions).Next(site("pay", serving("pay", model.ProtocolHTTP)))
	s := site("")
	if a, _ = a.Next(s); len(a.Withdrawn()) > 0 {
		t.Errorf("numbers without a withdrawal: %v", a.Withdrawn())
	}
	s.Trust = &Trust{Revoked: map[string]Revoked{"a": {Workloads: []model.RevokedWorkload{{Namespace: "shop", ServiceAccount: "pay", At: time.Unix(1, 0)}}}}}
	a, _ = a.Next(s)
	if want := map[Listener]uint64{AnyServers: 1, ServersOf("front"): 1, IngressServers(model.ServiceKey{}, 80): 1}; !maps.Equal(a.Withdrawn(), want) {
		t.Errorf("got %v, want %v", a.Withdrawn(), want)
	}
}

func TestStreamsAreRenumberedOnceForEachRevocation(t *testing.T) {
	revoked := func(domain string, at int64) map[string]Revoked {
		return map[string]Revoked{domain: {Workloads: []model.RevokedWorkload{{At: time.Unix(at, 0)}}}}
	}
	var a Admissions
	for i, step := range []struct {
		revoked map[string]Revoked
		want    uint64
	}{{nil, 0}, {revoked("b", 1), 0}, {revoked("a", 2), 1}, {revoked("a", 2), 1}, {nil, 1}, {revoked("a", 3), 2}} {
		a, _ = a.Next(&Snapshot{
			Trust:      &Trust{Bundles: []model.Bundle{{TrustDomain: "a"}, {TrustDomain: "b"}}, Revoked: step.revoked},
			Terminated: []*Terminated{{SNI: "web", Protocol: model.ProtocolHTTP, Callers: []string{"a"}}},
		})
		text, err := json.Marshal(a)
		if a = (Admissions{}); err != nil || json.Unmarshal(text, &a) != nil {
			t.Fatal(err)
		}
		if got := a.Withdrawn()[GatewayListener("web").Streams()]; got != step.want {
			t.Errorf("step %d: number %d, want %d", i, got, step.want)
		}
	}
}
