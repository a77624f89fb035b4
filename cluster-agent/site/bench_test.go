package site

import (
	"fmt"
	"runtime"
	"slices"
	"testing"

	hansev1 "github.com/hanse-mesh/hanse/api/gen/hanse/v1"
	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/cluster-agent/site/sitetest"
	"github.com/hanse-mesh/hanse/cluster-agent/source"
)

// BenchmarkSite measures the cost of one change in the agent's core, from its arrival to the snapshot, at a site with n workloads of its own, n imported services and n
// policies.
func BenchmarkSite(b *testing.B) {
	for _, n := range []int{1000, 10000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) { benchmarkSite(b, n) })
	}
}

func benchmarkSite(b *testing.B, n int) {
	own, us := sitetest.NewPeer(b, "eu", 1), sitetest.NewPeer(b, "us", 2)
	s := newSite(b, b.TempDir(), own)
	s.out.Quiet = true
	view := sitetest.Open(sitetest.View(b, own, us))
	var locals []model.Workload
	var services []string
	for i := range n {
		locals, services = append(locals, sitetest.Workload(fmt.Sprint("local-", i), fmt.Sprint("local-", i/10))), append(services, fmt.Sprint("service-", i))
		kind, spec := "TrafficPolicy", fmt.Sprintf(`"target":{"namespaces":["shop"],"services":["service-%d"]},"circuit":{"maxRequests":1}`, i)
		if i%2 == 1 {
			kind, spec = "AuthorizationPolicy", fmt.Sprintf(`"target":{"namespaces":["shop"],"services":["local-%d"]},"action":"Allow","rules":[{}]`, i/10)
		}
		view.Documents = view.Documents.With(model.Ref{Kind: kind, Name: fmt.Sprint("p-", i)}, fmt.Appendf(nil, `{"name":"p-%d","spec":{%s}}`, i, spec))
	}
	told := view.Proto(false)
	s.State(told)
	s.Take(FromProxies, sitetest.All(locals...))
	s.Import(us.Offers(b, 1, services...))
	for name, change := range map[string]func(){
		"import": func() { s.Import(us.Another(b, s.Imported())) },
		"own workload": func() {
			locals[7].Health.Ready = !locals[7].Health.Ready
			s.Take(FromProxies, source.Update{Upserts: locals[7:8]})
		},
		"policy": func() {
			// As the uplink does, it shares the entries of the other policies.
			policies := slices.DeleteFunc(slices.Clone(told.GetPolicies()), func(p *hansev1.Policy) bool { return p.GetName() == "p-0" })
			policies = append(policies, &hansev1.Policy{Kind: "TrafficPolicy", Name: "p-0", Json: fmt.Appendf(nil,
				`{"name":"p-0","spec":{"target":{"namespaces":["shop"],"services":["service-0"]},"circuit":{"maxRequests":%d}}}`, told.GetIndex())})
			told = &hansev1.State{Index: told.GetIndex() + 1, Federation: told.GetFederation(), Clusters: told.GetClusters(), Bundles: told.GetBundles(), Policies: policies}
			s.State(told)
		},
	} {
		b.Run(name, func(b *testing.B) {
			s.Step(true, sitetest.Start)
			s.Build()
			b.ReportAllocs()
			for b.Loop() {
				change()
				if s.Step(true, sitetest.Start); s.Build() == nil {
					b.Fatal("no snapshot")
				}
			}
		})
	}
}

