package xds

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

// drawSite is drawSnapshot with revocations, withdrawn roots and a second workload, "v", which may share sections with "w".
func drawSite(t *rapid.T) *snapshot.Snapshot {
	s := drawSnapshot(t)
	other := *rapid.SampledFrom([]*snapshot.Workload{s.Workloads[0], drawSnapshot(t).Workloads[0]}).Draw(t, "like")
	other.ID, other.Namespace = "v", rapid.SampledFrom([]string{"", "web"}).Draw(t, "namespace")
	if rapid.IntRange(0, 3).Draw(t, "at a virtual address") == 0 && len(other.Calls) > 0 {
		other.Calls = append([]snapshot.Call{{Bind: "127.64.0.0:8080", SNI: other.Calls[0].SNI}}, other.Calls...)
	}
	s.Workloads = append(s.Workloads, &other)
	if rapid.Bool().Draw(t, "consumer routes") {
		s.Consumers = map[string]bool{"web": true}
		s.Services = edited(t, s.Services, func(sp *snapshot.ServicePort) {
			sp.Rules, sp.Consumers = nil, map[string][]snapshot.CallRule{"web": sp.Rules}
		})
	}
	if rapid.Bool().Draw(t, "revoked") {
		w := model.RevokedWorkload{Namespace: "n", ServiceAccount: "s0", At: time.UnixMilli(rapid.Int64Range(1, 2).Draw(t, "at"))}
		s.Trust.Revoked = map[string]snapshot.Revoked{"beta.acme": {Workloads: []model.RevokedWorkload{w}, CRLs: [][]byte{{1}}}}
	}
	if n := rapid.Uint64Range(0, 2).Draw(t, "lost roots"); n > 0 {
		s.Withdrawn[snapshot.RootOf("gamma.acme")], s.Withdrawn[snapshot.WorkloadListener("w").Requests()] = n, n
		for _, behind := range s.Terminated {
			s.Withdrawn[snapshot.GatewayListener(behind.SNI).Requests()] = n
		}
	}
	return seal(s)
}

// drawChange returns a snapshot that shares most of its parts with another, as a snapshot.Memory makes them.
func drawChange(t *rapid.T, s *snapshot.Snapshot) *snapshot.Snapshot {
	next, other := *s, drawSite(t)
	for _, what := range rapid.SliceOfN(rapid.IntRange(0, 11), 1, 2).Draw(t, "changes") {
		switch what {
		case 0:
			next.Services = mixed(t, next.Services, other.Services, portSNI)
		case 1:
			next.Workloads = mixed(t, next.Workloads, other.Workloads, func(w *snapshot.Workload) string { return w.ID })
		case 2:
			next.Passthrough = mixed(t, next.Passthrough, other.Passthrough, passthroughSNI)
		case 3:
			next.Terminated = mixed(t, next.Terminated, other.Terminated, terminatedSNI)
		case 4:
			next.Trust = other.Trust
		case 5:
			next.Namespaces, next.Consumers = other.Namespaces, other.Consumers
		case 6:
			next.Withdrawn = other.Withdrawn
		case 7:
			next.Cluster = rapid.SampledFrom([]model.ClusterName{"alpha", "delta"}).Draw(t, "cluster")
		case 8:
			next.Services = edited(t, next.Services, func(sp *snapshot.ServicePort) { sp.Traffic = drawTraffic(t) })
		case 9:
			next.Services = edited(t, next.Services, func(sp *snapshot.ServicePort) {
				e := endpoint("192.0.2.9", rapid.Uint16Range(1, 2).Draw(t, "port"))
				e.Gateway, e.Unreached = true, rapid.Bool().Draw(t, "unreached")
				sp.Assignments = []snapshot.LocalAssignment{{Locality: here, Assignment: route.Assignment{Priorities: []route.Priority{one(group("gamma", "ap", e))}}}}
			})
		case 10:
			next.Passthrough = edited(t, next.Passthrough, func(p *snapshot.Passthrough) { p.Endpoints = []route.Endpoint{endpoint("10.0.0.7", 1)} })
		case 11:
			next.Terminated = edited(t, next.Terminated, func(behind *snapshot.Terminated) { behind.Access.Closed = !behind.Access.Closed })
		}
	}
	return &next
}

// mixed takes each key's part, or its absence, from one of two sorted lists.
func mixed[T any](t *rapid.T, a, b []*T, key func(*T) string) (out []*T) {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(keys(slices.Concat(a, b), key)))) {
		if part := named(rapid.SampledFrom([][]*T{a, b}).Draw(t, name), name, key); part != nil {
			out = append(out, part)
		}
	}
	return out
}

