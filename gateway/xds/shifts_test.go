package xds

import (
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

func TestAShiftChangesOnlyItsClientsConfiguration(t *testing.T) {
	in := snapshot.Inputs{
		Federation: "acme", Cluster: "alpha", TrustDomain: "alpha.acme",
		Bundles: []model.Bundle{newAuthority(t, "alpha.acme").bundle()},
		Members: map[model.ClusterName]model.Cluster{"alpha": {Name: "alpha", TrustDomain: "alpha.acme"}},
	}
	for i, zone := range []string{here.Zone, "other"} {
		in.Workloads = append(in.Workloads, model.Workload{
			ID: "payments-" + zone, Service: payments, Namespace: "shop", ServiceAccount: "payments",
			Address: "127.0.0.1", InboundPort: uint16(7000 + i), Health: model.WorkloadHealth{Ready: true},
			Locality: model.Locality{Region: here.Region, Zone: zone},
			Ports:    []model.WorkloadPort{{Port: httpPort(8080), Target: "127.0.0.1:8080"}},
		})
	}
	// These clients share one layer with all services.
	for _, id := range []string{"job", "web"} {
		in.Workloads = append(in.Workloads, model.Workload{
			ID: id, Namespace: "shop", ServiceAccount: "web", Locality: here, Address: "127.0.0.1",
			Open: &model.OpenUpstreams{HTTPBind: "127.0.0.1:9003"},
		})
	}
	var memory snapshot.Memory
	var g Generator
	digests := func() (job, web string) {
		s := memory.Build(in)
		g.Update(s)
		c := g.Configuration("job")
		fresh, _ := Generate(s, Target{Workload: "job"})
		if want := fresh.Sum(nil).String(); c.Digest != want || c.Layers.Merged().Sum(nil).String() != want {
			t.Errorf("the digest is %s, and %s for a new generator", c.Digest, want)
		}
		if len(fresh[resource.EndpointType]) == 0 {
			t.Fatal("the client has no endpoints")
		}
		return c.Digest, g.Configuration("web").Digest
	}
	usualJob, usualWeb := digests()
	seen := map[string]bool{usualJob: true}
	for _, share := range []float64{0.3, 0.9} {
		in.Shifts = map[route.Flow]route.Shifted{{Service: payments, Port: 8080, From: here, Client: "job"}: {
			Shift: route.Shift{
				{Place: route.Place{Cluster: "alpha", Zone: here.Zone}, Gives: share},
				{Place: route.Place{Cluster: "alpha", Zone: "other"}, Gets: 1},
			},
		}}
		job, web := digests()
		if seen[job] || web != usualWeb {
			t.Errorf("with a share of %v, job is unchanged: %t; web is changed: %t", share, seen[job], web != usualWeb)
		}
		seen[job] = true
	}
	in.Shifts = nil
	if job, web := digests(); job != usualJob || web != usualWeb {
		t.Error("the shift has left something behind")
	}
}
