package xds

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

// large is a site that can reach some services, with a client of two of them and 200 that are offered all.
func large(services int) *snapshot.Snapshot {
	s := &snapshot.Snapshot{Federation: "acme", Cluster: "alpha", Trust: example().Trust}
	vip := netip.MustParseAddr("127.64.0.1")
	for i := range services {
		key := model.ServiceKey{Namespace: "shop", Name: fmt.Sprint("service-", i)}
		sp := served(key, httpPort(8080), []string{"spiffe://beta.acme/ns/shop/sa/x"}, one(group("beta", "us", endpoint("192.0.2.7", 8443))))
		sp.VIP, vip = vip, vip.Next()
		s.Services = append(s.Services, sp)
	}
	caller, open := model.Workload{ID: "web", Locality: here}, model.Workload{Locality: here}
	open.Open = &model.OpenUpstreams{VIPs: true, HTTPBind: "127.0.0.1:9000"}
	s.Workloads = []*snapshot.Workload{
		{Workload: caller, Calls: []snapshot.Call{{Bind: "127.0.0.1:9001", SNI: s.Services[3].SNI}, {Bind: "127.0.0.1:9002", SNI: s.Services[7].SNI}}},
	}
	for i := range 200 {
		open.ID = fmt.Sprint("open-", i)
		s.Workloads = append(s.Workloads, &snapshot.Workload{Workload: open})
	}
	return seal(s)
}

// manyPods is a cluster of 1,000 exported services with ten pods each, which another cluster exports, too.
func manyPods() snapshot.Inputs {
	domain := func(c string) model.Cluster {
		return model.Cluster{Name: model.ClusterName(c), Incarnation: 1, TrustDomain: c + ".acme", ExportNamespaces: []string{"*"}}
	}
	in := snapshot.Inputs{
		Federation: "acme", Cluster: "alpha", TrustDomain: "alpha.acme", EgressPorts: map[snapshot.EgressPort]uint16{},
		Members:  map[model.ClusterName]model.Cluster{"alpha": domain("alpha"), "beta": domain("beta")},
		Exports:  []policy.ExportRule{{Name: "all", Spec: policy.ExportRuleSpec{From: []string{"*"}, Namespaces: []string{"*"}, To: []string{"*"}}}},
		Gateways: map[model.ClusterName][]route.GatewayPoint{"beta": {{Address: "192.0.2.7", Port: 8443}, {Address: "192.0.2.8", Port: 8443}}},
		Bundles:  []model.Bundle{{TrustDomain: "alpha.acme", Sequence: 1, Roots: [][]byte{{1}}}, {TrustDomain: "beta.acme", Sequence: 1, Roots: [][]byte{{2}}}},
		Workloads: []model.Workload{
			{ID: "egress", Locality: here, Egress: &model.WorkloadEgress{Bind: "::"}}, {ID: "gateway", Locality: here, Gateway: &model.WorkloadGateway{Bind: ":8443"}},
		},
	}
	zones := []model.Locality{here, {Region: "eu", Zone: "eu-2"}, {Region: "eu", Zone: "eu-3"}}
	ports := []model.Port{httpPort(80)}
	for i := range 1000 {
		key := model.ServiceKey{Namespace: "shop", Name: fmt.Sprint("service-", i)}
		export := model.ServiceExport{Service: key, CreatedAt: time.Unix(1, 0), Ports: ports, IPFamilies: []model.IPFamily{model.IPv4}}
		in.OwnExports = append(in.OwnExports, export)
		in.EgressPorts[snapshot.EgressPort{Service: key, Number: 80}] = uint16(20000 + i)
		in.Imports = append(in.Imports, snapshot.Import{Cluster: "beta", Record: &model.ServiceRecord{
			Service: key, Ports: ports, Export: &export, Terminated: []model.Capacity{{Locality: model.Locality{Region: "us"}, Ready: 10, Total: 10}},
		}})
		for j := range 10 {
			in.Workloads = append(in.Workloads, model.Workload{
				ID: fmt.Sprintf("shop/%s/pod-%d", key.Name, j), Service: key, Namespace: "shop", Locality: zones[j%3], Plain: true, Export: true,
				Health: model.WorkloadHealth{Ready: true},
				Ports:  []model.WorkloadPort{{Port: ports[0], Target: fmt.Sprintf("10.%d.%d.%d:8080", 1+i/250, i%250, j)}},
			})
		}
	}
	return in
}

// BenchmarkPods measures a change of one pod: the snapshot, and the sets of an egress gateway and of one that answers for the pods.
func BenchmarkPods(b *testing.B) {
	in := manyPods()
	var m snapshot.Memory
	m.Build(in)
	b.Run("snapshot", func(b *testing.B) {
		b.ReportAllocs()
		for b.Loop() {
			in.Workloads = slices.Clone(in.Workloads)
			in.Workloads[5007].Health.Ready = !in.Workloads[5007].Health.Ready
			m.Build(in)
		}
	})
	before := m.Build(in)
	in.Workloads = slices.Clone(in.Workloads)
	in.Workloads[5007].Health.Ready = !in.Workloads[5007].Health.Ready
	after := m.Build(in)
	versions := [2]*snapshot.Snapshot{before, after}
	b.Run("gateways", func(b *testing.B) { benchmarkUpdates(b, versions) })
}

// benchmarkUpdates measures the configurations of all workloads while two snapshots alternate.
func benchmarkUpdates(b *testing.B, versions [2]*snapshot.Snapshot) {
	var g Generator
	g.Update(versions[1])
	for _, w := range versions[1].Workloads {
		g.Configuration(w.ID)
	}
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		changed := g.Update(versions[i%2])
		if len(changed) == 0 {
			b.Fatal("the change is not seen")
		}
		for _, id := range changed {
			g.Configuration(id)
		}
	}
}

// BenchmarkUpdate measures a change of one service for 200 workloads that are offered all services.
func BenchmarkUpdate(b *testing.B) {
	for _, services := range []int{1000, 10000} {
		s := large(services)
		for name, edit := range map[string]func(*snapshot.ServicePort){
			"endpoints": func(sp *snapshot.ServicePort) { sp.Assignments = nil },
			"cluster": func(sp *snapshot.ServicePort) {
				sp.Traffic = &policy.TrafficPolicySpec{Circuit: &policy.TrafficCircuit{MaxRequests: 7}}
			},
			"routes": func(sp *snapshot.ServicePort) {
				sp.Traffic = &policy.TrafficPolicySpec{Timeouts: &policy.TrafficTimeouts{Request: "1s"}}
			},
		} {
			b.Run(fmt.Sprint(services, "/", name), func(b *testing.B) { benchmarkUpdates(b, [2]*snapshot.Snapshot{s, withPort(s, 500, edit)}) })
		}
	}
}