// BenchmarkCluster is what one change costs the core of a Kubernetes cluster's agent, from its arrival to the snapshot, with 1,000 exported
// services of ten pods, and as many services of another cluster.
func BenchmarkCluster(b *testing.B) {
	own, us := sitetest.NewPeer(b, "eu", 1), sitetest.NewPeer(b, "us", 2)
	s := siteOf(b, b.TempDir(), own, FromProxies, FromKubernetes)
	s.out.Quiet = true
	s.State(sitetest.Open(sitetest.View(b, own, us)).Proto(false))
	full := source.Update{Full: true}
	var services []string
	for i := range 1000 {
		name := fmt.Sprint("service-", i)
		services = append(services, name)
		e := sitetest.ExportOf(name)
		e.Ports = []model.Port{{Name: "http", Number: 8080, Protocol: model.ProtocolHTTP}}
		full.Exports = append(full.Exports, e)
		pods := model.ServicePods{Service: e.Service}
		for j := range 10 {
			w := pod(fmt.Sprintf("shop/%s/%d", name, j), fmt.Sprintf("10.%d.%d.%d", j, i/250, i%250+1))
			w.Service.Name = name
			pods.Workloads = append(pods.Workloads, w)
		}
		full.Pods = append(full.Pods, pods)
	}
	s.Take(FromProxies, sitetest.All())
	s.Take(FromKubernetes, full)
	s.Import(us.Offers(b, 1, services...))
	s.Step(true, sitetest.Start)
	change := func() {
		pods := &full.Pods[7]
		pods.Workloads = slices.Clone(pods.Workloads)
		pods.Workloads[7].Health.Ready = !pods.Workloads[7].Health.Ready
		s.Take(FromKubernetes, source.Update{Pods: full.Pods[7:8]})
	}
	b.Run("pass", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			change()
			s.Step(true, sitetest.Start)
		}
	})
	b.Run("snapshot", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			change()
			if s.Build() == nil {
				b.Fatal("no snapshot")
			}
		}
	})
}

// BenchmarkFurtherCluster is what an agent keeps of one more cluster that exports 1,000 services, which another one exports, too.
func BenchmarkFurtherCluster(b *testing.B) {
	own, us, ap := sitetest.NewPeer(b, "eu", 1), sitetest.NewPeer(b, "us", 2), sitetest.NewPeer(b, "ap", 3)
	for b.Loop() {
		s := siteOf(b, b.TempDir(), own, FromProxies, FromKubernetes)
		s.out.Quiet = true
		s.State(sitetest.Open(sitetest.View(b, own, us, ap)).Proto(false))
		s.Take(FromProxies, sitetest.All(sitetest.Workload("caller", "caller")))
		s.Take(FromKubernetes, sitetest.All())
		keeps := func(batch model.Batch) float64 {
			s.Import(batch)
			s.Step(true, sitetest.Start)
			snapshot := s.Build()
			runtime.GC()
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			runtime.KeepAlive(snapshot)
			return float64(m.HeapAlloc)
		}
		one := keeps(exportsOf(b, us, 1000))
		b.ReportMetric((keeps(exportsOf(b, ap, 1000))-one)/(1<<20), "MiB/cluster")
		runtime.KeepAlive(s)
	}
}

// exportsOf is the full state of a Kubernetes cluster with so many exported services in three zones.
func exportsOf(t testing.TB, p sitetest.Peer, services int) model.Batch {
	batch := p.Offers(t, 1)
	for i := range services {
		k := model.ServiceKey{Namespace: "shop", Name: fmt.Sprint("service-", i)}
		r := model.Record{Cluster: p.Name, Version: batch.To, Service: &model.ServiceRecord{
			Service: k, Ports: []model.Port{{Name: "http", Number: 80, Protocol: model.ProtocolHTTP}},
			Export: &model.ServiceExport{Service: k, CreatedAt: sitetest.Start, IPFamilies: []model.IPFamily{model.IPv4}, SessionAffinity: "None"},
		}}
		for zone := range 3 {
			at := model.Locality{Region: p.Region, Zone: fmt.Sprint("zone-", zone)}
			r.Service.Terminated = append(r.Service.Terminated, model.Capacity{Locality: at, Ready: 3, Total: 3})
		}
		batch.Upserts = append(batch.Upserts, p.Sign(t, r, batch.To))
	}
	return batch
}
