package explain

import (
	"strings"
	"testing"

	"github.com/hanse-mesh/hanse/api/model"
	"github.com/hanse-mesh/hanse/gateway/route"
)

func TestAnUnusedKindOfWorkloadIsListed(t *testing.T) {
	zone := at("us", "b")
	for ready, want := range map[uint32]string{0: "without sidecars is not ready", 2: "without sidecars has failed"} {
		in, q := world()
		in.Facts.Imports[0].Record.Terminated = []model.Capacity{{Locality: zone, Ready: ready, Total: 2}}
		in.Facts.Ramps = map[route.RampKey]uint32{
			{Service: pay, Cluster: "us", Locality: zone, Terminated: true}: route.HeldDown,
		}
		got := explained(t, in, q).LeftOut
		if len(got) != 1 || got[0].Locality != zone || !strings.Contains(got[0].Reason, want) {
			t.Errorf("left out are %+v, want %q", got, want)
		}
	}
}
