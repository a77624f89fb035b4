package xds

import (
	"net/netip"
	"testing"

	clusterv3 "github.com/envoyproxy/go-control-plane/envoy/config/cluster/v3"

	"github.com/hanse-mesh/hanse/gateway/route"
	"github.com/hanse-mesh/hanse/gateway/snapshot"
)

func TestAClusterIPFailsOverOnlyWithoutReadyPods(t *testing.T) {
	for _, ready := range []bool{true, false} {
		zone := route.Group{Weight: 1, Endpoints: []route.Endpoint{{Address: "10.1.0.1", Healthy: ready}}}
		remote := route.Group{Endpoints: []route.Endpoint{{Address: "192.0.2.1", Healthy: true, Gateway: true}}}
		got := byKubeProxy(&clusterv3.Cluster{}, &snapshot.ServicePort{ClusterIP: netip.MustParseAddr("10.96.0.1")},
			route.Assignment{Priorities: []route.Priority{{Groups: []route.Group{zone, zone}}, {Groups: []route.Group{remote}}}}).Priorities
		if first := got[0].Groups; (len(got) == 1) != ready || (len(first) == 1 && first[0].Endpoints[0].Address == "10.96.0.1") != ready {
			t.Errorf("ready %v: %+v", ready, got)
		}
	}
}
