package adapt

import (
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"

	"github.com/hanse-mesh/hanse/gateway/meter"
	"github.com/hanse-mesh/hanse/gateway/xds/resource"
)

func TestACopyForUpgradesFollowsItsCluster(t *testing.T) {
	var a Adapter
	// Inline routes of this bootstrap use no copy.
	facts := newEnvoy
	facts.Bootstrap = 5
	set := site(t, 0, "")
	const copied = "p.80.cart.shop.svc.clusterset.local|+upgrades"
	before, _ := a.Apply(set, nil, facts)
	if lookUp(before, resource.ClusterType, copied) != nil {
		t.Error("a cluster without upgrades has a copy")
	}
	stats := map[string]bool{meter.Name(sni): true}
	if !a.NoteUpgrades(stats) || a.NoteUpgrades(stats) {
		t.Error("only the first note of an upgrade is a change")
	}
	after, _ := a.Apply(set, nil, facts)
	var c clusterv3.Cluster
	if err := lookUp(after, resource.ClusterType, copied).Body.UnmarshalTo(&c); err != nil {
		t.Fatal(err)
	}
	if c.GetOutlierDetection() != nil || c.GetAltStatName() != meter.Name(copied) {
		t.Errorf("the copy is %v", &c)
	}
	if lookUp(after, resource.ClusterType, sni).Version == lookUp(before, resource.ClusterType, sni).Version {
		t.Error("open WebSockets stay with the cluster's outlier detection")
	}
	moved, _ := a.Apply(site(t, 100, ""), nil, facts)
	if lookUp(moved, resource.EndpointType, copied).Version == lookUp(after, resource.EndpointType, copied).Version {
		t.Error("the copy keeps its previous endpoints")
	}
	a.Apply(resource.Set{}, nil, facts)
	if again, _ := a.Apply(set, nil, facts); lookUp(again, resource.ClusterType, copied) != nil {
		t.Error("the upgrades of a removed cluster are remembered")
	}
}
