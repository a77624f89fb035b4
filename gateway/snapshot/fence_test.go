package snapshot

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

func payPolicy(name string, o policy.RegionOrder) policy.FailoverPolicy {
	return policy.FailoverPolicy{Name: name, Spec: policy.FailoverPolicySpec{Namespace: pay.Namespace, Services: []string{pay.Name}, Failover: []policy.RegionOrder{o}}}
}

func TestOnlyActiveAndReadyWorkloadsAreEndpoints(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var m Memory
		for range 3 {
			in, cluster := base(), rapid.SampledFrom([]string{"", "a", "b", "c"})
			o := policy.RegionOrder{From: policy.Any, Unready: policy.UnreadyReject, Active: cluster.Draw(t, "active")}
			o.Paused = o.Active != "" && rapid.Bool().Draw(t, "paused")
			unready := model.ClusterName(cluster.Draw(t, "unready"))
			in.Failover = []policy.FailoverPolicy{payPolicy("a-rival", policy.RegionOrder{From: euA.Region, Only: true}), payPolicy("writer", o)}
			in.Workloads[0].Health.Ready, in.Drains = unready != "a", map[model.ClusterName]uint32{model.ClusterName(cluster.Draw(t, "drained")): 0}
			for _, i := range in.Imports {
				if i.Cluster == unready {
					i.Record.Capacity[0].Ready = 0
				}
			}
			s := m.Build(in)
			var got []model.ClusterName
			for _, p := range s.Services[0].Assignments[0].Assignment.Priorities {
				for _, g := range p.Groups {
					got = append(got, g.Cluster)
				}
			}
			want := slices.DeleteFunc([]model.ClusterName{"a", "b", "c"}, func(c model.ClusterName) bool {
				return c == unready || o.Paused || o.Active != "" && o.Active != string(c)
			})
			if slices.Sort(got); !slices.Equal(got, want) || (len(s.Passthrough[0].Endpoints) > 0) != slices.Contains(want, "a") {
				t.Fatalf("clients use %v and the gateway %v, want %v", got, s.Passthrough[0].Endpoints, want)
			}
			w := s.Workloads[0]
			if w.AccessTo(0).Fence.Closed != o.Excludes("a") || w.AccessTo(0).Fence.Policy != "writer" {
				t.Fatalf("the sidecar has %+v", w.Access)
			}
		}
	})
}

func TestStrandedConnections(t *testing.T) {
	in, sql := base(), port(5432, "sql", model.ProtocolTCP)
	open := map[Connections]bool{{pay, euA, "a"}: true, {pay, euA, "c"}: true}
	if got := Build(in).Stranded(open); len(got) > 0 {
		t.Errorf("HTTP requests are reported: %v", got)
	}
	in.Workloads, in.Imports = []model.Workload{workload("w1", pay, euA, sql)}, []Import{imported1("c", pay, usA, 1, sql)}
	s := Build(in)
	if got := s.Stranded(open); len(got) != 1 || got[0].Related != "cluster/c" {
		t.Errorf("got %v, want those in c", got)
	}
	s.Services[0].Rules = []CallRule{{Backends: []Backend{{SNI: s.Services[0].SNI, Clusters: []string{"c"}}}}}
	if got := s.Stranded(open); len(got) > 0 {
		t.Errorf("routed connections are reported: %v", got)
	}
}