// edited replaces one part of a list by a changed copy.
func edited[T any](t *rapid.T, list []*T, edit func(*T)) []*T {
	if list = slices.Clone(list); len(list) > 0 {
		i := rapid.IntRange(0, len(list)-1).Draw(t, "which")
		part := *list[i]
		edit(&part)
		list[i] = &part
	}
	return list
}

// After any sequence of snapshots a Generator has what a new one would generate, has named every workload whose configuration changed, has left its earlier
// results alone, and keeps no section that a new one would not have.
func TestUpdatedIsGenerated(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var g Generator
		s, last := drawSite(t), map[string]Configuration{}
		for range rapid.IntRange(2, 8).Draw(t, "snapshots") {
			var fresh Generator
			changed := g.Update(s)
			fresh.Update(s)
			for _, id := range []string{"v", "w"} {
				got, want := g.Configuration(id), fresh.Configuration(id)
				same(t, want.Layers.Merged(), got.Layers.Merged())
				if !slices.Equal(got.Problems(), want.Problems()) || got.Digest != want.Digest {
					t.Fatalf("%s has digest %s and problems %v, want %s and %v", id, got.Digest, got.Problems(), want.Digest, want.Problems())
				}
				was, held := last[id]
				if held && !slices.Contains(changed, id) && (was.Digest != got.Digest || !slices.Equal(was.Problems(), got.Problems())) {
					t.Fatalf("%s has changed, and Update has named only %v", id, changed)
				}
				if last[id] = got; was.Layers != nil && was.Layers.Merged().Digest() != was.Digest {
					t.Fatalf("the digest of %s is not, or no longer, that of its resources", id)
				}
			}
			if got, want := sectionsOf(&g), sectionsOf(&fresh); got != want {
				t.Fatalf("%d sections are kept, want %d", got, want)
			}
			if rapid.IntRange(0, 4).Draw(t, "released") == 0 {
				g.Release("v")
				delete(last, "v")
			}
			s = drawChange(t, s)
		}
		g.Release("v")
		if g.Release("w"); len(g.graph.nodes) > 0 {
			t.Fatalf("%d sections are kept for nobody", len(g.graph.nodes))
		}
	})
}

// sectionsOf counts a generator's sections, except those that are used and keyed by a pointer: Envoys with equal settings may or may not share them.
func sectionsOf(g *Generator) (n int) {
	for key, node := range g.graph.nodes {
		if _, byPointer := key.(observedConfig); !byPointer || len(node.users) == 0 {
			n++
		}
	}
	return n
}

// withPort returns a snapshot in which one service port is changed.
func withPort(s *snapshot.Snapshot, i int, edit func(*snapshot.ServicePort)) *snapshot.Snapshot {
	next, sp := *s, *s.Services[i]
	edit(&sp)
	next.Services = slices.Clone(s.Services)
	next.Services[i] = &sp
	return &next
}

func TestAChangeCostsWhatChanged(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*snapshot.ServicePort)
		// replaced is the number of resources that the change replaces.
		replaced int
	}{
		"endpoints": {func(sp *snapshot.ServicePort) { sp.Assignments = nil }, 1},
		"circuit breaker": {func(sp *snapshot.ServicePort) {
			sp.Traffic = &policy.TrafficPolicySpec{Circuit: &policy.TrafficCircuit{MaxRequests: 7}}
		}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			var g Generator
			s := large(20)
			g.Update(s)
			before := g.Configuration("open-1").Layers.Merged()
			g.Configuration("open-2")
			g.Configuration("web")
			if changed := g.Update(withPort(s, 10, c.edit)); !slices.Equal(slices.Sorted(slices.Values(changed)), []string{"open-1", "open-2"}) {
				t.Errorf("the change concerns %v, want the workloads that reach the service", changed)
			}
			first, second, replaced := g.Configuration("open-1").Layers, g.Configuration("open-2").Layers, 0
			for typeURL, list := range first.Merged() {
				resource.Differing(before[typeURL], list, func(r *resource.Resource) string {
					return r.Name
				}, func(_, _ *resource.Resource) { replaced++ })
			}
			if replaced != c.replaced {
				t.Errorf("%d resources were replaced, want %d", replaced, c.replaced)
			}
			if &first[0][resource.EndpointType][0] != &second[0][resource.EndpointType][0] {
				t.Error("two workloads that reach all services do not share their list of endpoints")
			}
		})
	}
}
