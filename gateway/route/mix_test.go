package route

import (
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/api/policy"
)

func remoteIn(cluster model.ClusterName, region string, ready uint32, terminated bool) RemoteCapacity {
	capacity := far(cluster, model.Locality{Region: region}, ready, max(1, ready))
	capacity.Terminated = terminated
	return capacity
}

func requestFor(remote ...RemoteCapacity) Request {
	return Request{
		Cluster: "a", From: model.Locality{Region: "eu"}, Remote: remote,
		Gateways: map[model.ClusterName][]GatewayPoint{
			"b": {{Address: "192.0.2.1", Port: 1}},
			"c": {{Address: "192.0.2.2", Port: 1}},
		},
	}
}

func TestAnExcludedKindOfWorkloadIsNoCapacity(t *testing.T) {
	for _, excluded := range []bool{false, true} {
		r := requestFor(
			remoteIn("b", "us", 1, !excluded),
			remoteIn("b", "ap", 8, excluded),
			remoteIn("c", "us", 1, false),
		)
		r.Order = policy.RegionOrder{To: []string{"us"}, Only: true}
		if share := shareOf(Assign(r), "b", anywhere); share != 0.5 {
			t.Errorf("one of two usable workloads gets %v of the requests (terminated excluded: %v)", share, excluded)
		}
	}
}

func TestTheLastResortIsTheKindOfWorkloadThatIsReady(t *testing.T) {
	for ready, want := range map[uint32]Via{0: ViaEnvoy, 1: ViaTerminated} {
		plain := remoteIn("b", "us", ready, true)
		r := requestFor(remoteIn("b", "us", 0, false), plain)
		r.Ramps = map[RampKey]uint32{{r.Service, "b", plain.Locality, true}: HeldDown}
		if got := endpoints(Assign(r)); len(got) != 1 || got[0].Via != want {
			t.Errorf("with %d ready workloads without a sidecar, the endpoints are %+v", ready, got)
		}
	}
}
